package discovery

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// A pod is kept whether or not a monitor selects it, because a later one may. A large cluster has 150,000, so it is small.
type pod struct {
	monitor.CompactPod
	// host is nil while the pod has neither results nor guessed ones.
	host *host
	// seen is when the pod was first seen. started is when it appeared or last became ready, and is 0 for the first list.
	seen, started unixNanos
}

// A unixNanos is a time in a third of the memory of a [time.Time].
type unixNanos int64

func nowInNanos() unixNanos { return unixNanos(time.Now().UnixNano()) }

func (t unixNanos) time() time.Time { return time.Unix(0, int64(t)) }

func (p *pod) results() []monitor.Result {
	if p.host == nil {
		return nil
	}
	return p.host.results
}

func (p *pod) isAPIServer() bool {
	outline := p.Outline()
	return outline.IsAPIServer()
}

func (p *pod) isSelectedBy(bindings []monitor.Binding) bool {
	outline := p.Outline()
	return slices.ContainsFunc(bindings, func(b monitor.Binding) bool { return b.Selects(&outline) })
}

// SetPod adds or replaces a pod.
func (d *Discovery) SetPod(p *monitor.Pod) {
	compact := p.Compact()
	d.change(func() { d.setPod(&compact) })
}

// setPod returns the record of the pod. The caller holds d.mu.
func (d *Discovery) setPod(compact *monitor.CompactPod) *pod {
	next := compact.Outline()
	ns := d.namespace(next.Namespace)
	p := ns.pods[next.Name]
	switch {
	case p != nil && p.Equal(compact):
		return p
	case p != nil && p.continuesAs(&next):
		if next.Ready && !p.Outline().Ready {
			p.started = nowInNanos()
		}
		// The recorder shares the memory of the first version's name and UID.
		compact.Name = p.Name
		compact.UID = p.UID
		p.CompactPod = *compact // It keeps its targets until it is evaluated.
	default:
		d.deletePod(ns, next.Name)
		p = &pod{CompactPod: *compact, seen: nowInNanos()}
		if d.watches.of(Pods).listed {
			p.started = p.seen
		}
		ns.pods[p.Name] = p
	}
	ns.notePod(p)
	ns.changedPods[p.Name] = true
	return p
}

// continuesAs reports whether a new version is the same pod at the same address.
func (p *pod) continuesAs(next *monitor.Pod) bool {
	return p.UID == next.UID && p.IP == next.IP && p.Outline().Node == next.Node
}

// DeletePod removes a pod, if it exists.
func (d *Discovery) DeletePod(namespace, name string) {
	d.change(func() { d.deletePod(d.namespace(namespace), name) })
}

func (d *Discovery) deletePod(ns *namespace, name string) {
	if p := ns.pods[name]; p != nil {
		d.noteDeletion(ns, p)
		d.noteDepartures(p, nil)
		d.setPodResults(p, nil, nil)
		ns.notePod(p)
		delete(ns.pods, name)
		delete(ns.changedPods, name)
		delete(d.initial, p)
	}
}

// ReplacePods replaces all pods.
func (d *Discovery) ReplacePods(all []*monitor.Pod) {
	compact := make([]monitor.CompactPod, len(all))
	for i, p := range all {
		compact[i] = p.Compact()
	}
	d.change(func() {
		listed := map[*pod]bool{}
		for i := range compact {
			listed[d.setPod(&compact[i])] = true
		}
		for _, ns := range d.namespaces {
			for name, p := range ns.pods {
				if !listed[p] {
					d.deletePod(ns, name)
				}
			}
		}
		d.watches.setListed(Pods)
		if d.podsListed.IsZero() {
			d.podsListed = time.Now()
		}
	})
}

// setPodResults replaces the results and the guessed results of a pod. The caller holds d.mu.
func (d *Discovery) setPodResults(p *pod, results, guessed []monitor.Result) {
	needsHost := len(results)+len(guessed) > 0
	if p.host == nil {
		if !needsHost {
			return
		}
		outline := p.Outline()
		p.host = &host{namespace: outline.Namespace, name: p.Name, home: outline.Node, created: outline.Created}
	}
	d.setResults(p.host, results)
	d.setGuessed(p.host, guessed)
	if !needsHost {
		p.host = nil
	}
}
