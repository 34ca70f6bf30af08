package delivery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// MaxReported limits the targets of a report. Each takes about 2 kB until the response is written.
	MaxReported = 10_000
	// maxReports bounds the concurrent reports, and statusTimeout the requests of each.
	maxReports, statusTimeout = 2, 2 * time.Second
)

// A Report describes monitors and the current state of their targets.
type Report struct {
	Pools []*discovery.Pool
	// Targets is sorted by node.
	Targets []Target
	// Warnings describe what the report lacks, and what keeps targets from being scraped.
	Warnings []string
	// Notes are those of [discovery.Report].
	Notes []string
}

// A Target is a target with the result of its last scrape.
type Target struct {
	discovery.Target
	// Node is the one that scrapes it.
	Node   string
	Status targets.Status
}

// A Selection limits a report.
type Selection struct {
	// Visible selects the namespaces of pods and monitors.
	Visible func(namespace string) bool
	// Pool, if not empty, is the only pool.
	Pool string
	// NoTargets omits the targets, so that no agent is queried.
	NoTargets bool
}

// Report requests the status of the selected targets from their agents.
func (s *Sender) Report(ctx context.Context, of Selection) (Report, error) {
	select {
	case s.reporting <- struct{}{}:
		defer func() { <-s.reporting }()
	case <-ctx.Done():
		return Report{}, ctx.Err()
	}
	found := s.cfg.Discovery.Report(of.Visible)
	r := Report{Warnings: found.Problems, Notes: found.Notes}
	r.Pools = slices.DeleteFunc(found.Pools, func(p *discovery.Pool) bool { return of.Pool != "" && p.Name != of.Pool })
	if err := s.cfg.Discovery.Err(); err != nil {
		r.Warnings = append(r.Warnings, fmt.Sprintf("this aggregator sends no targets to agents, and its list may be incomplete: %v", err))
	}
	if of.NoTargets {
		return r, nil
	}
	for _, node := range slices.Sorted(maps.Keys(found.Targets)) {
		for _, t := range found.Targets[node] {
			if of.Pool == "" || t.Pool == of.Pool {
				r.Targets = append(r.Targets, Target{Target: t, Node: node})
			}
		}
	}
	if total := len(r.Targets); total > MaxReported {
		r.Targets = r.Targets[:MaxReported]
		r.Warnings = append(r.Warnings, fmt.Sprintf("only %d of %d targets are listed; select a namespace, as with kubectl rollcall targets -n", MaxReported, total))
	}
	s.setStatuses(ctx, r.Targets)
	return r, nil
}

// setStatuses sets the status of targets that are sorted by node.
func (s *Sender) setStatuses(ctx context.Context, all []Target) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	members, _ := s.cfg.Members()
	running := make(map[string]roster.Member, len(members))
	for _, m := range members {
		running[m.Name] = m
	}
	undelivered := "the agent has not received the target yet"
	if err := s.cfg.Discovery.Err(); err != nil {
		undelivered = fmt.Sprintf("the agent has not received the target, because this aggregator sends none: %v", err)
	}
	var requests errgroup.Group
	requests.SetLimit(maxRequests)
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n].Node == all[0].Node {
			n++
		}
		ofNode := all[:n]
		all = all[n:]
		requests.Go(func() error {
			var statuses []targets.Status
			err := obs.Guard(s.log, func() (err error) {
				statuses, err = s.statusesOf(ctx, ofNode[0].Node, running)
				return err
			})
			if err != nil && s.cfg.IsDown(ofNode[0].Node) {
				err = errNodeDown
			}
			for i := range ofNode {
				ofNode[i].Status = statusOf(&ofNode[i], statuses, err, undelivered)
			}
			return nil
		})
	}
	_ = requests.Wait() // None fails.
}

// statusesOf returns the statuses on a node. Its errors do not name the node, which the caller may not be allowed to see.
func (s *Sender) statusesOf(ctx context.Context, node string, running map[string]roster.Member) ([]targets.Status, error) {
	a, isRunning := running[node]
	switch {
	case !isRunning:
		return nil, errors.New("the pod's node has no running agent")
	case !a.Capabilities.Has(roster.CanServeScraped):
		return nil, errors.New("the agent of the pod's node is too old to scrape; update it")
	}
	statuses, err := s.cfg.Agents.TargetStatuses(ctx, node)
	switch {
	case errors.Is(err, targets.ErrOff):
		return nil, targets.ErrOff
	case err != nil:
		return nil, errors.New("the agent of the pod's node did not respond")
	}
	return statuses, nil
}

var errNodeDown = errors.New("the pod's node is down: Kubernetes reports it as not ready")

// statusOf returns the status of a target. undelivered is its error if the statuses lack it.
func statusOf(t *Target, statuses []targets.Status, failure error, undelivered string) targets.Status {
	if failure != nil && t.Remote {
		failure = errors.New("the agent to which the target is assigned did not respond")
	}
	if errors.Is(failure, errNodeDown) { // Its up is 0.
		return targets.Status{Health: targets.HealthDown, Error: failure.Error()}
	}
	unknown := targets.Status{Health: targets.HealthUnknown, Error: undelivered}
	if failure != nil {
		unknown.Error = failure.Error()
		return unknown
	}
	id := t.ID()
	if i := slices.IndexFunc(statuses, func(s targets.Status) bool { return s.ID == id }); i >= 0 {
		return statuses[i]
	}
	return unknown
}

type page struct {
	obs.Problems `json:"problems"`
	Agents       int               `json:"agents"`
	Pools        []*discovery.Pool `json:"pools"`
}

// Page returns the debug page /debug/targets. It sends no request.
func (s *Sender) Page() obs.Page {
	return obs.Page{Name: "targets", Title: "The monitors, and the delivery of their targets to agents", Data: func() any {
		found := s.cfg.Discovery.Report(func(string) bool { return true })
		p := page{Problems: append(obs.Problems{}, found.Problems...), Pools: found.Pools}
		if err := s.cfg.Discovery.Err(); err != nil {
			p.Problems = append(p.Problems, fmt.Sprintf("No targets are sent: %v.", err))
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		p.Agents = len(s.agents)
		var failing []string
		for _, node := range slices.Sorted(maps.Keys(s.agents)) {
			if s.agents[node].err != nil {
				failing = append(failing, node)
			}
		}
		if len(failing) > 0 {
			p.Problems = append(p.Problems, fmt.Sprintf("Targets cannot be sent to %s: %v.", obs.Some(failing, len(failing)), s.agents[failing[0]].err))
		}
		return p
	}}
}
