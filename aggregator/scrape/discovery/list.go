package discovery

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxListWeight limits the targets of a node with their pools, and maxConfinedWeight the confined ones of each
	// namespace on it, in bytes. They bound an update, in which escapes may triple a text, and an agent's memory.
	maxListWeight, maxConfinedWeight = targets.MaxBody / 3, 1 << 20
	// targetOverhead is the size of a target in JSON without its URL and its labels, in bytes.
	targetOverhead = 512
)

var (
	errTargetLimit   = errors.New("the endpoint has more targets than the targetLimit")
	errUnassigned    = errors.New("no agent can scrape it; check that agents run with --scrape, and update them")
	errNodeFull      = fmt.Errorf("the scraping node has more than %d targets, or their settings exceed %d MiB", targets.MaxTargets, maxListWeight>>20)
	errNamespaceFull = fmt.Errorf("the namespace has more than %d targets on the scraping node, or their settings exceed %d MiB", targets.MaxConfinedTargets, maxConfinedWeight>>20)
)

// A Revision changes whenever the list of a node or its credentials may have changed.
type Revision struct{ node, everywhere, guesses uint64 }

// Revision returns that of a node.
func (d *Discovery) Revision(node string) Revision {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := Revision{everywhere: d.everywhere}
	if n := d.nodes[node]; n != nil {
		r.node = n.revision
	}
	if node == NoNode {
		r.guesses = d.guessRevision
	}
	return r
}

// Revised returns a channel that is closed when a [Revision] changes, or when a watch fails.
func (d *Discovery) Revised() <-chan struct{} { return d.revised.Changed() }

// Update returns the update of a node, without its hash and its token. Every aggregator has the same list for the same
// objects. The caller must not modify the targets.
func (d *Discovery) Update(node string) targets.Update {
	d.mu.Lock()
	defer d.mu.Unlock()
	var lastAssigned time.Time
	u := d.assemble(node, func(h *host, _ monitor.Result) {
		if h.isAssigned() && h.placed.After(lastAssigned) {
			lastAssigned = h.placed
		}
	})
	u.Assigns = true
	if !lastAssigned.IsZero() {
		u.AssignedFor = time.Since(lastAssigned)
	}
	if d.watches.areCurrent() { // Otherwise, the list of any other aggregator takes precedence.
		u.Serial = d.serial
	}
	u.List.Unlisted = d.watches.unlisted()
	u.WatchedFor = time.Since(d.podsListed)
	u.Replaced = d.replaced(node)
	if len(u.List.Targets) > 0 {
		u.List.Reserved = d.cfg.Reserved
	}
	return u
}

// assemble returns the list and the credentials of a node. It calls each with every result of the node's hosts. A target
// that is not in the list has the reason as its error. The caller holds d.mu.
func (d *Discovery) assemble(name string, each func(*host, monitor.Result)) targets.Update {
	a := assembly{Discovery: d, confined: map[string]*load{}}
	a.update = targets.Update{List: &targets.List{Pools: map[string]*targets.Pool{}}, Credentials: map[string]targets.Credentials{}}
	for _, h := range d.hostsOf(name) {
		scrapedBy := map[string]string{} // the first pool of each location
		for _, r := range h.results {    // Those that yield come last.
			if r.Target != nil {
				r.Target, r.Err = h.asPlaced(r.Target)
			}
			if r.Err == nil {
				r.Err = a.addOnce(r.Pool, r.Target, scrapedBy)
			}
			each(h, r)
		}
	}
	return a.update
}

// asPlaced returns one of the host's targets for the list that it is in, and why it cannot be scraped from there.
func (h *host) asPlaced(t *targets.Target) (*targets.Target, error) {
	switch {
	case h.on.name == NoNode:
		return t, errUnassigned
	case h.isAssigned() && !t.Remote:
		remote := *t
		remote.Remote = true
		return &remote, remote.Validate()
	}
	return t, nil
}

// hostsOf returns the hosts in the list of a node: its own before the assigned ones, then those of trusted namespaces first,
// and otherwise by name.
func (d *Discovery) hostsOf(name string) []*host {
	n := d.nodes[name]
	if n == nil {
		return nil
	}
	rank := func(h *host) (r int) {
		if h.isAssigned() {
			r += 2
		}
		if !d.cfg.Trusts(h.namespace) {
			r++
		}
		return r
	}
	return slices.SortedFunc(maps.Keys(n.hosts), func(a, b *host) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.namespace, b.namespace), cmp.Compare(a.name, b.name), cmp.Compare(a.home, b.home))
	})
}

// An assembly builds the update of one node within the limits.
type assembly struct {
	*Discovery
	update   targets.Update
	total    load
	confined map[string]*load // by namespace
}

type load struct{ targets, weight int }

// addOnce is like add, but skips a target of a monitor that yields if its location is in scrapedBy. It adds to that map.
func (a *assembly) addOnce(p *monitor.Pool, t *targets.Target, scrapedBy map[string]string) error {
	location := monitor.Location(t)
	first := scrapedBy[location]
	if t.HasPod() && p.Monitor.Kind == monitor.Builtin {
		first = cmp.Or(first, a.claimed[location])
	}
	if first != "" && p.Monitor.Yields() {
		return fmt.Errorf("%w, because %s scrapes the same address", monitor.ErrSkipped, first)
	}
	if err := a.add(p, t); err != nil {
		return err
	}
	scrapedBy[location] = cmp.Or(scrapedBy[location], p.Name)
	return nil
}

// add adds a target, or returns why it cannot be scraped.
func (a *assembly) add(p *monitor.Pool, t *targets.Target) error {
	if a.exceedsTargetLimit(p) {
		return fmt.Errorf("%w of %d", errTargetLimit, p.Monitor.TargetLimit)
	}
	list := a.update.List
	weight := targetOverhead + len(t.URL) + int(t.Labels.ByteSize())
	settings, credentials := list.Pools[p.Name], a.update.Credentials[p.Name]
	if settings == nil {
		var err error
		if settings, credentials, err = p.Resolve(a.lookup); err != nil {
			return err
		}
		weight += p.Weight + len(settings.TLS.CA) + len(credentials.Authorization) + len(credentials.Cert) + len(credentials.Key)
	}
	if err := a.charge(t, weight); err != nil {
		return err
	}
	list.Targets = append(list.Targets, t)
	list.Pools[p.Name] = settings
	if settings.NeedsCredentials {
		a.update.Credentials[p.Name] = credentials
	}
	return nil
}

func (a *assembly) charge(t *targets.Target, weight int) error {
	if a.total.targets == targets.MaxTargets || a.total.weight+weight > maxListWeight {
		return errNodeFull
	}
	if t.Confined || !a.cfg.Trusts(t.Pod.Namespace) { // The latter is a tenant's Ingress.
		own := cmp.Or(a.confined[t.Pod.Namespace], &load{})
		if own.targets == targets.MaxConfinedTargets || own.weight+weight > maxConfinedWeight {
			return errNamespaceFull
		}
		a.confined[t.Pod.Namespace] = &load{own.targets + 1, own.weight + weight}
	}
	a.total = load{a.total.targets + 1, a.total.weight + weight}
	return nil
}
