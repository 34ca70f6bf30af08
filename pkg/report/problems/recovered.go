package problems

import "slices"

// StatesMayShowRecovery reports whether [Facts.Recovered] can be true of an alert. It needs no facts.
func (a *Firing) StatesMayShowRecovery() bool {
	_, isOfRunning := RunningTypeOf(a.Name)
	return isOfRunning || restsOnStates(a.Name) || a.Name == totals[APIServerDown]
}

// Recovered reports for each of the alerts whether the states show that its fault is over. [Find] omits such an alert.
// It needs only the states of objects, and of the API server.
func (f *Facts) Recovered() []bool {
	var all []Problem
	var entries map[owner][]int
	recovered := make([]bool, len(f.Alerts))
	for i, a := range f.Alerts {
		switch {
		case !a.StatesMayShowRecovery():
		case f.hasEnded(a):
			recovered[i] = true
		case f.hasRecovered(a):
			// A pod in a crash loop is ready for moments, so the checks must agree. They read all pods, and run only once.
			if entries == nil {
				all = append(merged(f, runChecks(f)), f.runningProblems(true)...)
				entries = byObject(all)
			}
			subject := f.problemOf(a)
			recovered[i] = !slices.ContainsFunc(entries[ownerOf(&subject)], func(i int) bool { return reports(a, all[i]) })
		}
	}
	return recovered
}

// byObject returns the indexes of problems, by the objects whose alerts may report them.
func byObject(all []Problem) map[owner][]int {
	index := map[owner][]int{}
	for i, p := range all {
		objects := append([]owner{ownerOf(&p)}, p.related...)
		if totals[p.Type] != "" {
			objects = append(objects, owner{namespace: p.Namespace})
		}
		for _, object := range objects {
			index[object] = append(index[object], i)
		}
	}
	return index
}
