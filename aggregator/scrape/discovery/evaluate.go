package discovery

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// The limits of an untrusted namespace: its monitors, their [monitor.Monitor.Weight], and the pairs of an endpoint and a Service.
	maxMonitors, maxWeight, maxBindings = 100, 4 << 20, 2000
	// maxSpecBytes limits the specifications that are kept of an untrusted namespace, including the refused ones.
	maxSpecBytes = 2 * maxWeight
	// awaitKeys is how long the first lists wait for the keys that they refer to.
	awaitKeys = time.Minute
	// turn is how long the pods of one namespace are evaluated before those of the next.
	turn = 20 * time.Millisecond
	// collectFor is how long changes are collected after a round. Each round passes over all namespaces.
	collectFor = 200 * time.Millisecond
)

var errTooManyMonitors = fmt.Errorf("an untrusted namespace may have %d monitors, which may take %d MiB with their compiled patterns", maxMonitors, maxWeight>>20)

// Run evaluates changes, and reads the keys that monitors refer to, until ctx ends.
func (d *Discovery) Run(ctx context.Context, keys KeyReader) {
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { d.readKeys(ctx, keys) })
	for ctx.Err() == nil {
		changed := d.work.Changed()
		if d.round() {
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
			sleep.For(ctx, collectFor)
		}
	}
}

// round gives each namespace with changes a turn. It reports whether work remains.
func (d *Discovery) round() (more bool) {
	d.mu.Lock()
	listed := d.isListed()
	d.mu.Unlock()
	// Monitors come first, because the bindings of any namespace may need them.
	for _, ns := range d.changed(func(ns *namespace) bool { return ns.objectsChanged }) {
		d.guard(ns.name, func() { d.parseMonitors(ns) })
	}
	changed := d.changed((*namespace).hasWork)
	for _, ns := range changed {
		d.guard(ns.name, func() { d.bind(ns) })
	}
	if listed {
		d.markInitial()
	}
	for _, ns := range changed {
		began := time.Now()
		for time.Since(began) < turn && d.evaluatePod(ns) {
			continue
		}
	}
	return d.endRound()
}

// markInitial records the pods that the first lists need, once.
func (d *Discovery) markInitial() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.initial != nil {
		return
	}
	d.initial, d.listedAt = map[*pod]bool{}, time.Now()
	for _, ns := range d.namespaces {
		for name := range ns.changedPods {
			d.initial[ns.pods[name]] = true
		}
	}
}

// endRound forgets empty namespaces, and reports whether work remains.
func (d *Discovery) endRound() (more bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.namespaces, func(_ string, ns *namespace) bool {
		return len(ns.pods)+len(ns.services)+len(ns.objects)+len(ns.monitors) == 0
	})
	for _, ns := range d.namespaces {
		more = more || ns.hasWork() || ns.objectsChanged
	}
	if !d.settled && d.initial != nil && len(d.initial) == 0 {
		d.settled = !d.awaitsKeys() || time.Since(d.listedAt) >= awaitKeys
	}
	return more
}

func (ns *namespace) hasWork() bool { return ns.bindingsChanged || len(ns.changedPods) > 0 }

// isListed reports whether all resources have been listed. The caller holds d.mu.
func (d *Discovery) isListed() bool {
	return !slices.ContainsFunc(resources(), func(r Resource) bool { return !d.watches[r].listed })
}

func (d *Discovery) changed(is func(*namespace) bool) (all []*namespace) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, ns := range d.namespaces {
		if is(ns) {
			all = append(all, ns)
		}
	}
	return all
}

// guard calls f. A panic fails only that step of the namespace.
func (d *Discovery) guard(namespace string, f func()) {
	_ = obs.Guard(d.log, func() error { // Guard logs the panic.
		f()
		return nil
	}, slog.String("namespace", namespace))
}

