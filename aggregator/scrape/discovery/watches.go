package discovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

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

func (all *watches) areListed() bool {
	return !slices.ContainsFunc(*all, func(w *watch) bool { return !w.listed })
}

// err returns why the objects may be incomplete or outdated, or nil.
func (all *watches) err() error {
	for _, w := range *all {
		switch {
		case w.err != nil && !w.isUnavailable():
			return fmt.Errorf("the watch of %s fails: %w", w.resource, w.err)
		case !w.listed:
			return fmt.Errorf("the API server has not listed the %s yet", w.resource)
		}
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
