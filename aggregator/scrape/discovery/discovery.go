package discovery

import (
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
)

// A Config holds the settings of a [Discovery].
type Config struct {
	monitor.Config
	// Annotations and ControlPlane turn on the monitors without an object.
	Annotations, ControlPlane bool
	// Reserved has the sorted names of the metrics that no target may supply.
	Reserved []string
}

// A Discovery holds the targets of all nodes. It is safe for concurrent use.
type Discovery struct {
	cfg     Config
	log     *slog.Logger
	builtin []*monitor.Monitor
	// work wakes the evaluation, and newKeys the reading of keys.
	work, newKeys broadcast.Signal
	// revised fires when a revision changes, and when a watch fails.
	revised broadcast.Signal

	mu         sync.Mutex
	namespaces map[string]*namespace
	nodes      map[string]*node
	// counts has the number of targets of each pool that has any.
	counts  map[*monitor.Pool]int
	keys    map[monitor.KeyRef]*key
	watches watches
	// claimed has the first pool of each location that a monitor scrapes without a pod in [monitor.SystemNamespace]. A Service
	// there may list the nodes of the control plane, and so replaces the built-in targets of their pods.
	claimed map[string]string
	// remote has the hosts that need an assignment, by their keys. mustAssign is set after a change of them or of the fleet.
	remote map[string]*host
	fleet  Fleet
	// nodeAddresses is the result of [assignment.Fleet.Addresses]. It is replaced, not modified.
	nodeAddresses map[string]bool
	mustAssign    bool
	// tentative is set if the last assignment may have lacked running agents.
	tentative bool
	// initial has the pods of the first lists that remain to be evaluated. It is nil until these are complete, at listedAt.
	initial  map[*pod]bool
	listedAt time.Time
	// settled is set once they have been evaluated, and their keys have been read.
	settled bool
	// podsListed is the time of the first list of Pods.
	podsListed time.Time
	serial     uint64
	// revision counts the changes of lists. everywhere is that of the last change which may concern any node.
	revision, everywhere uint64

	// doubtful has the hosts that may have guessed targets, and guessRevision is the last change of those targets.
	doubtful      map[*host]bool
	guessRevision uint64

	// deleted has the recently deleted pods. glimpses and departures are by node. All were last pruned at forgotten.
	deleted    map[podKey]Sighting
	glimpses   map[string]time.Time
	departures map[string][]departure
	forgotten  time.Time
}

// A namespace holds the objects of one namespace.
type namespace struct {
	name      string
	pods      map[string]*pod
	services  map[string]*monitor.Service
	objects   map[objectKey]*object
	slices    map[string]*monitor.Slice
	ingresses map[string]*monitor.Ingress
	// externals has the hosts without a pod, by name.
	externals map[string]*host

	// monitors are those of objects, oldest first. bindings are those that may select the namespace's pods.
	monitors []*monitor.Monitor
	bindings []monitor.Binding
	// overfull is set if bindings lacks some, because of [maxBindings].
	overfull bool
	// guesses has the guess of each monitor with a refusal, which may be nil. guessBindings is like bindings for the guesses.
	guesses       map[*monitor.Monitor]*monitor.Monitor
	guessBindings []monitor.Binding
	// lastValid has the last version without a refusal of each object that had one. Only the evaluation uses it.
	lastValid map[objectKey]*monitor.Object

	// These mark the work that remains.
	objectsChanged, bindingsChanged, externalsChanged bool
	changedPods                                       map[string]bool
}

type objectKey struct {
	kind monitor.Kind
	name string
}

type object struct {
	*monitor.Object
	// parsed is nil until the object is parsed, and while it exceeds its namespace's limits. weight is 0 until then. Only
	// the evaluation uses them.
	parsed *monitor.Monitor
	weight int
	// guess is the result of [monitor.Monitor.Guess] if isGuessed is set. Only the evaluation uses them.
	guess     *monitor.Monitor
	isGuessed bool
	// replaced is the current value of [monitor.Object.Replaced]. A change of labels must not parse the object again.
	replaced bool
}

// New returns a discovery without objects. It has no targets until [Discovery.Run].
func New(cfg Config, log *slog.Logger) *Discovery {
	d := &Discovery{
		cfg: cfg, log: log, namespaces: map[string]*namespace{}, nodes: map[string]*node{},
		counts: map[*monitor.Pool]int{}, keys: map[monitor.KeyRef]*key{}, watches: newWatches(), remote: map[string]*host{},
		doubtful: map[*host]bool{}, deleted: map[podKey]Sighting{}, glimpses: map[string]time.Time{}, departures: map[string][]departure{},
	}
	if cfg.ControlPlane {
		d.builtin = monitor.ControlPlane(&d.cfg.Config)
	}
	if cfg.Annotations {
		d.builtin = append(d.builtin, monitor.Annotations(&d.cfg.Config)...)
	}
	return d
}