// parseMonitors sets the monitors of a namespace. Beyond its limits, the newest are refused. It compiles their patterns
// without the lock, which the watch of Pods needs.
func (d *Discovery) parseMonitors(ns *namespace) {
	d.mu.Lock()
	ns.objectsChanged = false
	objects := slices.Collect(maps.Values(ns.objects))
	d.mu.Unlock()

	slices.SortFunc(objects, func(a, b *object) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	trusted := d.cfg.Trusts(ns.name)
	var monitors []*monitor.Monitor
	weight, full := 0, false
	for i, o := range objects {
		fits := func() bool { return trusted || !full && i < maxMonitors && weight+o.weight <= maxWeight }
		if o.parsed == nil && fits() {
			o.parsed = monitor.New(&d.cfg.Config, o.Object)
			o.weight = o.parsed.Weight
		}
		if !fits() {
			o.parsed, full = nil, true // Parsing the rest would take time, too.
			monitors = append(monitors, monitor.Refused(o.Object, errTooManyMonitors))
			continue
		}
		weight += o.weight
		monitors = append(monitors, o.parsed)
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	ns.monitors, ns.bindingsChanged = monitors, true
	for _, other := range d.namespaces {
		other.bindingsChanged = other.bindingsChanged || trusted
	}
}

// monitorsFor returns the monitors that may select in a namespace, in the order of their precedence. The caller holds d.mu.
func (d *Discovery) monitorsFor(ns *namespace) (all []*monitor.Monitor) {
	owners := slices.Concat(d.cfg.Trusted, []string{monitor.SystemNamespace})
	slices.Sort(owners)
	owners = slices.Compact(owners)
	if !d.cfg.Trusts(ns.name) {
		owners = append(owners, ns.name)
	}
	for _, name := range owners {
		if owner := d.namespaces[name]; owner != nil {
			all = append(all, owner.monitors...)
		}
	}
	return append(all, d.builtin...)
}

// servicesOf returns the Services that may select the pods of a namespace, sorted by name. The caller holds d.mu.
func (d *Discovery) servicesOf(ns *namespace) []*monitor.Service {
	all := slices.SortedFunc(maps.Values(ns.services), func(a, b *monitor.Service) int { return cmp.Compare(a.Name, b.Name) })
	if defaults := d.namespaces["default"]; ns.name == monitor.SystemNamespace && defaults != nil && defaults.services["kubernetes"] != nil {
		all = append(all, defaults.services["kubernetes"])
	}
	return all
}

// bind sets the bindings of a namespace if they may have changed, and marks the pods that this concerns.
func (d *Discovery) bind(ns *namespace) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !ns.bindingsChanged {
		return
	}
	ns.bindingsChanged = false
	before := ns.bindings
	ns.bindings, ns.overfull = d.bindingsOf(ns)
	differences := map[monitor.Binding]int{}
	for _, b := range before {
		differences[b]--
	}
	for _, b := range ns.bindings {
		differences[b]++
	}
	for b, difference := range differences {
		if difference == 0 {
			continue
		}
		for name, p := range ns.pods {
			if !ns.changedPods[name] && b.Selects(p.Pod) {
				ns.changedPods[name] = true
			}
		}
	}
}

func (d *Discovery) bindingsOf(ns *namespace) (all []monitor.Binding, overfull bool) {
	services := d.servicesOf(ns)
	for _, m := range d.monitorsFor(ns) {
		var selected []*monitor.Service
		if m.OfServices() {
			selected = slices.DeleteFunc(slices.Clone(services), func(s *monitor.Service) bool { return !m.SelectsService(s) })
		} else if m.Covers(ns.name) {
			selected = []*monitor.Service{nil}
		}
		for _, p := range m.Pools {
			for i := 0; p.Err == nil && i < len(selected); i++ {
				if len(all) == maxBindings && !d.cfg.Trusts(ns.name) {
					return all, true
				}
				all = append(all, monitor.Binding{Pool: p, Service: selected[i]})
			}
		}
	}
	return all, false
}

// evaluatePod evaluates one changed pod of a namespace. It returns false if there is none.
func (d *Discovery) evaluatePod(ns *namespace) bool {
	d.mu.Lock()
	var p *pod
	for name := range ns.changedPods {
		p = ns.pods[name]
		delete(ns.changedPods, name)
		break
	}
	if p == nil {
		d.mu.Unlock()
		return false
	}
	object, bindings := p.Pod, ns.bindings
	d.mu.Unlock()

	var results []monitor.Result
	d.guard(ns.name, func() { results = monitor.TargetsOf(object, bindings) })

	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.initial, p)
	if ns.pods[object.Name] == p {
		d.setResults(p, results)
	}
	return true
}

// setResults replaces the results of a pod. The caller holds d.mu.
func (d *Discovery) setResults(p *pod, results []monitor.Result) {
	before := p.results
	p.results = results
	if slices.EqualFunc(before, results, sameTarget) {
		return
	}
	d.revision++
	d.revised.Notify()
	d.count(results, 1) // first, so that the keys of a pool stay
	d.count(before, -1)
	n := d.nodes[p.Node]
	if n == nil {
		n = &node{pods: map[*pod]bool{}}
		d.nodes[p.Node] = n
	}
	n.revision, n.pods[p] = d.revision, true
	if len(results) == 0 {
		delete(n.pods, p)
	}
	if len(n.pods) == 0 {
		delete(d.nodes, p.Node)
	}
}

func sameTarget(a, b monitor.Result) bool {
	return a.Pool == b.Pool && (a.Target == b.Target || a.Target != nil && b.Target != nil && *a.Target == *b.Target)
}

// count adds to the numbers of the targets of pools. The caller holds d.mu.
func (d *Discovery) count(results []monitor.Result, by int) {
	for _, r := range results {
		if r.Target == nil {
			continue
		}
		exceeded := d.exceedsTargetLimit(r.Pool)
		d.counts[r.Pool] += by
		if exceeded != d.exceedsTargetLimit(r.Pool) {
			d.everywhere = d.revision
		}
		switch n := d.counts[r.Pool]; {
		case n == 0:
			delete(d.counts, r.Pool)
		case n == 1 && by > 0:
			d.wantKeys(r.Pool)
		}
	}
}

func (d *Discovery) exceedsTargetLimit(p *monitor.Pool) bool {
	return p.Monitor.TargetLimit > 0 && d.counts[p] > p.Monitor.TargetLimit
}
