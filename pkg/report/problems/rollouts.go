package problems

import "github.com/rollcall-metrics/rollcall/pkg/state"

// A Regression is a rollout that has clearly raised errors or latency.
type Regression struct {
	Namespace string
	Workload  state.Owner
	// At is in Unix seconds.
	At      int64
	Verdict string
	// Held is set if the last check could not judge the rollout. Verdict is then from an earlier check.
	Held bool
}

// badRollouts lists the regressions of the workloads that still have pods, the newest as the worst.
func badRollouts(f *Facts) (all []Problem) {
	if len(f.Regressions) == 0 {
		return nil
	}
	hasPods := map[subject]bool{}
	for pod, o := range f.Pods {
		hasPods[subject{namespace: pod.Namespace, workload: o.Workload(pod.Name)}] = true
	}
	for _, r := range f.Regressions {
		if !hasPods[subject{namespace: r.Namespace, workload: r.Workload}] {
			continue
		}
		p := Problem{
			Type: BadRollout, Severity: Warning, Kind: r.Workload.Kind, Namespace: r.Namespace, Name: r.Workload.Name,
			Since: r.At, Detail: r.Verdict, weight: float64(r.At),
		}
		if r.Held {
			p.hold()
		}
		all = append(all, p)
	}
	return all
}
