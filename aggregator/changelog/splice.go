package changelog

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An excerpt has the versions of an object in a watched period. The first may begin before the period. There
// are none if the object did not exist.
type excerpt struct {
	period.Period
	versions []state.Version
}

// excerpts returns an excerpt for each period. h may be nil.
func excerpts(h *state.History, watched period.Set) []excerpt {
	all := make([]excerpt, len(watched))
	for i, p := range watched {
		all[i].Period = p
		if h != nil {
			part, _ := h.Within(p)
			all[i].versions = part.Versions
		}
	}
	return all
}

// splice joins excerpts whose periods do not overlap. It orders versions by time, and [state.Union] by serial.
// Serials do not suffice here: if an object has returned to a state, one version may stand for both times.
func splice(all []excerpt) (versions []state.Version) {
	slices.SortFunc(all, func(a, b excerpt) int { return cmp.Compare(a.From, b.From) })
	var previous int64 // the end of the previous excerpt
	for _, x := range all {
		next := x.versions
		if previous != 0 && len(next) > 1 && next[0].At < previous && next[1].At <= x.From {
			next = next[1:] // It describes the time of another excerpt.
		}
		if len(next) == 0 {
			next = []state.Version{{At: x.From}}
		}
		if n := len(versions) - 1; n >= 0 { // The later aggregator may have seen the same versions later.
			i := slices.IndexFunc(next, func(v state.Version) bool { return v.Object != nil && v.Serial == versions[n].Serial })
			next = next[max(i, 0):]
		}
		for i, v := range next {
			if v.At < previous {
				v.At = x.From
			}
			versions = appendVersion(versions, v, i == 0 && x.From == previous)
		}
		previous = x.To
	}
	return versions
}

// appendVersion appends a version unless it repeats the last. adjacent is set if it begins an excerpt that
// directly follows the previous one. After a gap, an equal state with another serial is kept, because an
// agent may have a version between the two.
func appendVersion(versions []state.Version, v state.Version, adjacent bool) []state.Version {
	n := len(versions) - 1
	if v.Object == nil && (n < 0 || versions[n].Object == nil) {
		return versions
	}
	if n >= 0 && versions[n].Object == nil { // The object was seen after its supposed end.
		versions, n = versions[:n], n-1
	}
	if n < 0 {
		return append(versions, v)
	}
	last := &versions[n]
	switch {
	case v.Object == nil:
		v.Serial = max(v.Serial, last.Serial)
	case v.Serial == last.Serial, (adjacent || v.Serial < last.Serial) && reflect.DeepEqual(v.Object, last.Object):
		last.Object = v.Object // The current version shares memory with other objects.
		return versions
	default: // Resource versions fall when etcd is restored.
		v.Serial = max(v.Serial, last.Serial+1)
	}
	v.At = max(v.At, last.At)
	return append(versions, v)
}
