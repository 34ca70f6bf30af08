// Package pod serves the parts of /api/v1/pod that come from the change logs. The samples come from package fleet, and
// pkg/apiv1 renders them.
//
//	state.go       the state of a single pod: its workload, labels, phase, readiness, resources and containers
//	selection.go   the pods that the parameters labelSelector and workload select
package pod

import (
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Source implements [apiv1.PodSource]. It is safe for concurrent use.
type Source struct {
	podlog.Reader
}

// podFilter selects the logs and the pods of a request.
func podFilter(q apiv1.PodRequest) state.Filter {
	f := podlog.Filter(q.Namespace, q.From, q.To)
	f.Name = q.Pod
	if q.Node != "" {
		f.Where = f.Where.And(model.NodeLabel, []string{q.Node})
	}
	return f
}
