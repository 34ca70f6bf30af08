package packed

import (
	"encoding/binary"
	"math"
	"testing"
)

func TestDecoderRejects(t *testing.T) {
	for name, c := range map[string]struct {
		record []byte
		read   func(*Decoder)
	}{
		"no bytes":            {nil, func(d *Decoder) { d.Int() }},
		"a cut number":        {[]byte{0x80}, func(d *Decoder) { d.Int() }},
		"no boolean":          {[]byte{2}, func(d *Decoder) { d.Bool() }},
		"a huge count":        {binary.AppendUvarint(nil, 1<<63), func(d *Decoder) { d.Count() }},
		"a cut text":          {[]byte{2, 'a'}, func(d *Decoder) { d.Text() }},
		"a list that is long": {[]byte{2, 0, 0, 0}, func(d *Decoder) { d.Len(2) }},
		"not a number":        {AppendFloat(nil, math.NaN(), 1), func(d *Decoder) { d.Float(1) }},
		"infinity":            {AppendFloat(nil, math.Inf(-1), 0), func(d *Decoder) { d.Float(0) }},
	} {
		d := NewDecoder(c.record)
		c.read(&d)
		if !d.Failed() || d.More() {
			t.Errorf("%s: got %+v, want a failed and empty decoder", name, d)
		}
	}
}
