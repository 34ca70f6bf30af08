package main

import (
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// checkStarts compares the starts of problems with those of their incidents.
func checkStarts(r *running, incidents map[string]story.Incident) {
	starts := map[problems.Type]int64{}
	r.eventually("the problems have their starts", func() bool {
		var list problems.List
		r.decode(r.url()+"/api/v1/problem", &list)
		for _, p := range list.Problems {
			starts[p.Type] = p.Since
		}
		return starts[problems.CrashLoop] != 0 && starts[problems.Throttled] != 0 && starts[problems.FailingRequests] != 0
	})
	// The throttling builds up over 5 minutes.
	for problem, maxSeconds := range map[problems.Type]int64{problems.CrashLoop: 180, problems.Throttled: 480, problems.FailingRequests: 240} {
		if late := starts[problem] - incidents[string(problem)].From; late < 0 || late > maxSeconds {
			r.t.Errorf("%s starts %d s after its incident", problem, late)
		}
	}
	if start := starts[problems.VolumeFull]; start != 0 {
		r.t.Errorf("the volume was full before the history began, but has the start %d", start)
	}
}
