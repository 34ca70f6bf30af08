package packed

import (
	"encoding/binary"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// AppendPeriod appends a value for [Decoder.Period].
func AppendPeriod(b []byte, p period.Period) []byte {
	b = binary.AppendVarint(b, p.From)
	return binary.AppendVarint(b, p.To-p.From)
}

// Period reads a period, which may be empty.
func (d *Decoder) Period() period.Period {
	from := d.Int()
	return period.Period{From: from, To: from + d.Int()}
}
