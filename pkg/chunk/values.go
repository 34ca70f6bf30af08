package chunk

import "math/bits"

// Sum returns the sum of some values, which may exceed 64 bits.
func Sum(values []uint64) float64 {
	var low, high uint64
	for _, v := range values {
		var carry uint64
		low, carry = bits.Add64(low, v, 0)
		high += carry
	}
	return float64(high)*(1<<64) + float64(low)
}

// Extremes returns the lowest and the highest of some values. There must be one.
func Extremes(values []uint64) (low, high uint64) {
	low = values[0]
	for _, v := range values {
		low = min(low, v)
		high = max(high, v)
	}
	return low, high
}
