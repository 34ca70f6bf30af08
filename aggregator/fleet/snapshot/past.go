package snapshot

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/index"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Rounds list only the pods of the recent history, so that their cost does not grow with the retention. A node
// with older samples lists all its pods about once a day, in a request for which nothing waits.
const (
	// recentSeconds is the time that rounds list. It includes all of the default retention.
	recentSeconds = 26 * 3600
	// pastLead is how long before it is needed a new list is requested, in seconds.
	pastLead = 3600
	// pastTimeout limits the request for a list, which may have to wait for a long query. It equals the
	// agents' write timeout.
	pastTimeout = time.Minute
	// pastListers limits the number of such requests at a time.
	pastListers = 8
	// maxPastBytes limits the lists in the index. Each node has an equal share. At 5000 nodes, that suffices
	// for 110 new pods a day for two weeks.
	maxPastBytes = 24 << 20
	// maxPastFailures limits how often the delay after a failed request doubles: up to about five hours.
	maxPastFailures = 6
)

// A past is a node's last list of all pods.
type past struct {
	pods    index.Past
	periods period.Set // the time that the list covers
	listed  int64      // the slot of the list, or 0
	// next is the earliest slot for another request. failures counts those that have failed in a row.
	next     int64
	failures int
}

// A pastNamespace has the slot of the last list with a namespace, and the slot by which those samples have expired.
type pastNamespace struct{ listed, expires int64 }

// covers reports whether the list has the pods of all samples that a node stores before a time.
func (p *past) covers(a *scrape, until int64) bool {
	return p.periods.Contains(a.stored.Within(period.Period{To: until}))
}

// indexed returns the list's entry in the index.
func (p *past) indexed(a *scrape) index.Past {
	x := p.pods
	x.Until = a.horizon()
	x.Unlisted = !p.covers(a, x.Until)
	return x
}

// horizon returns the start of the time of which rounds have listed the node's pods.
func (a *scrape) horizon() int64 { return a.responded - recentSeconds }

// storedPeriods returns the time up to a slot in which a node may have samples.
func storedPeriods(resp *agents.Latest, slot int64) period.Set {
	if resp.HasPeriods {
		return resp.Periods.Within(period.Period{To: slot})
	}
	return period.Of(period.Period{From: slot - int64(resp.Retention/time.Second), To: slot})
}

// listPasts begins to request the lists that are due after a round. The caller holds s.mu.
func (s *Snapshot) listPasts(f *round) {
	for _, n := range s.nodes.all {
		if n == nil || n.scrape == nil || n.scrape.responded != f.slot || f.slot < n.past.next {
			continue
		}
		if !n.past.covers(n.scrape, n.scrape.horizon()+pastLead) {
			n.past.next = math.MaxInt64
			s.rounds.Go(func() { s.listPast(n, maxPastBytes/len(f.expected)) })
		}
	}
}

// listPast requests a node's list of all pods. The next view includes it.
func (s *Snapshot) listPast(n *node, maxBytes int) {
	select {
	case s.listing <- struct{}{}:
	case <-s.life.Done():
		return
	}
	defer func() { <-s.listing }()
	ctx, cancel := context.WithTimeout(s.life, pastTimeout)
	defer cancel()
	slot := s.shown()
	resp, err := s.client.Latest(ctx, n.name, wire.Latest{To: slot, Since: wire.SinceEver}, nil)
	if err == nil && resp.Unlisted != "" {
		err = errors.New(resp.Unlisted)
	}
	pods, namespaces := pastOf(&resp, maxBytes)

	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		if n.past.failures == 0 && s.life.Err() == nil {
			s.Log.Warn("older pods of a node not listed; it may receive queries about any pod", "node", n.name, "err", err)
		}
		n.past.next = slot + relistFailed<<min(n.past.failures, maxPastFailures)
		n.past.failures++
		return
	}
	// Like scrape.indexed, the periods may include time that the node loses later.
	n.past = past{pods: pods, periods: storedPeriods(&resp, slot), listed: slot, next: slot + relistFailed}
	expires := slot + int64(resp.Retention/time.Second) + recentSeconds
	for namespace := range namespaces {
		old := s.pastNamespaces[namespace]
		s.pastNamespaces[namespace] = pastNamespace{listed: max(old.listed, slot), expires: max(old.expires, expires)}
	}
}

// pastOf returns the pods of a response, including the running ones, and their namespaces.
func pastOf(resp *agents.Latest, maxBytes int) (index.Past, map[string]bool) {
	names := resp.Pods
	for _, b := range resp.Chunks {
		if n := namesOf(b); len(n.Name) > 0 {
			names = append(names, agents.PodName{Namespace: string(n.Namespace), Name: string(n.Name)})
		}
	}
	pods, namespaces := index.NewPast(len(names), maxBytes), map[string]bool{}
	for _, n := range names {
		pods.Add(n.Namespace, n.Name)
		namespaces[n.Namespace] = true
	}
	return pods, namespaces
}

// keptNamespaces drops the namespaces whose lists have all been replaced or have expired, and returns the
// others. The caller holds s.mu.
func (s *Snapshot) keptNamespaces(slot int64) []string {
	oldest := int64(math.MaxInt64)
	for _, n := range s.nodes.all {
		if n != nil && n.past.listed != 0 {
			oldest = min(oldest, n.past.listed)
		}
	}
	maps.DeleteFunc(s.pastNamespaces, func(_ string, ns pastNamespace) bool { return ns.listed < oldest || ns.expires < slot })
	return slices.Collect(maps.Keys(s.pastNamespaces))
}
