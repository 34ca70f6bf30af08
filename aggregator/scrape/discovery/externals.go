package discovery

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// maxSlices limits the EndpointSlices that count for a Service of an untrusted namespace. One has up to 1000 pods.
const maxSlices = 16

// SetSlice adds or replaces an EndpointSlice.
func (d *Discovery) SetSlice(s *monitor.Slice) {
	d.change(func() {
		ns := d.namespace(s.Namespace)
		old := ns.slices[s.Name]
		ns.slices[s.Name] = s
		d.sliceChanged(ns, s)
		if old != nil && old.Service != s.Service {
			d.sliceChanged(ns, old)
		}
	})
}

// DeleteSlice removes the EndpointSlice with the name of s.
func (d *Discovery) DeleteSlice(s *monitor.Slice) {
	d.change(func() {
		ns := d.namespace(s.Namespace)
		if old := ns.slices[s.Name]; old != nil {
			delete(ns.slices, s.Name)
			d.sliceChanged(ns, old)
		}
	})
}

// ReplaceSlices replaces all EndpointSlices.
func (d *Discovery) ReplaceSlices(all []*monitor.Slice) {
	d.change(func() {
		for _, ns := range d.namespaces {
			clear(ns.slices)
		}
		for _, s := range all {
			d.namespace(s.Namespace).slices[s.Name] = s
		}
		for _, ns := range slices.Collect(maps.Values(d.namespaces)) {
			for _, s := range ns.services {
				d.setService(s)
			}
		}
		d.watches.setListed(EndpointSlices)
	})
}

func (d *Discovery) sliceChanged(ns *namespace, s *monitor.Slice) {
	if service := ns.services[s.Service]; service != nil {
		d.setService(service)
	}
}

// slicesOf returns the EndpointSlices of a Service, sorted by name. The caller holds d.mu.
func (d *Discovery) slicesOf(ns *namespace, service string) (all []*monitor.Slice) {
	isAPIServer := ns.name == monitor.APIServerNamespace && service == monitor.APIServerName
	for _, s := range ns.slices {
		// The API server maintains only the slice with its own name. A tenant's would receive the token.
		if s.Service == service && (!isAPIServer || s.Name == monitor.APIServerName) {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *monitor.Slice) int { return cmp.Compare(a.Name, b.Name) })
	if !d.cfg.Trusts(ns.name) {
		return all[:min(len(all), maxSlices)]
	}
	return all
}

// SetIngress adds or replaces an Ingress.
func (d *Discovery) SetIngress(i *monitor.Ingress) { d.change(func() { d.setIngress(i) }) }

func (d *Discovery) setIngress(i *monitor.Ingress) {
	ns := d.namespace(i.Namespace)
	if !reflect.DeepEqual(ns.ingresses[i.Name], i) {
		ns.ingresses[i.Name] = i
		ns.externalsChanged = true
	}
}

// DeleteIngress removes the Ingress with the name of i.
func (d *Discovery) DeleteIngress(i *monitor.Ingress) {
	d.change(func() {
		ns := d.namespace(i.Namespace)
		delete(ns.ingresses, i.Name)
		ns.externalsChanged = true
	})
}

// ReplaceIngresses replaces all Ingresses.
func (d *Discovery) ReplaceIngresses(all []*monitor.Ingress) {
	d.change(func() {
		for _, ns := range d.namespaces {
			ns.externalsChanged = ns.externalsChanged || len(ns.ingresses) > 0
			clear(ns.ingresses)
		}
		for _, i := range all {
			d.setIngress(i)
		}
		d.watches.setListed(Ingresses)
	})
}

// setNodeAddresses marks the work for a change of the nodes' addresses. The caller holds d.mu.
func (d *Discovery) setNodeAddresses(addresses map[string]bool) {
	if maps.Equal(addresses, d.nodeAddresses) {
		return
	}
	d.nodeAddresses = addresses
	for _, ns := range d.namespaces {
		ns.externalsChanged = ns.externalsChanged || d.cfg.Trusts(ns.name)
	}
}

// notePod marks the work for a pod that has come, changed or gone.
func (ns *namespace) notePod(p *pod) {
	ns.externalsChanged = ns.externalsChanged || p.isAPIServer()
}

func (ns *namespace) runsAPIServer() bool {
	for _, p := range ns.pods {
		if p.isAPIServer() {
			return true
		}
	}
	return false
}

