package coverage

import "slices"

// Whole reports whether the result lacks nothing. Use it before concluding anything from what a result does not contain.
// A caller that can do with less uses one of the other methods in this file, whose names state the exception.
//
// Data that the caller may not see, and time before [Coverage.KnownSince], do not count as lacking.
func (c *Coverage) Whole() bool {
	return c.WholeExceptSampleGaps() && len(c.Behind) == 0 && len(c.Gaps) == 0
}

// WholeExceptSampleGaps is like [Coverage.Whole], but accepts time in which a node that responded took no samples.
// The result then has all the data that ever existed. This is the field complete of the HTTP API.
func (c *Coverage) WholeExceptSampleGaps() bool {
	hasAbsences := len(c.Lost) > 0 || len(c.Unwatched) > 0 || len(c.Uncollected) > 0
	return c.AllResponded() && !hasAbsences
}

// WholeExceptSlightOrExpired is like [Coverage.Whole], but accepts the absences that are [Absence.Slight] or have the cause
// [Expired]. It is for a caller that needs only to know which series have existed within the retention.
func (c *Coverage) WholeExceptSlightOrExpired() bool {
	rest := *c
	rest.Uncollected = slices.DeleteFunc(slices.Clone(c.Uncollected), func(a Absence) bool { return a.Slight })
	rest.Lost = slices.DeleteFunc(slices.Clone(c.Lost), func(a Absence) bool { return a.Why == Expired })
	return rest.Whole()
}

// AllWatched reports only whether the states of objects are known for all of the queried time. Samples may be lacking.
func (c *Coverage) AllWatched() bool { return len(c.Unwatched) == 0 }

// AllResponded reports only whether every expected node, or its holder, has responded in full. The result may still
// lack any period. It says nothing about scraped series, whose coverage names targets instead of nodes.
func (c *Coverage) AllResponded() bool { return len(c.Missing) == 0 && c.Answered >= c.Expected }

// Final reports whether the result will stay the same when agents or kubelets return, so that it may be cached. It may
// lack periods that are lost, unwatched or uncollected.
func (c *Coverage) Final() bool { return c.FinalExceptGaps() && len(c.Gaps) == 0 }

// FinalExceptGaps is like [Coverage.Final], but accepts [Coverage.Gaps]. [Holes] then describes all that the result lacks.
func (c *Coverage) FinalExceptGaps() bool {
	return c.AllResponded() && len(c.Behind) == 0 && !c.Provisional
}
