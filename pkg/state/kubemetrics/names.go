package kubemetrics

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// labelPrefix starts the name of a label that is copied from an object.
const labelPrefix = "label_"

// objectLabels adds a series with an object's labels. Labels whose converted names are equal get the
// suffixes _conflict1, _conflict2 and so on, in the order of their keys.
func (e *emitter) objectLabels(of state.Labels) {
	if e.names == nil {
		e.names = map[string]string{}
	}
	all := e.extra[:0]
	for _, l := range of {
		name, ok := e.names[l[0]]
		if !ok {
			name = objectLabelName(l[0])
			e.names[l[0]] = name
		}
		all = append(all, [2]string{name, l[1]})
	}
	for renameConflicts(all) { // A new name may conflict again.
	}
	e.extra = slices.DeleteFunc(all, func(l [2]string) bool { return l[1] == "" })
	e.addLabels(1, e.extra)
}

// renameConflicts sorts labels, and numbers those with the same name. It reports whether there were any.
func renameConflicts(all state.Labels) (renamed bool) {
	sortLabels(all)
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n][0] == all[0][0] {
			n++
		}
		if n > 1 {
			for i := range n {
				all[i][0] += "_conflict" + strconv.Itoa(i+1)
			}
			renamed = true
		}
		all = all[n:]
	}
	return renamed
}

func sortLabels(all state.Labels) {
	slices.SortStableFunc(all, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
}

// objectLabelName converts the key of an object's label to snake case, and adds the prefix.
func objectLabelName(key string) string {
	name := []byte(labelPrefix)
	inWord := false
	for _, c := range []byte(sanitize(key)) {
		upper := 'A' <= c && c <= 'Z'
		if upper && inWord {
			name = append(name, '_')
		}
		name, inWord = append(name, c), !upper && c != '_'
	}
	return strings.ToLower(string(name))
}

// sanitize replaces the characters that are invalid in a label name with underscores.
func sanitize(s string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' {
			return r
		}
		return '_'
	}, s)
}

// unitOf returns the unit of a resource, or "" if kube-state-metrics omits the resource.
func unitOf(resource string) string {
	switch {
	case resource == "cpu":
		return "core"
	case resource == "memory", resource == "storage", resource == "ephemeral-storage",
		strings.HasPrefix(resource, "hugepages-"), strings.HasPrefix(resource, "attachable-volumes-"):
		return "byte"
	case resource == "pods",
		strings.Contains(resource, "/") && !strings.Contains(resource, "kubernetes.io/") && !strings.HasPrefix(resource, "requests."):
		return "integer"
	default:
		return ""
	}
}
