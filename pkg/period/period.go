// Package period implements sets of time periods. They describe which part of a node's history
// exists, which part an agent can serve, and which part is lost.
package period

import (
	"cmp"
	"slices"
)

// A Period is the time from From up to but not including To, in Unix seconds. The period of a
// sample is its slot, so consecutive samples form one period. A Period is empty if To is not
// after From.
type Period struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Empty reports whether p contains no time.
func (p Period) Empty() bool { return p.To <= p.From }

// A Set is a list of periods that are sorted, not empty, and neither overlap nor touch. The zero
// Set is empty. Sets are immutable: methods return new sets.
type Set []Period

// Of returns the union of periods, which may be in any order. Use it to normalize untrusted input.
func Of(periods ...Period) Set { return join(slices.Clone(periods)) }

// join is like [Of], but reuses its argument.
func join(periods []Period) Set {
	slices.SortFunc(periods, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
	s := Set(periods[:0])
	for _, p := range periods {
		switch last := len(s) - 1; {
		case p.Empty():
		case last >= 0 && p.From <= s[last].To:
			s[last].To = max(s[last].To, p.To)
		default:
			s = append(s, p)
		}
	}
	if len(s) == 0 {
		return nil
	}
	return s
}

// Union returns the time that is in s or in o.
func (s Set) Union(o Set) Set { return join(slices.Concat(s, o)) }

// Intersect returns the time that is in both s and o.
func (s Set) Intersect(o Set) Set { return s.Subtract(s.Subtract(o)) }

// Within returns the part of s that lies in p.
func (s Set) Within(p Period) Set { return s.AppendWithin(nil, p) }

// AppendWithin appends the periods of [Set.Within] to a set that ends before them.
func (s Set) AppendWithin(within Set, p Period) Set {
	for _, q := range s {
		q = Period{max(q.From, p.From), min(q.To, p.To)}
		if !q.Empty() {
			within = append(within, q)
		}
	}
	return within
}

// Subtract returns the time that is in s but not in o.
func (s Set) Subtract(o Set) Set {
	var rest Set
	for _, p := range s {
		for len(o) > 0 && o[0].To <= p.From {
			o = o[1:]
		}
		for _, cut := range o {
			if cut.From >= p.To {
				break
			}
			if cut.From > p.From {
				rest = append(rest, Period{p.From, cut.From})
			}
			p.From = cut.To
		}
		if !p.Empty() {
			rest = append(rest, p)
		}
	}
	return rest
}

// Contains reports whether all of o is in s.
func (s Set) Contains(o Set) bool { return len(o.Subtract(s)) == 0 }

// Bounds returns the shortest period that contains s, or the zero Period if s is empty.
func (s Set) Bounds() Period {
	if len(s) == 0 {
		return Period{}
	}
	return Period{s[0].From, s[len(s)-1].To}
}

// Seconds returns the total length of the periods.
func (s Set) Seconds() (total int64) {
	for _, p := range s {
		total += p.To - p.From
	}
	return total
}

// Bridge returns s with the breaks between its periods that last at most some seconds.
func (s Set) Bridge(seconds int64) Set {
	var joined Set
	for _, p := range s {
		last := len(joined) - 1
		if last >= 0 && p.From-joined[last].To <= seconds {
			joined[last].To = p.To
		} else {
			joined = append(joined, p)
		}
	}
	return joined
}
