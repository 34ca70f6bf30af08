package problem

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// Recoveries finds the firing alerts that the list of problems omits, because their faults are over. It queries no agent.
// It is safe for concurrent use, and must not be copied.
type Recoveries struct {
	// Fleet, Timeout, APIServer and Running are as in [Source].
	Fleet     Fleet
	Timeout   time.Duration
	APIServer func() problems.APIServer
	Running   func() *problems.RunningFindings

	// readsAll admits one request for the states of all pods at a time, because they take much memory; see [maxTurns].
	readsAll sync.Mutex
}

// Recovered reports for each alert whether the states that the caller may see show that its fault is over. If namespace
// is not empty, all alerts must belong to it.
func (s *Recoveries) Recovered(ctx context.Context, namespace string, alerts []problems.Firing) ([]bool, error) {
	if !slices.ContainsFunc(alerts, func(a problems.Firing) bool { return a.StatesMayShowRecovery() }) {
		return make([]bool, len(alerts)), nil
	}
	source := &Source{Fleet: s.Fleet, APIServer: s.APIServer, Running: s.Running}
	r := source.newRun(apiv1.ProblemRequest{Namespace: namespace, Timeout: s.Timeout})
	r.omitsNodes = true
	r.facts.Alerts = alerts
	if err := r.authorize(ctx); err != nil {
		return nil, err
	}
	if r.selectsAll() {
		s.readsAll.Lock()
		defer s.readsAll.Unlock()
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r.readAPIServer()
	if err := r.readStates(ctx); err != nil {
		return nil, err
	}
	if err := r.readWorkloads(ctx); err != nil {
		return nil, err
	}
	r.readRunning()
	return r.facts.Recovered(), nil
}
