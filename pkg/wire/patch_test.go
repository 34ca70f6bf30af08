package wire

import (
	"bytes"
	"errors"
	"reflect"
	"testing"
)

func FuzzPatchRestoresTheChunk(f *testing.F) {
	long := bytes.Repeat([]byte("container"), 20)
	f.Add(long, long)
	f.Add(long, long[:65])
	f.Add(long[:7], long)
	f.Add([]byte("abcdefgh"), []byte("abcdefg\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, old, chunk []byte) {
		base := NewBase(15, [][]byte{old})
		if _, err := base.Apply(chunk, 1<<10); err != nil && !errors.Is(err, ErrMalformed) {
			t.Errorf("arbitrary bytes: %v", err)
		}
		if len(chunk) < minChunkBytes {
			return
		}
		patches := base.AppendPatch(base.AppendPatch(nil, 0, chunk), -1, chunk)
		got, err := base.Apply(patches, 2*len(chunk))
		if err != nil || !reflect.DeepEqual(got, [][]byte{chunk, chunk}) {
			t.Errorf("got %q, %v; want %q twice", got, err, chunk)
		}
		if _, err := base.Apply(patches, 2*len(chunk)-1); err == nil {
			t.Error("the chunks exceed the limit")
		}
		if _, err := base.Apply(patches[:len(patches)-1], 2*len(chunk)); err == nil {
			t.Error("a truncated patch is accepted")
		}
	})
}

func TestInvalidPatches(t *testing.T) {
	base := NewBase(15, [][]byte{[]byte("abcdefgh")})
	for name, patches := range map[string][]byte{
		"no such chunk":         {2, 8, 0},
		"an empty chunk":        {1, 0},
		"a word beyond the end": {1, 8, 0b10, 1, 'x'},
		"a byte beyond the end": {1, 7, 1, 0x80, 'x'},
		"a missing change":      {1, 8, 1},
	} {
		if got, err := base.Apply(patches, 1<<10); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
