package discovery

import (
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// Wanted describes a target that Rollcall should scrape.
type Wanted struct {
	targets.Outline
	// ID is empty for a pod whose targets are unknown.
	ID string
	// Namespace is that of its pod, or of the object that names it.
	Namespace string
	// Host identifies the pod or the address of a remote target, and is otherwise empty.
	Host     string
	Interval time.Duration
	// Refusal is the reason why it is not in the list of its node, or empty.
	Refusal string
	// Guessed is set if its monitor is refused or could not be listed. It then also has a Refusal.
	Guessed bool
}

// Wanted returns the targets in the list of a node, and those that the list lacks because of Rollcall's own limits or
// of credentials that it cannot read. It omits those that their monitor excludes, or that its namespace may not have.
// [NoNode] also has all guessed targets.
func (d *Discovery) Wanted(node string) (all []Wanted) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.assemble(node, func(h *host, r monitor.Result) {
		w := Wanted{Namespace: h.namespace}
		if h.isAssigned() {
			w.Host = h.key()
		}
		switch {
		case r.ExceedsLimit():
			w.Outline = targets.OutlineOfPod(h.namespace, h.name)
			w.Interval = d.cfg.Interval
		case r.Target == nil, errors.Is(r.Err, monitor.ErrSkipped), errors.Is(r.Err, errTargetLimit):
			return
		case r.Pool.Monitor.Kind == monitor.Builtin && errors.Is(r.Err, errUnassigned):
			return // Until the first agent is updated, it would make most results incomplete.
		case r.Err != nil && d.isLeftOver(r.Pool):
			return
		default:
			w.Outline = r.Pool.Outline(r.Target)
			w.ID = r.Target.ID()
			w.Interval = r.Target.Interval
		}
		if r.Err != nil {
			w.Refusal = r.Err.Error()
		}
		all = append(all, w)
	})
	if node == NoNode {
		all = append(all, d.guessedTargets()...)
	}
	return all
}

// isLeftOver reports whether a pool is of a monitor that Rollcall replaces, and cannot read its Secret. That raises no alert, so
// it must not make results incomplete either. The caller holds d.mu.
func (d *Discovery) isLeftOver(p *monitor.Pool) bool {
	if !d.isReplaced(p.Monitor) {
		return false
	}
	_, _, err := p.Resolve(d.lookup)
	return err != nil
}

// isReplaced returns [monitor.Object.Replaced] for a monitor's object. The caller holds d.mu.
func (d *Discovery) isReplaced(m *monitor.Monitor) bool {
	ns := d.namespaces[m.Namespace]
	if ns == nil {
		return false
	}
	o := ns.objects[objectKey{m.Kind, m.Name}]
	return o != nil && o.replaced
}

// Settled reports whether the first lists have been evaluated, and the remote targets have been assigned after the
// search for agents. A watch may have failed since.
func (d *Discovery) Settled() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.settled && !d.tentative
}
