package chunk

import "encoding/binary"

// An input reads untrusted bytes. After a failure, it is empty and returns zero values.
type input struct {
	// The unread bytes begin at all[at]. Reslicing instead would write a pointer, which is slow during garbage collection.
	all    []byte
	at     int
	failed bool
}

func (in *input) fail() { *in = input{failed: true} }

// more reports whether there are unread bytes.
func (in *input) more() bool { return in.at < len(in.all) }

func (in *input) uvarint() uint64 {
	v, next := uvarint(in.all, in.at)
	if next == 0 {
		in.fail()
		return 0
	}
	in.at = next
	return v
}

func (in *input) bytes(n uint64) []byte {
	rest := in.all[in.at:]
	if n > uint64(len(rest)) {
		in.fail()
		return nil
	}
	in.at += int(n)
	return rest[:n]
}

func (in *input) byte() byte {
	if !in.more() {
		in.fail()
		return 0
	}
	in.at++
	return in.all[in.at-1]
}

// string reads the output of appendString.
func (in *input) string() []byte {
	length, next := uvarint(in.all, in.at)
	if next == 0 {
		in.fail()
		return nil
	}
	in.at = next
	return in.bytes(length)
}

func (in *input) bitmap(bits int) bitmap { return in.bytes(uint64(bitmapBytes(bits))) }

func appendString(dst, s []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}
