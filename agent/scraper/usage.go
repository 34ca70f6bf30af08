package scraper

import (
	"fmt"

	"github.com/prometheus/prometheus/model/labels"
)

const (
	// labelBytesPerSeries and textPerSeries are the averages that a limit allows; see [usage]. Real series have
	// about 300 and 10 bytes.
	labelBytesPerSeries = 450
	textPerSeries       = 35
	// minText is the text that even a small limit allows, in bytes.
	minText = 512 << 10
	// maxLabelBytes keeps all series within one block of the store.
	maxLabelBytes = 22 << 20
	// minLabelBytes is the least that a label counts. A block has 4 bytes for each, and 8 MiB for these and the samples.
	minLabelBytes = 18
)

// labelBytes returns the part of a series in usage.labelBytes.
func labelBytes(series labels.Labels) int {
	return max(int(series.ByteSize()), minLabelBytes*series.Len())
}

// A usage measures some series.
type usage struct {
	series int
	// labelBytes is the memory of their labels. text is the size of each target's distinct names and values, which
	// every block of the store has.
	labelBytes, text int
}

// A part is one of the fields of a [usage].
type part int

const (
	noPart part = iota
	seriesPart
	labelsPart
	textPart
)

func usageLimit(series int) usage {
	return usage{series, min(series*labelBytesPerSeries, maxLabelBytes), max(series*textPerSeries, minText)}
}

func (u usage) plus(o usage) usage {
	return usage{u.series + o.series, u.labelBytes + o.labelBytes, u.text + o.text}
}

func (u usage) minus(o usage) usage { return u.plus(o.times(-1)) }

func (u usage) times(n int) usage { return usage{u.series * n, u.labelBytes * n, u.text * n} }

func (u usage) tenths(n int) usage {
	return usage{u.series * n / 10, u.labelBytes * n / 10, u.text * n / 10}
}

// atLeast returns the maximum of each part.
func (u usage) atLeast(o usage) usage {
	return usage{max(u.series, o.series), max(u.labelBytes, o.labelBytes), max(u.text, o.text)}
}

// excess returns the first part in which u exceeds a limit, or noPart.
func (u usage) excess(limit usage) part {
	switch {
	case u.series > limit.series:
		return seriesPart
	case u.labelBytes > limit.labelBytes:
		return labelsPart
	case u.text > limit.text:
		return textPart
	}
	return noPart
}

func (u usage) exceeds(limit usage) bool { return u.excess(limit) != noPart }

func (u usage) of(p part) int {
	switch p {
	case labelsPart:
		return u.labelBytes
	case textPart:
		return u.text
	default:
		return u.series
	}
}

// describe returns a part with its unit.
func (u usage) describe(p part) string {
	switch p {
	case labelsPart:
		return fmt.Sprintf("%d KiB of labels", u.labelBytes>>10)
	case textPart:
		return fmt.Sprintf("%d KiB of distinct names, label values and help texts", u.text>>10)
	default:
		return fmt.Sprintf("%d series", u.series)
	}
}
