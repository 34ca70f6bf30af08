package pod

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxTerminations limits the terminations of a container in a response.
const maxTerminations = 100

// Pod implements [apiv1.PodSource]. If several pods had the name, it returns the state of the newest, with
// the terminations of all.
func (s *Source) Pod(ctx context.Context, q apiv1.PodRequest) (*apiv1.PodState, error) {
	if err := s.Check(ctx, q.Namespace); err != nil {
		return nil, err
	}
	f, deadline := podFilter(q), time.Now().Add(q.Timeout)
	// The nodes that have samples suffice unless the pod has ended. Only then can a pod on another node
	// have its name.
	if len(q.Sampled) > 0 {
		near := f
		near.Where = f.Where.And(model.NodeLabel, q.Sampled)
		p, err := s.readPod(ctx, near, q.Timeout)
		if p != nil && p.Ended == 0 {
			return p, err
		}
		if time.Until(deadline) < q.Timeout/2 {
			return p, cmp.Or(err, errors.New("there was no time to search all nodes"))
		}
	}
	return s.readPod(ctx, f, time.Until(deadline))
}

func (s *Source) readPod(ctx context.Context, f state.Filter, timeout time.Duration) (*apiv1.PodState, error) {
	var lives []workload.Life
	covered, err := s.Fleet.States(ctx, states.Query{Filter: f, Whole: true}, timeout, func(_ string, b []byte) error {
		var log state.Log
		if err := cmp.Or(json.Unmarshal(b, &log), log.Validate()); err != nil {
			return fmt.Errorf("decode the log: %w", err)
		}
		for i := range log.Histories {
			if l, ok := workload.LifeOf(&log.Histories[i], f.Period); ok {
				lives = append(lives, l)
			}
		}
		return nil
	})
	err = cmp.Or(err, lacking(&covered))
	if len(lives) == 0 {
		return nil, err
	}
	// A pod that was scheduled has a second history, which has a node and sorts last.
	slices.SortFunc(lives, func(a, b workload.Life) int {
		return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.Pod.Node, b.Pod.Node), cmp.Compare(a.Began, b.Began))
	})
	if last := lives[len(lives)-1]; last.Pod.Node == "" && last.End != 0 && err != nil {
		return nil, err // It may have been scheduled to a missing node instead of deleted.
	}
	p := stateOf(lives)
	if len(covered.Unwatched) > 0 { // The last known readiness may be outdated.
		p.Ready = nil
	}
	return p, err
}

// lacking describes the states that a query could not read. It returns nil if there are none.
func lacking(c *coverage.Coverage) error {
	switch {
	case len(c.Missing) > 0:
		return fmt.Errorf("%s did not respond", obs.Count(len(c.Missing), "node"))
	case len(c.Unwatched) > 0:
		return fmt.Errorf("no states of %s", c.Unwatched[0].UnwatchedClause())
	case !c.WholeExceptSampleGaps():
		return errors.New("a part of the history is lost")
	default:
		return nil
	}
}

// stateOf converts the pods of one name, oldest first, to their API type.
func stateOf(lives []workload.Life) *apiv1.PodState {
	l := &lives[len(lives)-1]
	p := &apiv1.PodState{
		Node: l.Pod.Node, Workload: l.Workload(l.Name), Labels: map[string]string{}, Phase: l.Pod.Phase,
		Created: l.Created, Ended: l.End, EndReason: l.Reason, Requests: podlog.Amounts(l.Pod.Spec.Requests), Limits: podlog.Amounts(l.Pod.Spec.Limits),
	}
	if readiness := health.OfPod(l.Object); readiness != nil && l.End == 0 {
		p.Ready = new(!readiness.Lacks())
	}
	for _, label := range l.Labels {
		p.Labels[label[0]] = label[1]
	}
	for _, spec := range l.Pod.Spec.Containers {
		c := containerOf(spec, workload.Status(l.Pod, spec.Name))
		for i := range lives {
			for _, t := range lives[i].Terminations(spec.Name) {
				c.Terminations = append(c.Terminations, apiv1.Termination(t))
			}
		}
		c.NotListed = max(0, len(c.Terminations)-maxTerminations)
		c.Terminations = c.Terminations[c.NotListed:]
		p.Containers = append(p.Containers, c)
	}
	slices.SortFunc(p.Containers, func(a, b apiv1.Container) int { return cmp.Compare(a.Name, b.Name) })
	return p
}

func containerOf(spec state.Container, status state.ContainerStatus) apiv1.Container {
	c := apiv1.Container{
		Name: spec.Name, Role: spec.Role, Image: spec.Image, Requests: podlog.Amounts(spec.Requests), Limits: podlog.Amounts(spec.Limits),
		State: "waiting", Reason: status.Waiting, Ready: status.Ready, Restarts: int(status.Restarts),
	}
	switch {
	case status.Terminated != nil:
		c.State, c.Reason = "terminated", status.Terminated.Reason
	case status.Running != 0:
		c.State = "running"
	}
	if last := cmp.Or(status.Terminated, status.Last); last != nil {
		c.LastTermination, c.LastTerminationTime = last.Reason, last.Finished
	}
	return c
}
