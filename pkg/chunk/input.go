package chunk

import "encoding/binary"

// An input reads untrusted bytes. After a failure, it is empty and returns zero values.
type input struct {
	rest   []byte
	failed bool
}

func (in *input) fail() { *in = input{failed: true} }

func (in *input) uvarint() uint64 {
	v, n := uvarint(in.rest, 0)
	if n == 0 {
		in.fail()
		return 0
	}
	in.rest = in.rest[n:]
	return v
}

func (in *input) bytes(n uint64) []byte {
	if n > uint64(len(in.rest)) {
		in.fail()
		return nil
	}
	b := in.rest[:n]
	in.rest = in.rest[n:]
	return b
}

func (in *input) byte() byte {
	if b := in.bytes(1); len(b) > 0 {
		return b[0]
	}
	return 0
}

// string reads the output of appendString.
func (in *input) string() []byte { return in.bytes(in.uvarint()) }

func (in *input) bitmap(bits int) bitmap { return in.bytes(uint64(bitmapBytes(bits))) }

func appendString(dst, s []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}
