package workload

import (
	"context"

	"github.com/rollcall-metrics/rollcall/aggregator/report/current"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// addHealth sets the readiness and the autoscalers of the workloads of a namespace, which is empty for all.
func (s *Source) addHealth(ctx context.Context, namespace string, all []apiv1.Workload) {
	refs := make([]state.Ref, len(all))
	for i, w := range all {
		refs[i] = state.Ref{Kind: state.Kind(w.Kind), Namespace: w.Namespace, Name: w.Name}
	}
	readiness := current.WorkloadReadiness(ctx, s.Objects, namespace, refs)
	autoscalers := map[state.Ref][]health.Autoscaler{}
	for _, h := range current.OfKind(ctx, s.Objects, state.KindAutoscaler, namespace, nil) {
		target := h.Last().Resource.ScaleTarget()
		ref := state.Ref{Kind: target.Kind, Namespace: h.Namespace, Name: target.Name}
		autoscalers[ref] = append(autoscalers[ref], health.OfAutoscaler(h.Name, h.Last()))
	}
	for i, ref := range refs {
		all[i].Readiness = readiness[ref]
		all[i].Autoscalers = autoscalers[ref]
	}
}
