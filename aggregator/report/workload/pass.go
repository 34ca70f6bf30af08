package workload

import (
	"maps"
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A pass merges the records of as many namespaces as fit its memory, and defers the others to the next pass. It always
// keeps one namespace. Merged records take several times the memory of their result.
type pass struct {
	// only is as in [merger].
	only state.Owner
	// wanted, unless it is nil, has the namespaces that the previous pass has deferred.
	wanted   map[string]bool
	account  *budget.Account
	maxBytes int64

	mu       sync.Mutex
	mergers  map[string]*merger // by namespace
	bytes    int64
	deferred map[string]bool
}

func newPass(only state.Owner, wanted map[string]bool, account *budget.Account, maxBytes int64) *pass {
	return &pass{only: only, wanted: wanted, account: account, maxBytes: maxBytes, mergers: map[string]*merger{}, deferred: map[string]bool{}}
}

// narrow restricts a filter to the wanted namespaces.
func (p *pass) narrow(f state.Filter) state.Filter {
	if p.wanted != nil {
		f.Where = f.Where.And(model.NamespaceLabel, slices.Collect(maps.Keys(p.wanted)))
	}
	return f
}

// add decodes and merges a record. It is safe for concurrent use.
func (p *pass) add(node string, encoded []byte) error {
	r, err := workload.ReadRecord(encoded)
	if err != nil {
		return err
	}
	if p.wanted != nil && !p.wanted[r.Namespace] {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.mergerOf(r.Namespace)
	if m == nil {
		return nil
	}
	before := p.bytes
	grown := int64(m.add(node, r))
	m.bytes += grown
	p.bytes += grown
	p.deferExcess()
	return p.account.Reserve(p.bytes - before)
}

// mergerOf returns nil for a deferred namespace. Once the pass has been full, it defers each new one.
func (p *pass) mergerOf(namespace string) *merger {
	switch {
	case p.mergers[namespace] != nil:
	case len(p.deferred) > 0:
		p.deferred[namespace] = true
	default:
		p.mergers[namespace] = newMerger(p.only)
	}
	return p.mergers[namespace]
}

// deferExcess drops arbitrary namespaces until the rest fits.
func (p *pass) deferExcess() {
	if p.bytes <= p.maxBytes {
		return
	}
	for namespace, m := range p.mergers {
		if p.bytes <= p.maxBytes || len(p.mergers) == 1 {
			return
		}
		p.bytes -= m.bytes
		delete(p.mergers, namespace)
		p.deferred[namespace] = true
	}
}
