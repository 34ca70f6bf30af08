package routing

import (
	"regexp/syntax"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A podFilter finds the workloads of which a selector matches no pod. It is not safe for concurrent use.
type podFilter struct {
	// listed has the workloads of the selected pods. It is nil unless a matcher lists them.
	listed map[string]bool
	// pattern is the regular expression of a matcher, or "". program is compiled on first use.
	pattern string
	program *syntax.Prog
}

func newPodFilter(ms model.Matchers) *podFilter {
	f := new(podFilter)
	if pods := ms.Listed(model.PodLabel); len(pods) > 0 {
		f.listed = map[string]bool{}
		for _, pod := range pods {
			f.listed[targets.WorkloadOf(pod)] = true
		}
	}
	for _, m := range ms.Only(model.PodLabel) {
		if m.Type == labels.MatchRegexp {
			f.pattern = m.Value
		}
	}
	return f
}

// excludes reports whether no pod of a workload is selected. workload is a result of [targets.WorkloadOf].
func (f *podFilter) excludes(workload string) bool {
	switch {
	case workload == "":
		return false
	case f.listed != nil:
		return !f.listed[workload]
	case f.pattern == "":
		return false
	}
	if f.program == nil {
		program, err := compile(f.pattern)
		if err != nil { // The matcher has compiled it already.
			f.pattern = ""
			return false
		}
		f.program = program
	}
	return !mayBeginWith(f.program, workload+"-")
}

func compile(pattern string) (*syntax.Prog, error) {
	parsed, err := syntax.Parse(pattern, syntax.Perl|syntax.DotNL)
	if err != nil {
		return nil, err
	}
	return syntax.Compile(parsed.Simplify())
}

// mayBeginWith reports whether a program may match a whole string with some prefix. It assumes that all assertions hold.
func mayBeginWith(program *syntax.Prog, prefix string) bool {
	states := []uint32{uint32(program.Start)}
	for _, r := range prefix {
		var ok bool
		states, ok = advance(program, states, r)
		if !ok {
			return true
		}
	}
	return len(states) > 0
}

// maxVisited limits the work for one rune. It suffices for a list of hundreds of workloads.
const maxVisited = 512

// advance returns the states that follow some others after a rune. It fails beyond [maxVisited].
func advance(program *syntax.Prog, states []uint32, r rune) (next []uint32, ok bool) {
	var visited []uint32
	for len(states) > 0 {
		if len(visited) >= maxVisited {
			return nil, false
		}
		state := states[len(states)-1]
		states = states[:len(states)-1]
		i, isVisited := slices.BinarySearch(visited, state)
		if isVisited {
			continue
		}
		visited = slices.Insert(visited, i, state)
		switch inst := &program.Inst[state]; inst.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			states = append(states, inst.Out, inst.Arg)
		case syntax.InstCapture, syntax.InstEmptyWidth, syntax.InstNop:
			states = append(states, inst.Out)
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if inst.MatchRune(r) {
				next = append(next, inst.Out)
			}
		case syntax.InstMatch, syntax.InstFail:
		}
	}
	return next, true
}
