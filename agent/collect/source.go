package collect

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// A Source reads labelled series.
type Source interface {
	// Spec describes the source. Every call returns the same value.
	Spec() Spec
	// Read adds the current samples to out. If it returns an error, they are all discarded. It should
	// return when ctx is done, and must not use out afterwards. Calls never overlap.
	Read(ctx context.Context, out *Samples) error
}

// A Spec has the name, schedule and labels of a [Source].
type Spec struct {
	Name labelled.Source
	// Interval is the time between two readings. It is a whole number of seconds that divides 15m.
	Interval time.Duration
	// Phase is the offset within each interval at which the source is read.
	Phase time.Duration
	// Timeout limits one reading. Zero means half the interval.
	Timeout time.Duration
	// Target has the labels that all series of the source get, such as job. The collector adds node
	// and instance.
	Target labels.Labels
}
