package scraper

import (
	"hash/maphash"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
)

// sketchBits is the size of a [textSketch]. The largest limit of text has about half as many strings.
const sketchBits = 1 << 18

// A textSketch estimates a [block.Text] in constant memory, by linear counting. Many targets may overflow at once.
type textSketch struct {
	seed maphash.Seed
	bits [sketchBits / 8]byte
	set  int
}

func newTextSketch() *textSketch { return &textSketch{seed: maphash.MakeSeed()} }

// add returns the expected growth of the text by a string, in bytes.
func (s *textSketch) add(text string) int {
	bit := maphash.String(s.seed, text) % sketchBits
	mask := byte(1) << (bit % 8)
	if s.bits[bit/8]&mask != 0 {
		return 0
	}
	s.bits[bit/8] |= mask
	// The string also stands for the new ones whose bits were already set.
	free := sketchBits - s.set
	s.set++
	return ((len(text)+block.TextOverhead)*sketchBits + free/2) / free
}
