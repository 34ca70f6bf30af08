package top

import "slices"

// A curve has a value for each bucket from first on, such as the weighted sum or the maximum of its samples.
type curve struct {
	first  int
	values []float64
}

func (c *curve) end() int { return c.first + len(c.values) }

// span returns the values of n buckets, and extends the curve with zeros if it lacks them.
func (c *curve) span(first, n int) []float64 {
	if len(c.values) == 0 {
		c.first = first
	}
	if more := c.first - first; more > 0 {
		c.values = slices.Concat(make([]float64, more), c.values)
		c.first = first
	}
	if more := first + n - c.end(); more > 0 {
		c.values = append(c.values, make([]float64, more)...)
	}
	return c.values[first-c.first:][:n]
}

func (c *curve) set(bucket int, v float64) { c.span(bucket, 1)[0] = v }

func (c *curve) add(bucket int, v float64) { c.span(bucket, 1)[0] += v }

func (c *curve) at(bucket int) float64 {
	if i := bucket - c.first; i >= 0 && i < len(c.values) {
		return c.values[i]
	}
	return 0
}

// addSums adds samples to a curve of weighted sums.
func (c *curve) addSums(g grid, s stretch) {
	for bucket, piece := range s.split(g) {
		c.add(bucket, piece.total())
	}
}

// addMaxima adds samples to a curve of maxima.
func (c *curve) addMaxima(g grid, s stretch) {
	for bucket, piece := range s.split(g) {
		c.set(bucket, max(c.at(bucket), float64(slices.Max(piece.values))))
	}
}

func (c *curve) merge(o *curve, maxima bool) {
	if len(o.values) == 0 {
		return
	}
	into := c.span(o.first, len(o.values))
	for i, v := range o.values {
		if maxima {
			into[i] = max(into[i], v)
		} else {
			into[i] += v
		}
	}
}
