package problem

import (
	"cmp"
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

func (r *run) authorize(ctx context.Context) (err error) {
	scope := r.Fleet.Policy().Scope(ctx)
	r.pods, err = scope.Samples(ctx, query.Subject{Pods: true, Namespace: r.request.Namespace})
	if err = cmp.Or(err, r.pods.Refusal); err != nil || r.request.Namespace != "" {
		return err
	}
	if r.pods.Empty() {
		others := []problems.Type{problems.VolumeFull, problems.Throttled, problems.NoReadyPod, problems.PodsRefused, problems.CronJobOverdue}
		r.skip("you may not see the pods of any namespace", slices.Concat(ofPodStates, others, ofAutoscalers)...)
	}
	if r.omitsNodes {
		return nil
	}
	if r.request.Node != "" {
		named, err := scope.Samples(ctx, query.Subject{Node: r.request.Node})
		if err = cmp.Or(err, named.Refusal); err != nil {
			return err
		}
	}
	r.nodes, err = scope.Samples(ctx, query.Subject{})
	if r.nodes.Empty() {
		r.skip("you may not see nodes", ofNodes...)
	}
	return err
}

// leftOut returns the notes about the data that the caller may not see.
func (r *run) leftOut() []string {
	var notes coverage.Coverage
	r.pods.Redact(&notes)
	if r.request.Namespace == "" && !r.omitsNodes {
		r.nodes.Redact(&notes)
	}
	return notes.LeftOut
}

// selectsAll reports whether the request is for all namespaces, and the caller may see them.
func (r *run) selectsAll() bool { return r.request.Namespace == "" && r.pods.SeesAll() }

// needs reports whether the selected pods may depend on a node. An empty name stands for any node.
func (r *run) needs(node string) bool {
	if node == "" || r.selectsAll() || !r.covered.AllWatched() {
		return true
	}
	return r.nodesOfPods()[node]
}

func (r *run) nodesOfPods() map[string]bool {
	if r.hosts == nil {
		r.hosts = map[string]bool{}
		for _, o := range r.facts.Pods {
			r.hosts[o.Pod.Node] = true
		}
		delete(r.hosts, "")
	}
	return r.hosts
}
