package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// maxListed limits the departed nodes on the debug page.
const maxListed = 100

// A registerPage is the content of /debug/register.
type registerPage struct {
	Now          time.Time `json:"now"`
	obs.Problems `json:"problems"`
	KnownSince   time.Time `json:"knownSince"`
	// Synced is absent if the register is only in memory.
	Synced        time.Time `json:"synced,omitzero"`
	StoredBytes   int       `json:"storedBytes"`
	RunningNodes  int       `json:"runningNodes"`
	DepartedNodes int       `json:"departedNodes"`
	// Departed lists the nodes that departed last.
	Departed []departedNode `json:"departed,omitempty"`
}

type departedNode struct {
	Node    string    `json:"node"`
	Zone    string    `json:"zone,omitempty"`
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Holders []string  `json:"holders,omitempty"`
}

// RegisterBytes returns the size of the stored register, which is at most shared.MaxContent.
func (inv *Inventory) RegisterBytes() int { return inv.register.Status().Bytes }

// Page returns the debug page of the register.
func (inv *Inventory) Page() obs.Page {
	return obs.Page{Name: "register", Title: "The nodes that have run during the retention", Data: inv.pageData}
}

func (inv *Inventory) pageData() any {
	v, status := inv.View(), inv.register.Status()
	page := registerPage{
		Now: time.Now(), Problems: obs.Problems{}, KnownSince: time.Unix(v.Register.Since(), 0).UTC(), Synced: status.Synced, StoredBytes: status.Bytes,
	}
	departed := slices.DeleteFunc(slices.Clone(v.Register.Nodes()), func(n *register.Node) bool { return n.Open || len(n.Periods) == 0 })
	slices.SortStableFunc(departed, func(a, b *register.Node) int { return cmp.Compare(b.Periods.Bounds().To, a.Periods.Bounds().To) })
	page.DepartedNodes = len(departed)
	for _, n := range v.Register.Nodes() {
		if n.Open {
			page.RunningNodes++
		}
	}
	for _, n := range departed[:min(len(departed), maxListed)] {
		bounds := n.Periods.Bounds()
		d := departedNode{Node: n.Name, From: time.Unix(bounds.From, 0).UTC(), To: time.Unix(bounds.To, 0).UTC()}
		if n.Machine != nil {
			d.Zone = n.Machine.Zone
		}
		for _, c := range v.Copies(n.Name) {
			d.Holders = append(d.Holders, c.Holder)
		}
		page.Departed = append(page.Departed, d)
	}
	if status.Err != nil {
		page.Problems = append(page.Problems, fmt.Sprintf("The register is only in memory, so departed nodes may be forgotten when all aggregators restart: %v.", status.Err))
	}
	if counts := v.Register.Unnamed(period.Period{To: register.Forever}); len(counts) > 0 {
		page.Problems = append(page.Problems, fmt.Sprintf("The register has outgrown its ConfigMap. The history of some nodes that departed before %s is reported as lost, without their names.",
			time.Unix(counts[len(counts)-1].To, 0).UTC().Format(time.RFC3339)))
	}
	return page
}

func (inv *Inventory) registerMetrics(reg prometheus.Registerer) {
	inv.polls = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_inventory_requests_total", Help: "Requests for an agent's report of its ring and copies, by result: ok or failed.",
	}, []string{"result"})
	inv.polls.WithLabelValues("ok")
	inv.polls.WithLabelValues("failed")
	reg.MustRegister(inv.polls, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rollcall_inventory_rejected_copies", Help: "Copies that agents report without a valid grant. They are not used.",
	}, func() (n float64) {
		for _, a := range inv.View().Agents() {
			n += float64(len(a.Rejected))
		}
		return n
	}))
}

func (inv *Inventory) countPoll(err error) {
	result := "ok"
	if err != nil {
		result = "failed"
	}
	inv.polls.WithLabelValues(result).Inc()
}
