package coverage

import (
	"maps"
	"slices"
)

// A nodeSet holds names of nodes. The coverages of a query mostly have the same thousands of names, so it shares the longest
// list that it was given, and only compares the others with that. The zero nodeSet is empty.
type nodeSet struct {
	longest []string // sorted, and never modified
	others  map[string]bool
}

// addAll adds some names. The caller must not modify the slice afterwards.
func (s *nodeSet) addAll(names []string) {
	if len(names) > len(s.longest) {
		if !slices.IsSorted(names) {
			names = slices.Sorted(slices.Values(names))
		}
		s.longest, names = names, s.longest
	}
	next := 0 // where the following name is, if both lists agree
	for _, name := range names {
		if next < len(s.longest) && s.longest[next] == name {
			next++
			continue
		}
		next = s.add(name) + 1
	}
}

// add adds a name, and returns its place in the longest list.
func (s *nodeSet) add(name string) int {
	i, found := slices.BinarySearch(s.longest, name)
	if !found {
		if s.others == nil {
			s.others = map[string]bool{}
		}
		s.others[name] = true
	}
	return i
}

// sorted returns each name once. The result must not be modified.
func (s *nodeSet) sorted() []string {
	all := slices.Clip(s.longest)
	if len(s.others) == 0 && !hasRepeats(all) {
		return all
	}
	all = slices.AppendSeq(slices.Clone(all), maps.Keys(s.others))
	slices.Sort(all)
	return slices.Compact(all)
}

// hasRepeats reports whether a sorted list has a name twice.
func hasRepeats(names []string) bool {
	for i := 1; i < len(names); i++ {
		if names[i] == names[i-1] {
			return true
		}
	}
	return false
}

func (s *nodeSet) clone() nodeSet { return nodeSet{s.longest, maps.Clone(s.others)} }

// bytes estimates the memory of the set, including the spare room of its map.
func (s *nodeSet) bytes() int { return 16*len(s.longest) + 64*len(s.others) }
