package requests

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// currentMaxAge is how long the figures of a workload are used. It is the interval of the rules.
	currentMaxAge = time.Minute
	// maxCurrent limits the cached figures to about 8 MiB.
	maxCurrent = 16384
)

// Current provides the figures of many workloads for the last minutes. The search for errors has those of its suspects. The others are
// read on request, and cached, because reading all histograms in each round would cost more than the rules. It is safe for concurrent use.
type Current struct {
	checks *Checks
	inputs Inputs
	cache  *bounded.Map[currentKey, currentFigures]
}

// A currentKey identifies the figures of a workload for the callers with the same rights.
type currentKey struct {
	rights   string
	workload state.Ref
}

type currentFigures struct {
	// traffic is nil if the workload reports no requests.
	traffic *apiv1.Traffic
	outage  outage
	// lacks describes the data that the queries of its namespace have lacked.
	lacks []string
	read  time.Time
}

// NewCurrent returns a Current that reads inputs with the rights of each caller.
func NewCurrent(checks *Checks, inputs Inputs) *Current {
	return &Current{checks: checks, inputs: inputs, cache: bounded.NewMap[currentKey, currentFigures](maxCurrent, currentMaxAge)}
}

// Suspect returns the figures of a workload if the last search has found errors in it, and otherwise nil.
func (c *Current) Suspect(w state.Ref) *apiv1.Traffic { return c.checks.Failures.last().traffic[w] }

// Add sets the traffic of some workloads, and returns what it lacks. rights identifies the rights of the caller. It reads the namespaces
// in the order of the workloads, until ctx ends. If cached is set, it sends no query.
func (c *Current) Add(ctx context.Context, rights string, all []apiv1.WorkloadHealth, cached bool) []string {
	isInstrumented := c.checks.Failures.cfg.instrumented()
	var lacks lackList
	var namespaces []string
	unread := map[string][]*apiv1.WorkloadHealth{}
	for i := range all {
		w := &all[i]
		if !isInstrumented(w.Namespace) {
			continue
		}
		figures, _ := c.cache.Get(currentKey{rights, w.Ref()})
		if time.Since(figures.read) < currentMaxAge {
			figures.applyTo(w)
			lacks.add(figures.lacks...)
			continue
		}
		w.TrafficUnread = w.Traffic == nil
		if unread[w.Namespace] == nil {
			namespaces = append(namespaces, w.Namespace)
		}
		unread[w.Namespace] = append(unread[w.Namespace], w)
	}
	if cached {
		return warningsOf(outagesOf(all), lacks)
	}
	var mu sync.Mutex
	var workers errgroup.Group
	workers.SetLimit(parallelChecks)
	for _, namespace := range namespaces {
		workers.Go(func() error {
			return obs.Guard(c.checks.Failures.cfg.Log, func() error {
				ofNamespace := c.read(ctx, rights, unread[namespace])
				mu.Lock()
				defer mu.Unlock()
				lacks.add(ofNamespace...)
				return nil
			})
		})
	}
	_ = workers.Wait() // The workloads of a read that has panicked remain unread.
	slices.Sort(lacks)
	return warningsOf(outagesOf(all), lacks)
}

func outagesOf(all []apiv1.WorkloadHealth) (clauses []string) {
	for i := range all {
		if all[i].TrafficOutage != "" {
			clauses = append(clauses, all[i].TrafficOutage)
		}
	}
	return clauses
}

// read sets and caches the traffic of some workloads of one namespace, and returns what it lacks.
func (c *Current) read(ctx context.Context, rights string, all []*apiv1.WorkloadHealth) (lacks []string) {
	if ctx.Err() != nil {
		return nil
	}
	workloads := make([]apiv1.Workload, len(all))
	for i, w := range all {
		workloads[i] = apiv1.Workload{Namespace: w.Namespace, Kind: string(w.Kind), Name: w.Name}
	}
	now := time.Now()
	r := &reader{Inputs: c.inputs}
	outages := r.summarize(ctx, workloads, Span{From: now.Unix() - currentLength, To: now.Unix()})
	switch {
	case ctx.Err() != nil:
		return nil
	case r.err != nil:
		return []string{"the metrics of requests in " + all[0].Namespace + " could not be read: " + r.err.Error()}
	}
	for i, w := range all {
		figures := currentFigures{traffic: workloads[i].Traffic, outage: outages[i], lacks: r.lacks, read: now}
		figures.applyTo(w)
		c.cache.Put(currentKey{rights, w.Ref()}, figures, 1)
	}
	return r.lacks
}

// applyTo sets the traffic of a workload, unless it has newer figures from the search.
func (f currentFigures) applyTo(w *apiv1.WorkloadHealth) {
	w.TrafficOutage = f.outage.warning()
	w.TrafficUnread = w.TrafficOutage != ""
	if f.outage.extent == allSilent {
		w.Traffic = nil
	}
	isNewer := f.traffic != nil && (w.Traffic == nil || f.traffic.To >= w.Traffic.To)
	if isNewer {
		w.Traffic = f.traffic
	}
}
