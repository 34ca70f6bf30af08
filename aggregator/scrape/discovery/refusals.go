package discovery

import (
	"errors"
	"fmt"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// A Refusal describes a monitor that is refused as a whole, or that has an endpoint of which all targets are refused.
type Refusal struct {
	Kind            monitor.Kind
	Namespace, Name string
	// Reason is that of the first such endpoint. It names no pod, because a trusted monitor selects in other namespaces.
	Reason string
	// Undecided is set instead of Reason while a Secret of the monitor cannot be read yet.
	Undecided bool
}

// Refusals returns the monitors that are refused, except those that Rollcall replaces. The monitors of a namespace are
// oldest first. ok is false while the objects are incomplete or outdated.
func (d *Discovery) Refusals() (all []Refusal, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.settled || !d.watches.areCurrent() {
		return nil, false
	}
	ofHosts := d.refusalsOfHosts()
	for _, ns := range d.namespaces {
		for _, m := range ns.monitors {
			o := ns.objects[objectKey{m.Kind, m.Name}]
			if o == nil || o.replaced {
				continue
			}
			reason, undecided := d.refusalOf(m, ofHosts)
			if reason != "" || undecided {
				all = append(all, Refusal{Kind: m.Kind, Namespace: m.Namespace, Name: m.Name, Reason: reason, Undecided: undecided})
			}
		}
	}
	return all, true
}

// refusalsOfHosts returns a reason for each pool of which a host is refused. It chooses the same reason in all
// aggregators. The caller holds d.mu.
func (d *Discovery) refusalsOfHosts() map[*monitor.Pool]error {
	reasons := map[*monitor.Pool]error{}
	for _, n := range d.nodes {
		for h := range n.hosts {
			for _, r := range h.results {
				if !r.IsRefusal() {
					continue
				}
				first := reasons[r.Pool]
				if first == nil || r.Err.Error() < first.Error() {
					reasons[r.Pool] = r.Err
				}
			}
		}
	}
	return reasons
}

// refusalOf returns the fields of a monitor's [Refusal], which are zero if it has none. The caller holds d.mu.
func (d *Discovery) refusalOf(m *monitor.Monitor, ofHosts map[*monitor.Pool]error) (reason string, undecided bool) {
	if m.Err != nil {
		return m.Err.Error(), false
	}
	for i, p := range m.Pools {
		err := d.refusalOfPool(p, ofHosts)
		switch {
		case err == nil:
		case errors.Is(err, errUnread), errors.Is(err, ErrTemporary):
			undecided = true
		case len(m.Pools) > 1:
			return fmt.Sprintf("endpoint %d: %v", i, err), false
		default:
			return err.Error(), false
		}
	}
	return "", undecided
}

// refusalOfPool returns why all targets of a pool are refused, or nil. The caller holds d.mu.
func (d *Discovery) refusalOfPool(p *monitor.Pool, ofHosts map[*monitor.Pool]error) error {
	switch {
	case p.Err != nil:
		return p.Err
	case d.counts[p] == 0:
		return ofHosts[p]
	case d.exceedsTargetLimit(p):
		return fmt.Errorf("%w of %d", errTargetLimit, p.Monitor.TargetLimit)
	}
	_, _, err := p.Resolve(d.lookup)
	return err
}
