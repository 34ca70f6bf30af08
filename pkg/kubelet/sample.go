package kubelet

import (
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxBytes is the largest valid size of memory or storage: 1 EiB. The kubelet subtracts without
	// checking for underflow, so a slightly negative value arrives as almost 16 EiB.
	maxBytes = 1 << 60
	// maxNanoCores is the largest valid CPU rate: a million cores, of 1e9 nanocores each.
	maxNanoCores = 1_000_000 * 1_000_000_000
	// anyNumber accepts any value of a counter. It may have wrapped, and only its differences are
	// used.
	anyNumber = math.MaxUint64
)

// An entity holds the decoded fields of the node, a pod or a container.
type entity struct {
	sample  model.Sample // the metrics; the other fields are set at the end
	invalid uint32       // bit m is set if metric m was invalid
	times   [numTimes]instant
	texts   [numTexts][]byte
	network network
}

// unset makes a number absent.
func (e *entity) unset(m model.Metric) {
	e.sample.Unset(m)
	e.invalid &^= 1 << m
}

// An instant is a time in whole Unix seconds, if it is known.
type instant struct {
	seconds int64
	known   bool
}

// sample returns the sample of a fully read entity, without its name.
func (d *decoder) sample(e *entity) model.Sample {
	s := e.sample
	s.Start = e.times[startedAt].seconds
	// A sample has a single time. The CPU's is preferred, because rates depend on it. Memory is
	// measured together with it and is the fallback.
	for _, t := range [...]instant{e.times[cpuAt], e.times[memoryAt]} {
		if t.known {
			s.Set(model.Measured, uint64(t.seconds))
			break
		}
	}
	d.setNetwork(&s, e)
	return s
}
