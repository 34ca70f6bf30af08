package discovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// patience is how long the lists wait for a watch that fails or has not listed, while the watches of Pods and Nodes work.
// After an outage of the API server, watches retry at least every 10 s.
const patience = 20 * time.Second

// A Resource is a kind of object that a [Discovery] needs.
type Resource string

// The resources, by their names in the API. The first four are always needed; see [Discovery.Await] for the others.
const (
	Pods            Resource = "pods"
	Services        Resource = "services"
	ServiceMonitors Resource = "servicemonitors"
	PodMonitors     Resource = "podmonitors"

	Probes         Resource = "probes"
	ScrapeConfigs  Resource = "scrapeconfigs"
	EndpointSlices Resource = "endpointslices"
	Ingresses      Resource = "ingresses"
	Nodes          Resource = "nodes"
)

// MonitorKinds returns the resources of monitors, with their kinds.
func MonitorKinds() map[Resource]monitor.Kind {
	return map[Resource]monitor.Kind{
		ServiceMonitors: monitor.ServiceMonitor, PodMonitors: monitor.PodMonitor, Probes: monitor.Probe, ScrapeConfigs: monitor.ScrapeConfig,
	}
}

// The errors of a watch with which the other resources still give targets.
var (
	ErrUndefined  = errors.New("the cluster lacks its definition")
	ErrNotGranted = errors.New("the aggregator may not list it")
)

// watches has the state of each resource that is needed.
type watches []*watch

type watch struct {
	resource Resource
	listed   bool
	err      error
	// awaited is since when the lists have waited for this watch although the essential ones work, or zero.
	awaited time.Time
	// isSkipped is set once the lists no longer wait, until the watch works and its objects have been evaluated. isOmitted is
	// set with it if the resource had never been listed.
	isSkipped, isOmitted bool
}

func newWatches() watches {
	return watches{{resource: Pods}, {resource: Services}, {resource: ServiceMonitors}, {resource: PodMonitors}}
}

// of returns the watch of a resource, which it adds if necessary.
func (all *watches) of(r Resource) *watch {
	for _, w := range *all {
		if w.resource == r {
			return w
		}
	}
	w := &watch{resource: r}
	*all = append(*all, w)
	return w
}

func (all *watches) setListed(r Resource) { all.of(r).listed = true }

// isUnavailable reports whether the resource will not be listed until an administrator acts.
func (w *watch) isUnavailable() bool {
	return errors.Is(w.err, ErrUndefined) || errors.Is(w.err, ErrNotGranted)
}

// isEssential reports whether no list is right without the resource.
func (w *watch) isEssential() bool { return w.resource == Pods || w.resource == Nodes }

// problem returns why the objects of the resource may be incomplete or outdated, or nil.
func (w *watch) problem() error {
	switch {
	case w.err != nil && !w.isUnavailable():
		return fmt.Errorf("the watch of %s fails: %w", w.resource, w.err)
	case !w.listed:
		return fmt.Errorf("the API server has not listed the %s yet", w.resource)
	}
	return nil
}

// areListed reports whether each resource is listed or skipped.
func (all *watches) areListed() bool {
	return !slices.ContainsFunc(*all, func(w *watch) bool { return !w.listed && !w.isSkipped })
}

// areCurrent reports whether the objects of all resources are complete and up to date.
func (all *watches) areCurrent() bool {
	return !slices.ContainsFunc(*all, func(w *watch) bool { return w.isSkipped || w.problem() != nil })
}

// err returns the problem of a watch for which the lists wait, or nil.
func (all *watches) err() error {
	for _, w := range *all {
		if err := w.problem(); err != nil && !w.isSkipped {
			return err
		}
	}
	return nil
}

// unlisted returns [targets.List.Unlisted].
func (all *watches) unlisted() (origins []targets.Origin) {
	for _, w := range *all {
		if w.isOmitted {
			origins = append(origins, originsOf(w.resource)...)
		}
	}
	return origins
}

// originsOf describes the targets that depend on a resource.
func originsOf(r Resource) []targets.Origin {
	ofServiceMonitors := monitor.ServiceMonitor.PoolPrefix()
	switch r {
	case Services:
		return []targets.Origin{{Pools: ofServiceMonitors}, {Pools: monitor.AnnotatedServicesPool}, {Pools: monitor.Builtin.PoolPrefix(), WithoutPod: true}}
	case EndpointSlices:
		return []targets.Origin{
			{Pools: ofServiceMonitors, WithoutPod: true},
			{Pools: monitor.AnnotatedServicesPool, WithoutPod: true},
			{Pools: monitor.Builtin.PoolPrefix(), WithoutPod: true},
		}
	case Ingresses:
		return []targets.Origin{{Pools: monitor.Probe.PoolPrefix()}}
	default:
		return []targets.Origin{{Pools: MonitorKinds()[r].PoolPrefix()}}
	}
}

