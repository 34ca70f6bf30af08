package eval

import (
	"encoding/binary"
	"errors"

	"github.com/klauspost/compress/snappy"
)

// The records of a round repeat the names of their labels and pods, so its response is compressed. A bundle is then the only frame.
//
//	bundle = byte(bundleFormat) snappy( ( uvarint(length) frame )… )
//
// No report begins with bundleFormat.
const bundleFormat = 2

var errBundle = errors.New("malformed bundle of records")

// A Bundle collects the frames of the response to a shared request. The zero value is empty.
type Bundle struct{ frames []byte }

// Add adds a frame, which must not be empty. It does not retain the bytes.
func (b *Bundle) Add(frame []byte) {
	b.frames = binary.AppendUvarint(b.frames, uint64(len(frame)))
	b.frames = append(b.frames, frame...)
}

// Encode returns the frame that stands for all frames.
func (b *Bundle) Encode() []byte {
	return append([]byte{bundleFormat}, snappy.Encode(nil, b.frames)...)
}

// BundleSize returns the bytes that [Unbundle] needs for the only frame of a response. ok is false if the frame is no bundle.
func BundleSize(frame []byte) (size int, ok bool) {
	if len(frame) == 0 || frame[0] != bundleFormat {
		return 0, false
	}
	size, err := snappy.DecodedLen(frame[1:])
	return size, err == nil
}

// Unbundle returns the frames of a bundle. They refer to buffer, which must have the length that [BundleSize] has returned.
func Unbundle(bundle, buffer []byte) (frames [][]byte, _ error) {
	decoded, err := snappy.Decode(buffer, bundle[1:])
	if err != nil {
		return nil, errBundle
	}
	d := decoder{b: decoded}
	for len(d.b) > 0 {
		frame := d.bytes(d.number(len(d.b)))
		if !d.require(len(frame) > 0) {
			return nil, errBundle
		}
		frames = append(frames, frame)
	}
	return frames, nil
}