// namespace returns a namespace, which it creates if necessary. The caller holds d.mu.
func (d *Discovery) namespace(name string) *namespace {
	ns := d.namespaces[name]
	if ns == nil {
		ns = &namespace{
			name: name, pods: map[string]*pod{}, services: map[string]*monitor.Service{}, objects: map[objectKey]*object{},
			slices: map[string]*monitor.Slice{}, ingresses: map[string]*monitor.Ingress{}, externals: map[string]*host{},
			bindingsChanged: true, changedPods: map[string]bool{},
		}
		d.namespaces[name] = ns
	}
	return ns
}

// change calls f with the lock held, and wakes the evaluation.
func (d *Discovery) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	d.work.Notify()
}

// Observe records the resource version of an object or a list.
func (d *Discovery) Observe(serial uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.serial = max(d.serial, serial)
}

// SetService adds or replaces a Service.
func (d *Discovery) SetService(s *monitor.Service) { d.change(func() { d.setService(s) }) }

func (d *Discovery) setService(s *monitor.Service) {
	ns := d.namespace(s.Namespace)
	if len(s.Selector) == 0 {
		s = s.WithSlices(d.slicesOf(ns, s.Name))
	}
	if !reflect.DeepEqual(ns.services[s.Name], s) {
		ns.services[s.Name] = s
		d.serviceChanged(s)
	}
}

// DeleteService removes the Service with the name of s.
func (d *Discovery) DeleteService(s *monitor.Service) { d.change(func() { d.deleteService(s) }) }

func (d *Discovery) deleteService(s *monitor.Service) {
	delete(d.namespace(s.Namespace).services, s.Name)
	d.serviceChanged(s)
}

func (d *Discovery) serviceChanged(s *monitor.Service) {
	d.namespace(s.Namespace).bindingsChanged = true
	if s.IsAPIServer() {
		d.namespace(monitor.SystemNamespace).bindingsChanged = true
	}
}

// ReplaceServices replaces all Services.
func (d *Discovery) ReplaceServices(all []*monitor.Service) {
	d.change(func() {
		listed := map[*monitor.Service]bool{}
		for _, s := range all {
			d.setService(s)
			listed[d.namespaces[s.Namespace].services[s.Name]] = true
		}
		for _, ns := range slices.Collect(maps.Values(d.namespaces)) {
			for _, s := range ns.services {
				if !listed[s] {
					d.deleteService(s)
				}
			}
		}
		d.watches.setListed(Services)
	})
}

// SetMonitor adds or replaces a monitor of any kind.
func (d *Discovery) SetMonitor(o *monitor.Object) { d.change(func() { d.setMonitor(o) }) }

func (d *Discovery) setMonitor(o *monitor.Object) {
	ns := d.namespace(o.Namespace)
	key := objectKey{o.Kind, o.Name}
	old := ns.objects[key]
	isSameObject := old != nil && old.Created.Equal(o.Created)
	if isSameObject && old.Spec == o.Spec {
		if old.replaced != o.Replaced {
			d.reviseGuesses()
		}
		old.replaced = o.Replaced
		return
	}
	delete(ns.objects, key)
	if !d.cfg.Trusts(o.Namespace) && ns.specBytes()+len(o.Spec) > maxSpecBytes {
		o = &monitor.Object{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, Created: o.Created, Replaced: o.Replaced}
	}
	ns.objects[key], ns.objectsChanged = &object{Object: o, replaced: o.Replaced}, true
}

func (ns *namespace) specBytes() (n int) {
	for _, o := range ns.objects {
		n += len(o.Spec)
	}
	return n
}

// DeleteMonitor removes the monitor with the kind and the name of o.
func (d *Discovery) DeleteMonitor(o *monitor.Object) {
	d.change(func() {
		ns := d.namespace(o.Namespace)
		delete(ns.objects, objectKey{o.Kind, o.Name})
		ns.objectsChanged = true
	})
}

// ReplaceMonitors replaces all monitors of one of [MonitorKinds].
func (d *Discovery) ReplaceMonitors(r Resource, all []*monitor.Object) {
	kind := MonitorKinds()[r]
	d.change(func() {
		listed := map[*object]bool{}
		for _, o := range all {
			d.setMonitor(o)
			listed[d.namespaces[o.Namespace].objects[objectKey{kind, o.Name}]] = true
		}
		for _, ns := range d.namespaces {
			for key, o := range ns.objects {
				if key.kind == kind && !listed[o] {
					delete(ns.objects, key)
					ns.objectsChanged = true
				}
			}
		}
		d.watches.setListed(r)
	})
}
