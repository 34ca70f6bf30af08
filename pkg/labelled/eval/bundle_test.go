package eval

import (
	"bytes"
	"reflect"
	"testing"
)

func TestBundle(t *testing.T) {
	record := []byte("\x00\x02\x09namespace\x04shop\x03pod\x05web-1")
	var b Bundle
	var want [][]byte
	for i := range byte(100) {
		frame := append(bytes.Clone(record), i)
		b.Add(frame)
		want = append(want, frame)
	}
	encoded := b.Encode()
	size, ok := BundleSize(encoded)
	if !ok || len(encoded) > size/3 {
		t.Fatalf("%d bytes stand for %d; it is a bundle: %t", len(encoded), size, ok)
	}
	if got, err := Unbundle(encoded, make([]byte, size)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	for name, bundle := range map[string][]byte{
		"a truncated bundle": encoded[:len(encoded)-1],
		"a truncated frame":  (&Bundle{frames: []byte{2, 'x'}}).Encode(),
		"an empty frame":     (&Bundle{frames: []byte{0}}).Encode(),
	} {
		size, _ := BundleSize(bundle)
		if got, err := Unbundle(bundle, make([]byte, size)); err == nil {
			t.Errorf("%s: got %q", name, got)
		}
	}
	if _, ok := BundleSize(new(Report).AppendCompact(nil)); ok {
		t.Error("a report counts as a bundle")
	}
}
