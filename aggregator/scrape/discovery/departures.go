package discovery

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// glimpse is the time within which a pod must be deleted for its targets to be possibly in no list and no history. That
	// happens when a stalled watch catches up.
	glimpse = 2 * targets.DeliveredWithin
	// sightingsLast is how long a deleted pod is remembered. Its agent may report it for almost as long.
	sightingsLast = targets.SightingsLast + 5*time.Minute
	// departuresLast is how long updates name a removed target. It allows for one retry.
	departuresLast = 10 * time.Second
	// overlap is how long the series of a replaced pod outlast the scheduled scrape of its successor, which may begin late.
	overlap = time.Second
)

// A Sighting describes a pod that exists, or that was deleted recently.
type Sighting struct {
	// First is when the pod was first seen with an address.
	First time.Time
	// Selected is set if a monitor or an annotation selects the pod, or did at its end.
	Selected bool

	deleted time.Time
}

type podKey struct{ namespace, name string }

// A departure is the removal of a pod's target from the list of its own node.
type departure struct {
	*targets.Target
	at time.Time
	// ofDaemonSet is set if a successor would start on the same node, after the end of the pod.
	ofDaemonSet bool
}

// Sighting returns what the watches have shown of a pod, if they have shown it.
func (d *Discovery) Sighting(namespace, name string) (Sighting, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s, found := d.deleted[podKey{namespace, name}]
	ns := d.namespaces[namespace]
	if found || ns == nil || ns.pods[name] == nil {
		return s, found
	}
	p := ns.pods[name]
	return Sighting{First: p.seen.time(), Selected: p.isSelectedBy(ns.bindings)}, true
}

// noteDeletion records the end of a pod. The caller holds d.mu.
func (d *Discovery) noteDeletion(ns *namespace, p *pod) {
	key := podKey{ns.name, p.Name}
	s := Sighting{First: p.seen.time(), Selected: p.isSelectedBy(ns.bindings), deleted: time.Now()}
	if namesake, ok := d.deleted[key]; ok { // The agent's reports do not distinguish them.
		s.First = namesake.First
	}
	d.deleted[key] = s
	if s.Selected && time.Since(p.seen.time()) < glimpse {
		d.revise(nil)
		d.glimpses[p.Outline().Node] = time.Now()
	}
}

// noteDepartures records the targets that a stopping pod loses with its next results. The caller holds d.mu.
func (d *Discovery) noteDepartures(p *pod, next []monitor.Result) {
	if p.host == nil {
		return
	}
	controller := p.Outline().ControllerKind
	// The pod of a StatefulSet may return at once, with the same labels. A late stale marker would then hide its new samples.
	if p.host.isAssigned() || controller == "StatefulSet" {
		return
	}
	for _, r := range p.host.results {
		hasPool := func(other monitor.Result) bool { return other.Pool.Name == r.Pool.Name && other.Target != nil }
		if r.Target != nil && !slices.ContainsFunc(next, hasPool) {
			d.departures[p.host.home] = append(d.departures[p.host.home], departure{r.Target, time.Now(), controller == "DaemonSet"})
		}
	}
}

// replaced returns [targets.Update.Replaced] for a node. The caller holds d.mu.
func (d *Discovery) replaced(node string) map[string]targets.Succession {
	all := map[string]targets.Succession{}
	for _, gone := range d.departures[node] {
		ns := d.namespaces[gone.Pod.Namespace]
		switch {
		case time.Since(gone.at) > departuresLast:
		case gone.ofDaemonSet: // Prometheus too has the series of a removed target for two intervals.
			all[gone.ID()] = targets.Succession{Within: 2 * gone.Interval, Awaited: true}
		case ns != nil:
			all[gone.ID()] = targets.Succession{Within: max(0, time.Until(ns.successorScrape(gone.Target)))}
		}
	}
	return all
}

// successorScrape returns when the new pods of a removed target's workload have all been scraped since they appeared or became
// ready. The result is zero if there are none.
func (ns *namespace) successorScrape(removed *targets.Target) (last time.Time) {
	workload := targets.WorkloadOf(removed.Pod.Name)
	if workload == "" {
		return last
	}
	for _, p := range ns.pods {
		isNew := time.Since(p.started.time()) < removed.Interval+targets.DeliveredWithin+overlap
		if !isNew || targets.WorkloadOf(p.Name) != workload {
			continue
		}
		for _, r := range p.results() {
			t := r.Target
			// A successor with the same instance continues the series, and a later stale marker would end them again.
			succeeds := t != nil && t.Pool == removed.Pool && targets.InstanceOf(t.Labels) != targets.InstanceOf(removed.Labels)
			if !succeeds {
				continue
			}
			scraped := targets.NextScrape(t.ID(), t.Interval, p.started.time().Add(targets.DeliveredWithin)).Add(overlap)
			if scraped.After(last) {
				last = scraped
			}
		}
	}
	return last
}

// forgetDeparted drops the old records of this file, at most once a minute. The caller holds d.mu.
func (d *Discovery) forgetDeparted() {
	if time.Since(d.forgotten) < time.Minute {
		return
	}
	d.forgotten = time.Now()
	maps.DeleteFunc(d.deleted, func(_ podKey, s Sighting) bool { return time.Since(s.deleted) > sightingsLast })
	maps.DeleteFunc(d.glimpses, func(_ string, at time.Time) bool { return time.Since(at) > sightingsLast })
	for node, all := range d.departures {
		d.departures[node] = slices.DeleteFunc(all, func(gone departure) bool { return time.Since(gone.at) > departuresLast })
	}
	maps.DeleteFunc(d.departures, func(_ string, all []departure) bool { return len(all) == 0 })
}

// Glimpsed reports whether a pod of a node has come and gone at once since some time. Only the node's agent can then report
// whether another aggregator has had it scraped.
func (d *Discovery) Glimpsed(node string, since time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	at, ok := d.glimpses[node]
	return ok && !at.Before(since)
}
