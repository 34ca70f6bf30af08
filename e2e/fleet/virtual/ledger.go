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
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// podDayBytes is the approximate size of one day of a pod's samples on disk.
const podDayBytes = 150 << 10

// A ledger serves [copies.Path]. It reports each ordered copy as complete at once, but stores no
// samples. All copies have the periods, the size and the namespaces of the agent's own ring.
type ledger struct {
	ring *ring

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
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(l.apply(orders)) // The client may be gone.
}

func (l *ledger) apply(orders copies.Orders) copies.Report {
	cfg := l.ring.cast.cfg
	history := copies.History{Periods: l.ring.periods(), Bytes: int64(float64(cfg.Pods*podDayBytes) * cfg.History.Hours() / 24)}
	report := copies.Report{Resolution: l.ring.seconds(), Retention: int64(cfg.History / time.Second), Ring: history, Budget: holder.DefaultBudget}
	var namespaces []string
	for _, a := range l.ring.present(model.BlockOf(l.ring.newest())).actors {
		namespaces = append(namespaces, a.ref.Namespace)
	}
	slices.Sort(namespaces)
	namespaces = slices.Compact(namespaces)

	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range orders.Hold {
		l.grants[h.Node] = h.Grant
	}
	for _, node := range orders.Drop {
		delete(l.grants, node)
	}
	for _, node := range slices.Sorted(maps.Keys(l.grants)) {
		report.Copies = append(report.Copies, copies.Copy{
			Node: node, History: history, Grant: l.grants[node], Namespaces: namespaces, Following: true, Followed: true,
		})
	}
	return report
}

// periods returns the time that the ring covers.
func (r *ring) periods() period.Set {
	newest := r.newest()
	return period.Of(period.Period{From: r.oldest(newest), To: newest + r.seconds()})
}
