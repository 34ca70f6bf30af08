package requests

import "github.com/rollcall-metrics/rollcall/pkg/period"

// A Span is the time after From up to and including To, in Unix seconds. These are the ends of a range in PromQL, and the
// opposite of the ends of a [period.Period].
type Span struct{ From, To int64 }

// spanOf returns the span that has the same seconds as a period.
func spanOf(p period.Period) Span { return Span{From: p.From - 1, To: p.To - 1} }

// period returns the period that has the same seconds as s.
func (s Span) period() period.Period { return period.Period{From: s.From + 1, To: s.To + 1} }

// Empty reports whether s contains no time.
func (s Span) Empty() bool { return s.To <= s.From }

func (s Span) seconds() int64 { return s.To - s.From }

// last returns up to some seconds at the end of s.
func (s Span) last(seconds int64) Span {
	return Span{From: max(s.From, s.To-seconds), To: s.To}
}
