package virtual

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
)

// podDayBytes is the approximate size of one day of a pod's samples on disk.
const podDayBytes = 150 << 10

// A ledger serves [copies.Path]. It reports each ordered copy as complete at once, and stores nothing.
// The copy of a real agent's node has the periods and the namespaces of the own ring.
type ledger struct {
	ring *ring
	all  histories

	mu     sync.Mutex
	grants map[string]copies.Grant // by node
}

// ServeHTTP applies the orders of a POST request, and responds with the report.
func (l *ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var orders copies.Orders
	if r.Method == http.MethodPost {
		if err := json.NewDecoder(r.Body).Decode(&orders); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
	}
	writeJSON(w, l.apply(orders))
}

func (l *ledger) apply(orders copies.Orders) copies.Report {
	cfg := l.ring.cast.cfg
	report := copies.Report{
		Resolution: l.ring.seconds(), Retention: int64(cfg.History / time.Second), Ring: describe(l.ring),
		Time: time.Now().UnixMilli(), Budget: holder.DefaultBudget,
	}
	if cfg.Sources {
		for _, source := range allSources() {
			report.Sources = append(report.Sources, string(source))
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range orders.Hold {
		l.grants[h.Node] = h.Grant
	}
	for _, node := range orders.Drop {
		delete(l.grants, node)
	}
	for _, node := range slices.Sorted(maps.Keys(l.grants)) {
		original := l.ring
		if h := l.all[node]; h != nil {
			original = h.ring
		}
		report.Copies = append(report.Copies, copies.Copy{
			Node: node, History: describe(original), Grant: l.grants[node], Namespaces: original.namespaces(),
			Following: original.removed.Load() == 0, Followed: true,
		})
	}
	return report
}

// copyOf is [peer.Config.Copy].
func (l *ledger) copyOf(node string) (peer.Copy, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, held := l.grants[node]
	if !held || l.all[node] == nil {
		return nil, false
	}
	return l.all[node].ring, true
}

// describe returns the periods and the size of a node's history.
func describe(r *ring) copies.History {
	cfg := r.cast.cfg
	h := copies.History{Periods: r.Periods(), Bytes: int64(float64(cfg.Pods*podDayBytes) * cfg.History.Hours() / 24)}
	if cfg.Sources {
		h.Kinds = map[copies.Kind]copies.Stored{copies.States: {Periods: h.Periods}, copies.Series: {Periods: h.Periods}}
	}
	return h
}
