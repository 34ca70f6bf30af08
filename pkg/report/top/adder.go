package top

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// An adder adds up one metric of a group's pods, slot by slot. It holds one block at a time.
type adder struct {
	// emit receives the sums in time order. It must not retain their values.
	emit func(stretch)
	// sums covers the block, or has no values. Its interval divides those of all samples in the block.
	sums    stretch
	sampled []bool // for each sum
}

// add adds samples of one block. Blocks must arrive in order.
func (a *adder) add(s stretch) {
	if s.interval == 0 {
		return
	}
	isWholeBlock := s.from == a.sums.from && s.interval == a.sums.interval && len(s.values) == len(a.sampled)
	if isWholeBlock { // Nearly all samples are, and need no division.
		a.addAt(0, s.values)
		return
	}
	if block := model.BlockOf(s.from); block != a.sums.from || len(a.sampled) == 0 {
		a.flush()
		a.reset(block, gcd(model.BlockSeconds, s.interval))
	}
	offset := s.from - a.sums.from
	if interval := gcd(offset, gcd(s.interval, a.sums.interval)); interval < a.sums.interval {
		a.sums.values = repeatEach(a.sums.values, a.sums.interval/interval)
		a.sampled = repeatEach(a.sampled, a.sums.interval/interval)
		a.sums.interval = interval
	}
	values := s.values
	if s.interval > a.sums.interval {
		values = repeatEach(values, s.interval/a.sums.interval)
	}
	a.addAt(offset/a.sums.interval, values)
}

// addAt adds values to the sums from the index first on.
func (a *adder) addAt(first int64, values []uint64) {
	sums := a.sums.values[first:]
	sampled := a.sampled[first:]
	for i := range min(len(values), len(sums), len(sampled)) {
		sums[i] += values[i]
		sampled[i] = true
	}
}

func (a *adder) reset(block, interval int64) {
	n := model.BlockSeconds / interval
	a.sums = stretch{from: block, interval: interval, values: append(a.sums.values[:0], make([]uint64, n)...)}
	a.sampled = append(a.sampled[:0], make([]bool, n)...)
}

// flush emits the sums of the slots that have samples, and ends the block.
func (a *adder) flush() {
	for i := 0; i < len(a.sampled); {
		n := slices.Index(a.sampled[i:], false)
		if n < 0 {
			n = len(a.sampled) - i
		}
		if n > 0 {
			a.emit(stretch{from: a.sums.slot(i), interval: a.sums.interval, values: a.sums.values[i : i+n]})
		}
		i += n + 1
	}
	a.sums.values = a.sums.values[:0]
	a.sampled = a.sampled[:0]
}

func repeatEach[T any](values []T, times int64) []T {
	all := make([]T, 0, len(values)*int(times))
	for _, v := range values {
		for range times {
			all = append(all, v)
		}
	}
	return all
}

// gcd returns the greatest common divisor. If one number is 0, that is the other.
func gcd(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