// evaluateExternals sets the hosts without a pod of a namespace, if they may have changed. It relabels without the lock.
func (d *Discovery) evaluateExternals(ns *namespace) {
	d.mu.Lock()
	if !ns.externalsChanged {
		d.mu.Unlock()
		return
	}
	ns.externalsChanged = false
	bindings, guessBindings := ns.bindings, ns.guessBindings
	monitors, guesses := d.monitorsFor(ns), d.guessesFor(ns)
	ingresses := slices.Collect(maps.Values(ns.ingresses))
	nodeAddresses := d.nodeAddresses
	apiServer := d.apiServerFor(ns)
	if apiServer != nil && ns.runsAPIServer() {
		apiServer = nil
	}
	d.mu.Unlock()

	slices.SortFunc(ingresses, func(a, b *monitor.Ingress) int { return cmp.Compare(a.Name, b.Name) })
	externalsOf := func(monitors []*monitor.Monitor, bindings []monitor.Binding) (all []monitor.External) {
		for _, m := range monitors {
			all = append(all, m.Externals(ns.name, ingresses)...)
		}
		for _, b := range bindings {
			all = append(all, b.Externals(apiServer)...)
		}
		for i := range all {
			all[i].SkipNode(nodeAddresses)
		}
		return all
	}
	all := externalsOf(monitors, bindings)
	if ns.name == monitor.SystemNamespace {
		d.setClaimed(all)
	}
	hosts := groupByName(ns.name, all)
	for _, e := range externalsOf(guesses, guessBindings) {
		hosts[e.Name] = cmp.Or(hosts[e.Name], &host{})
		hosts[e.Name].guessed = append(hosts[e.Name].guessed, e.Result)
	}
	d.setExternals(ns, hosts)
}

func (d *Discovery) setClaimed(all []monitor.External) {
	claimed := map[string]string{}
	for _, e := range slices.Backward(all) {
		if e.Target != nil && e.Pool.Monitor.Kind == monitor.ServiceMonitor {
			claimed[monitor.Location(e.Target)] = e.Pool.Name
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !maps.Equal(claimed, d.claimed) {
		d.claimed = claimed
		d.revise(nil)
		d.everywhere = d.revision
	}
}

// groupByName returns the hosts of some results.
func groupByName(namespace string, all []monitor.External) map[string]*host {
	hosts := map[string]*host{}
	for _, e := range all {
		h := hosts[e.Name]
		if h == nil {
			h = &host{namespace: namespace, name: e.Name, zone: e.Zone, created: e.Created}
			hosts[e.Name] = h
		}
		if !slices.ContainsFunc(h.results, e.Repeats) {
			h.results = append(h.results, e.Result)
		}
	}
	for _, h := range hosts {
		noteSharedLabels(h.results)
	}
	return hosts
}

// noteSharedLabels adds a note to each target of a Probe or a ScrapeConfig that has the labels of another pool's target.
// The endpoints of a ServiceMonitor get none, because they often differ only in their paths.
func noteSharedLabels(results []monitor.Result) {
	const note = "a target has the same labels as one of %s, so they share series such as up; give each its own jobName, or remove one"
	for i, r := range results {
		kind := r.Pool.Monitor.Kind
		hasJobName := kind == monitor.Probe || kind == monitor.ScrapeConfig
		if !hasJobName || r.Target == nil {
			continue
		}
		sharesLabels := func(other monitor.Result) bool {
			return other.Pool != r.Pool && other.Target != nil && other.Target.Labels == r.Target.Labels
		}
		if j := slices.IndexFunc(results, sharesLabels); j >= 0 {
			results[i].Note = cmp.Or(r.Note, fmt.Sprintf(note, results[j].Pool.Name))
		}
	}
}

func (d *Discovery) setExternals(ns *namespace, found map[string]*host) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, next := range found {
		h := cmp.Or(ns.externals[name], &host{namespace: ns.name, name: name})
		ns.externals[name] = h
		d.mustAssign = d.mustAssign || h.zone != next.zone || !h.created.Equal(next.created)
		h.zone = next.zone
		h.created = next.created
		d.setResults(h, next.results)
		d.setGuessed(h, next.guessed)
	}
	for name, h := range ns.externals {
		if found[name] == nil {
			d.setResults(h, nil)
			d.setGuessed(h, nil)
			delete(ns.externals, name)
		}
	}
}