// skipBrokenWatches lets the lists go on without the watches that have exhausted their [patience]. If an essential watch
// fails too, the API server is probably down. The caller holds d.mu.
func (d *Discovery) skipBrokenWatches() {
	isDown := slices.ContainsFunc(d.watches, func(w *watch) bool { return w.isEssential() && w.problem() != nil })
	for _, w := range d.watches {
		isAwaited := !isDown && !w.isSkipped && w.problem() != nil
		switch {
		case !isAwaited:
			w.awaited = time.Time{}
		case w.awaited.IsZero():
			w.awaited = time.Now()
		case time.Since(w.awaited) >= patience:
			w.awaited = time.Time{}
			w.isSkipped = true
			w.isOmitted = !w.listed
			d.reviseAll()
		}
	}
}

// resumeWatches stops skipping the watches that work again. All objects must have been evaluated. The caller holds d.mu.
func (d *Discovery) resumeWatches() {
	for _, w := range d.watches {
		if w.isSkipped && w.problem() == nil {
			w.isSkipped = false
			w.isOmitted = false
			d.reviseAll()
		}
	}
}

// reviseAll changes the revision of every node, and lets remote targets move. The caller holds d.mu.
func (d *Discovery) reviseAll() {
	d.revise(nil)
	d.everywhere = d.revision
	d.mustAssign = true
	d.work.Notify()
}

// patienceEnds returns a channel that gets a value when a watch may have to be skipped. It is nil if none is awaited.
func (d *Discovery) patienceEnds() <-chan time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.ContainsFunc(d.watches, func(w *watch) bool { return !w.awaited.IsZero() }) {
		return time.After(time.Second)
	}
	return nil
}

// describe adds the watches that do not work to a report.
func (all *watches) describe(r *Report) {
	var undefined, forbidden []string
	for _, w := range *all {
		switch {
		case errors.Is(w.err, ErrUndefined):
			undefined = append(undefined, string(MonitorKinds()[w.resource]))
		case errors.Is(w.err, ErrNotGranted):
			forbidden = append(forbidden, string(w.resource))
		case w.isOmitted && w.problem() != nil:
			r.Problems = append(r.Problems, fmt.Sprintf("the targets that depend on %s are unknown: %v", w.resource, w.problem()))
		case w.err != nil:
			r.Problems = append(r.Problems, fmt.Sprintf("changes of %s are not seen: %v", w.resource, w.err))
		}
	}
	if len(undefined) > 0 {
		const note = `the cluster lacks the CRDs of these kinds: %s. To use them, see "Install the CRDs" in docs/install.md`
		r.Notes = append(r.Notes, fmt.Sprintf(note, strings.Join(undefined, ", ")))
	}
	if len(forbidden) > 0 {
		const note = "aggregators may not list %s, so those give no targets; apply the current chart or manifests"
		r.Notes = append(r.Notes, fmt.Sprintf(note, strings.Join(forbidden, ", ")))
	}
}

// Await lets the first lists wait for further resources. It must precede the lists of those that are always needed.
func (d *Discovery) Await(resources ...Resource) {
	d.change(func() {
		for _, r := range resources {
			d.watches.of(r)
		}
	})
}

// SetWatchError records that the watch of a resource fails, or that it works if err is nil.
func (d *Discovery) SetWatchError(r Resource, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	w := d.watches.of(r)
	if errors.Is(w.err, err) {
		return
	}
	w.err = err
	w.listed = w.listed || w.isUnavailable()
	d.mustAssign = true
	d.work.Notify()
	if err != nil {
		d.revised.Notify()
	}
}

// IsCurrent reports whether the lists can be sent, and no watch is skipped.
func (d *Discovery) IsCurrent() bool {
	if d.Err() != nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.watches.areCurrent()
}

// PodsListed returns the time of the first list of Pods, which is zero until then.
func (d *Discovery) PodsListed() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.podsListed
}

// Err returns the reason why the lists must not be sent to agents, or nil. An incomplete or outdated list would end
// series that another aggregator has begun.
func (d *Discovery) Err() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.watches.err(); err != nil {
		return err
	}
	if !d.settled {
		return errors.New("the monitors have not been evaluated yet")
	}
	if d.tentative {
		return errors.New("too few agents have joined this aggregator to assign targets to them")
	}
	return nil
}
