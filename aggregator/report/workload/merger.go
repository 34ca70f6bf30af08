package workload

import (
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The memory of merged records besides the histograms, in bytes: per workload, per revision, per container of a revision,
// per running pod, and per pod with a CPU limit.
const groupBytes, revisionBytes, containerBytes, podBytes, limitedBytes = 768, 640, 640, 32, 128

// A name identifies a workload.
type name struct {
	namespace string
	state.Owner
}

// A merger merges the records of one namespace from all nodes.
type merger struct {
	// only, unless it is zero, is the workload to report. Of the others, only the names are kept, so
	// that their pods are not assigned to it.
	only      state.Owner
	groups    map[name]*group
	unseen    map[workload.Key]*workload.Record
	seenLater bool
	// limited has the revisions of the pods with a CPU limit.
	limited map[problems.Name][]revisionOf
	// bytes is the sum of the results of add.
	bytes int64
}

func newMerger(only state.Owner) *merger {
	return &merger{only: only, groups: map[name]*group{}, unseen: map[workload.Key]*workload.Record{}, limited: map[problems.Name][]revisionOf{}}
}

func (m *merger) wants(w state.Owner) bool {
	return m.only == (state.Owner{}) || workload.Is(m.only, w)
}

// add merges a record, and returns the memory that this took, in bytes.
func (m *merger) add(node string, r *workload.Record) (grown int) {
	if r.Spec == nil {
		m.seenLater = m.seenLater || r.SeenLater
		return mergeInto(m.unseen, r.Key, r)
	}
	n := name{r.Namespace, r.Workload}
	g := m.groups[n]
	if g == nil {
		g, grown = &group{name: n, revisions: map[string]*workload.Record{}, throttled: map[containerKey]float64{}}, groupBytes
		m.groups[n] = g
	}
	if !m.wants(r.Workload) {
		return grown
	}
	if r.Pods > 0 && node != "" {
		g.running, grown = append(g.running, running{node, r.Pods}), grown+podBytes+g.schedule(r)
	}
	grown += m.noteLimited(g, r)
	return grown + mergeInto(g.revisions, r.Revision, r)
}

// mergeInto merges a record with a key's record, and returns the memory that this took, in bytes.
func mergeInto[K comparable](all map[K]*workload.Record, key K, r *workload.Record) int {
	into := all[key]
	if into == nil {
		all[key] = r
		return size(r)
	}
	before := size(into)
	into.Merge(r)
	return max(0, size(into)-before)
}

func size(r *workload.Record) int {
	n := revisionBytes
	for _, c := range r.Containers {
		n += containerBytes + c.Use.Size()
	}
	return n
}

// guess assigns the pods that are in no log to workloads by their names. A name that fits two workloads
// is assigned to neither.
func (m *merger) guess() (guessed, unassigned int) {
	type stem struct{ namespace, text string }
	byStem := map[stem][]*group{}
	for n, g := range m.groups {
		s := stem{n.namespace, workload.Stem(n.Name)}
		byStem[s] = append(byStem[s], g)
	}
	for key, r := range m.unseen {
		var matches []*group
		for _, text := range key.Unseen.Stems() {
			for _, g := range byStem[stem{key.Namespace, text}] {
				if key.Unseen.Matches(g.Owner) {
					matches = append(matches, g)
				}
			}
		}
		switch {
		case len(matches) != 1:
			unassigned += r.Guessed
		case m.wants(matches[0].Owner):
			guessed += r.Guessed
			mergeInto(matches[0].revisions, "", r)
		}
	}
	return guessed, unassigned
}
