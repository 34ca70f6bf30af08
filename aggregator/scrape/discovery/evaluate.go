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
		case <-d.patienceEnds():
		}
	}
}

// round gives each namespace with changes a turn. It reports whether work remains.
func (d *Discovery) round() (more bool) {
	d.mu.Lock()
	d.skipBrokenWatches()
	listed := d.watches.areListed()
	d.mu.Unlock()
	// Monitors come first, because the bindings of any namespace may need them.
	for _, ns := range d.changed(func(ns *namespace) bool { return ns.objectsChanged }) {
		d.guard(ns.name, func() { d.parseMonitors(ns) })
	}
	changed := d.changed((*namespace).hasWork)
	for _, ns := range changed {
		d.guard(ns.name, func() { d.bind(ns) })
		d.guard(ns.name, func() { d.evaluateExternals(ns) })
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
	d.assign()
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
	maps.DeleteFunc(d.namespaces, func(_ string, ns *namespace) bool { return ns.isEmpty() })
	for _, ns := range d.namespaces {
		more = more || ns.hasWork() || ns.objectsChanged
	}
	if !more && !d.awaitsKeys() {
		d.resumeWatches()
	}
	d.forgetDeparted()
	if !d.settled && d.initial != nil && len(d.initial) == 0 {
		d.initial = map[*pod]bool{} // An emptied map keeps its memory.
		d.settled = !d.awaitsKeys() || time.Since(d.listedAt) >= awaitKeys
	}
	return more
}

// isEmpty reports whether a namespace may be forgotten. That of the control plane has targets without any object of its own.
func (ns *namespace) isEmpty() bool {
	objects := len(ns.pods) + len(ns.services) + len(ns.objects) + len(ns.slices) + len(ns.ingresses)
	return objects+len(ns.monitors)+len(ns.externals) == 0 && ns.name != monitor.SystemNamespace
}

func (ns *namespace) hasWork() bool {
	return ns.bindingsChanged || ns.externalsChanged || len(ns.changedPods) > 0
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
	guesses := d.guessesOf(ns, objects, monitors)

	d.mu.Lock()
	defer d.mu.Unlock()
	if len(guesses)+len(ns.guesses) > 0 {
		d.reviseGuesses()
	}
	ns.guesses = guesses
	ns.monitors, ns.bindingsChanged = monitors, true
	for _, other := range d.namespaces {
		other.bindingsChanged = other.bindingsChanged || trusted
	}
}

// monitorsFor returns the monitors that may select in a namespace, in the order of their precedence. The caller holds d.mu.
func (d *Discovery) monitorsFor(ns *namespace) (all []*monitor.Monitor) {
	for _, owner := range d.ownersFor(ns) {
		all = append(all, owner.monitors...)
	}
	return append(all, d.builtin...)
}

// ownersFor returns the namespaces whose monitors may select in a namespace. The caller holds d.mu.
func (d *Discovery) ownersFor(ns *namespace) (all []*namespace) {
	owners := slices.Concat(d.cfg.Trusted, []string{monitor.SystemNamespace})
	slices.Sort(owners)
	owners = slices.Compact(owners)
	if !d.cfg.Trusts(ns.name) {
		owners = append(owners, ns.name)
	}
	for _, name := range owners {
		if owner := d.namespaces[name]; owner != nil {
			all = append(all, owner)
		}
	}
	return all
}

// servicesOf returns the Services that may select the pods of a namespace, sorted by name. The caller holds d.mu.
func (d *Discovery) servicesOf(ns *namespace) []*monitor.Service {
	all := slices.SortedFunc(maps.Values(ns.services), func(a, b *monitor.Service) int { return cmp.Compare(a.Name, b.Name) })
	if s := d.apiServerFor(ns); s != nil {
		all = append(all, s)
	}
	return all
}

// apiServerFor returns the Service of the API server if its targets belong to a namespace, or else nil. The caller holds d.mu.
func (d *Discovery) apiServerFor(ns *namespace) *monitor.Service {
	owner := d.namespaces[monitor.APIServerNamespace]
	if ns.name != monitor.SystemNamespace || owner == nil {
		return nil
	}
	return owner.services[monitor.APIServerName]
}

// bind sets the bindings of a namespace if they may have changed, and marks the pods that this concerns.
func (d *Discovery) bind(ns *namespace) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !ns.bindingsChanged {
		return
	}
	ns.bindingsChanged = false
	ns.externalsChanged = true
	before := slices.Concat(ns.bindings, ns.guessBindings)
	services := d.servicesOf(ns)
	ns.bindings, ns.overfull = d.bindingsOf(ns, d.monitorsFor(ns), services)
	ns.guessBindings, _ = d.bindingsOf(ns, d.guessesFor(ns), services)
	differences := map[monitor.Binding]int{}
	for _, b := range before {
		differences[b]--
	}
	for _, b := range slices.Concat(ns.bindings, ns.guessBindings) {
		differences[b]++
	}
	var changed []monitor.Binding
	for b, difference := range differences {
		if difference != 0 {
			changed = append(changed, b)
		}
	}
	if len(changed) == 0 {
		return
	}
	for name, p := range ns.pods {
		if !ns.changedPods[name] && p.isSelectedBy(changed) {
			ns.changedPods[name] = true
		}
	}
}

func (d *Discovery) bindingsOf(ns *namespace, monitors []*monitor.Monitor, services []*monitor.Service) (all []monitor.Binding, overfull bool) {
	for _, m := range monitors {
		var selected []*monitor.Service
		if m.OfServices() {
			selected = slices.DeleteFunc(slices.Clone(services), func(s *monitor.Service) bool { return !m.SelectsService(s) })
		} else if m.OfPods() && m.Covers(ns.name) {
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
		ns.changedPods = map[string]bool{} // An emptied map keeps its memory.
		d.mu.Unlock()
		return false
	}
	compact := p.CompactPod
	object := compact.Outline()
	object.Zone = d.fleet.Node(object.Node).Zone
	bindings, guessBindings := ns.bindings, ns.guessBindings
	d.mu.Unlock()

	object.Containers = compact.Containers()
	var results, guessed []monitor.Result
	d.guard(ns.name, func() {
		results = monitor.TargetsOf(&object, bindings)
		guessed = monitor.TargetsOf(&object, guessBindings)
	})

	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.initial, p)
	if ns.pods[object.Name] == p {
		if p.Outline().Leaving {
			d.noteDepartures(p, results)
		}
		d.setPodResults(p, results, guessed)
		if object.Zone != d.fleet.Node(object.Node).Zone {
			ns.changedPods[p.Name] = true
		}
	}
	return true
}
