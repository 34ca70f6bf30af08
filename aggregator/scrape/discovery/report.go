package discovery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxReasons limits the distinct reasons that are listed for one pool.
const maxReasons = 5

// A Report describes the monitors and the targets that a caller may see.
type Report struct {
	// Pools is sorted by name.
	Pools []*Pool
	// Targets has those that each node scrapes.
	Targets map[string][]Target
	// Problems describe the watches that fail, and the namespaces that exceed a limit.
	Problems []string
	// Notes describe the kinds of objects that are not available.
	Notes []string
}

// A Target is a target in a [Report].
type Target struct {
	*targets.Target
	// PodNode is the node of its pod, if it has one.
	PodNode string
}

// A Pool describes an endpoint of a monitor, or a monitor that is refused as a whole.
type Pool struct {
	Name string `json:"scrapePool"`
	// Kind, Namespace and Monitor identify the monitor. Only one with an object has a namespace.
	Kind      monitor.Kind `json:"kind"`
	Namespace string       `json:"namespace,omitempty"`
	Monitor   string       `json:"name"`
	Targets   int          `json:"targets"`
	// Refused is set if the specification is not supported or not allowed.
	Refused bool `json:"refused,omitempty"`
	// Lacking is set if the pool lacks targets that it is probably meant to have.
	Lacking bool `json:"lacking,omitempty"`
	// Reasons explain why the pool has no targets, or why some of the pods that it selects have none.
	Reasons []string `json:"reasons,omitempty"`
	// Notes describe how Rollcall departs from the specification.
	Notes []string `json:"notes,omitempty"`

	of *monitor.Monitor
	// without has the hosts without a target, by the reason.
	without map[string]*hostCount
	// excludes is set if its ports or rules exclude a pod. That is a mistake only if they exclude all.
	excludes bool
}

type hostCount struct {
	first string
	n     int
}

// Report describes the targets of the pods in the visible namespaces, and the monitors of those namespaces. It also
// describes any other monitor that selects such a pod. visible must accept "" only if it accepts all served namespaces.
func (d *Discovery) Report(visible func(namespace string) bool) Report {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := reporter{Discovery: d, visible: visible, pools: map[string]*Pool{}}
	r.report.Targets = map[string][]Target{}
	for _, m := range d.builtin {
		if m.IsSlow() { // Few clusters use them, so they appear only with results.
			continue
		}
		if m.Kind == monitor.Annotation || visible(monitor.SystemNamespace) {
			r.addMonitor(m)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.namespaces)) {
		if visible(name) {
			r.addNamespace(d.namespaces[name])
		}
	}
	for node, n := range d.nodes {
		if n.has(visible) {
			d.assemble(node, r.addResult)
		}
	}
	d.watches.describe(&r.report)
	for _, name := range slices.Sorted(maps.Keys(r.pools)) {
		r.explain(r.pools[name])
		r.report.Pools = append(r.report.Pools, r.pools[name])
	}
	return r.report
}

func (n *node) has(visible func(namespace string) bool) bool {
	for h := range n.hosts {
		if visible(h.namespace) {
			return true
		}
	}
	return false
}

// A reporter builds a report while it holds the lock.
type reporter struct {
	*Discovery
	visible func(string) bool
	report  Report
	pools   map[string]*Pool
}

func (r *reporter) addNamespace(ns *namespace) {
	for _, m := range ns.monitors {
		r.addMonitor(m)
	}
	if ns.overfull {
		const problem = "the monitors of the namespace %s select more than %d pairs of an endpoint and a Service, and the last are not scraped"
		r.report.Problems = append(r.report.Problems, fmt.Sprintf(problem, ns.name, maxBindings))
	}
}

func (r *reporter) addMonitor(m *monitor.Monitor) {
	if m.Err != nil {
		name := m.PoolPrefix()
		r.pools[name] = &Pool{Name: name, Kind: m.Kind, Namespace: m.Namespace, Monitor: m.Name, Refused: true, Reasons: []string{m.Err.Error()}}
	}
	for _, p := range m.Pools {
		r.pool(p)
	}
}

// pool returns the description of a pool, which it adds if necessary.
func (r *reporter) pool(of *monitor.Pool) *Pool {
	if p := r.pools[of.Name]; p != nil {
		return p
	}
	m := of.Monitor
	p := &Pool{Name: of.Name, Kind: m.Kind, Namespace: m.Namespace, Monitor: m.Name, Notes: slices.Concat(m.Notes, of.Notes), of: m, without: map[string]*hostCount{}}
	if of.Err != nil {
		p.Refused, p.Reasons = true, []string{of.Err.Error()}
	}
	r.pools[of.Name] = p
	return p
}

func (r *reporter) addResult(of *host, result monitor.Result) {
	if !r.visible(of.namespace) {
		return
	}
	p := r.pool(result.Pool)
	p.addNote(result.Note)
	if t := result.Target; result.Err == nil {
		p.Targets++
		r.report.Targets[of.on.name] = append(r.report.Targets[of.on.name], Target{t, of.home})
		p.addNote(result.Pool.NoteOn(t))
		return
	}
	switch {
	case p.Kind == monitor.Builtin, errors.Is(result.Err, monitor.ErrSkipped): // kubeadm's defaults exclude some components.
	case result.Excluded():
		p.excludes = true
	default:
		p.Lacking = true
	}
	name := of.String()
	why := result.Err.Error()
	count := cmp.Or(p.without[why], &hostCount{first: name})
	p.without[why] = &hostCount{min(count.first, name), count.n + 1}
}

func (p *Pool) addNote(note string) {
	if note != "" && !slices.Contains(p.Notes, note) {
		p.Notes = append(p.Notes, note)
	}
}

// explain sets the reasons of a pool.
func (r *reporter) explain(p *Pool) {
	if p.Refused {
		return
	}
	reasons := slices.SortedFunc(maps.Keys(p.without), func(a, b string) int {
		return cmp.Or(p.without[b].n-p.without[a].n, cmp.Compare(a, b))
	})
	for _, why := range reasons[:min(len(reasons), maxReasons)] {
		count := p.without[why]
		hosts := count.first
		if count.n > 1 {
			hosts += " and " + obs.Count(count.n-1, "other")
		}
		p.Reasons = append(p.Reasons, hosts+": "+why)
	}
	if len(reasons) > maxReasons {
		p.Reasons = append(p.Reasons, "some have other reasons")
	}
	switch {
	case p.Targets+len(reasons) > 0:
		p.Lacking = p.Lacking || p.excludes && p.Targets == 0 && p.of.CoversOnly(r.visible)
	case p.Kind != monitor.Annotation && !p.of.CoversOnly(r.visible):
		p.Notes = append(p.Notes, "it also selects in namespaces that are not shown")
	default:
		why := p.of.WhyNoPods(r.firstService(p.of))
		p.Reasons = []string{why.Error()}
		hasObject := p.Namespace != ""
		p.Lacking = hasObject && !errors.Is(why, monitor.ErrSkipped)
	}
}

// firstService returns the first visible Service that a monitor selects, or nil.
func (r *reporter) firstService(m *monitor.Monitor) (first *monitor.Service) {
	for _, ns := range r.namespaces {
		if !m.OfServices() || !m.Covers(ns.name) || !r.visible(ns.name) {
			continue
		}
		for _, s := range ns.services {
			if m.SelectsService(s) && (first == nil || cmp.Or(cmp.Compare(s.Namespace, first.Namespace), cmp.Compare(s.Name, first.Name)) < 0) {
				first = s
			}
		}
	}
	return first
}
