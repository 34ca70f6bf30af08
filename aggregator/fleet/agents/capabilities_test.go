package agents

import (
	"net/http"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// The client chooses its requests by the announced capabilities. Only an agent that
// announces none gets a second request after it rejects the first.
func TestCapabilities(t *testing.T) {
	const all = roster.CanAggregate | roster.CanSumUsage | roster.CanSelectExtended | roster.CanFilter | roster.CanBatch | roster.CanCompare
	where, err := model.ParseSelector(`pod=~"cart.*"`)
	if err != nil {
		t.Fatal(err)
	}
	selects := func(q model.Query) func(*Client) error {
		return func(c *Client) error { _, err := c.Select(t.Context(), node, q, nil); return err }
	}
	requestOf := func(m model.Metric, window, step time.Duration) aggregate.Request {
		return aggregate.Request{Of: model.Pods, Metric: m, Function: "max_over_time", Window: window, Step: step, Operator: aggregate.Sum, Start: 1795230000e3, End: 1795230000e3}
	}
	batch := func(all ...aggregate.Request) func(*Client) error {
		return func(c *Client) error {
			_, err := c.Aggregate(t.Context(), node, all, nil, func(int, []byte) error { return nil })
			return err
		}
	}
	aggregates := func(m model.Metric, window, step time.Duration) func(*Client) error {
		return batch(requestOf(m, window, step))
	}
	short := requestOf(model.WorkingSet, time.Minute, 0)
	long := short
	long.Namespace = strings.Repeat("n", maxBatch/2)
	full := selects(model.Query{Pods: true, Where: where, Metrics: model.MetricsOf(model.CPU, model.NetworkRxErrors)})
	volumes := selects(model.Query{Pods: true, Volumes: true})
	sum := aggregates(model.WorkingSet, time.Minute, 0)
	selector := requestOf(model.WorkingSet, time.Minute, 0)
	selector.Function = ""
	compared := short
	compared.Compare = aggregate.Comparison{Op: ">", Number: 1e9}

	for name, tt := range map[string]struct {
		announces, serves roster.Capabilities
		call              func(*Client) error
		want              string // the requests; "!" marks a rejected one
	}{
		"select":                      {all, all, full, "chunks+extended+where"},
		"select, no filter":           {roster.CanSelectExtended, all, full, "chunks+extended"},
		"select, no extended metrics": {roster.CanFilter, all, full, "chunks+where"},
		"volumes":                     {all, all, volumes, "chunks+extended"},
		"volumes, not stored":         {roster.CanFilter, all, volumes, ""},
		"aggregate":                   {all, all, sum, "aggregate"},
		"aggregate, not served":       {all &^ roster.CanAggregate, all, sum, "chunks"},
		"aggregate, not stored":       {roster.CanAggregate, all, aggregates(model.NetworkRxErrors, time.Minute, 0), "chunks"},
		"announced but rejected":      {all, 0, sum, "aggregate!"},

		"batch":                 {all, all, batch(short, short, long), "aggregate"},
		"batch, not served":     {all &^ roster.CanBatch, all, batch(short, short), "aggregate aggregate"},
		"batch, too long":       {all, all, batch(long, long), "aggregate aggregate"},
		"batch, partly local":   {all, all, batch(short, requestOf(model.WorkingSet, time.Microsecond, 0)), "aggregate chunks"},
		"batch, second release": {0, all, batch(short, short), "aggregate aggregate"},
		"batch, first release":  {0, 0, batch(short, short), "aggregate! chunks aggregate! chunks"},

		"ends":                 {all, all, batch(selector), "aggregate"},
		"ends, not served":     {all &^ roster.CanBatch, all, batch(selector), "chunks chunks"},
		"ends, second release": {0, all &^ roster.CanBatch, batch(selector), "aggregate! chunks chunks"},

		"comparison":                 {all, all, batch(short, compared), "aggregate"},
		"comparison, not served":     {all &^ roster.CanCompare, all, batch(short, compared), "aggregate chunks"},
		"comparison, second release": {0, all &^ roster.CanCompare, batch(compared), "aggregate! chunks"},

		"longest window":   {all, all, aggregates(model.WorkingSet, maxPushdown, maxPushdown), "aggregate"},
		"window too long":  {all, all, aggregates(model.WorkingSet, maxPushdown+time.Second, 0), "chunks"},
		"window too short": {all, all, aggregates(model.WorkingSet, time.Microsecond, 0), "chunks"},
		"step too long":    {all, all, aggregates(model.WorkingSet, time.Minute, maxPushdown+time.Second), "chunks"},

		"second release, select":    {0, all, full, "chunks+extended+where"},
		"second release, aggregate": {0, all, sum, "aggregate"},
		"first release, plain":      {0, 0, selects(model.Query{}), "chunks"},
		"first release, select":     {0, 0, full, "chunks+extended+where! chunks"},
		"first release, volumes":    {0, 0, volumes, "chunks+extended!"},
		"first release, aggregate":  {0, 0, sum, "aggregate! chunks"},
	} {
		t.Run(name, func(t *testing.T) {
			f, agent := newFleet(t), &limitedAgent{serves: tt.serves}
			f.serve(f.agentTLS(node), agent.ServeHTTP)
			m := f.known[node]
			m.Capabilities = tt.announces
			f.known[node] = m

			want := coverage.OK
			if !tt.serves.Has(tt.announces) {
				want = coverage.VersionSkew
			}
			if err := tt.call(f.client(Config{})); Outcome(err) != want {
				t.Errorf("got %v, want outcome %s", err, want)
			}
			agent.mu.Lock()
			defer agent.mu.Unlock()
			if got := strings.Join(agent.requests, " "); got != tt.want {
				t.Errorf("requests %q, want %q", got, tt.want)
			}
		})
	}
}

// A limitedAgent records requests, and rejects those that are invalid or need a
// capability that it lacks. It has no samples.
type limitedAgent struct {
	serves roster.Capabilities

	mu       sync.Mutex
	requests []string
}

func (a *limitedAgent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var need roster.Capabilities
	name, operations := path.Base(r.URL.Path), 1
	q, err := wire.ParseQuery(r.URL.Query())
	switch r.URL.Path {
	case aggregate.Path:
		var all []aggregate.Request
		if all, err = aggregate.ParseRequests(r.URL.RawQuery); err == nil {
			q, need, operations = all[0].Query(15*time.Second), roster.CanAggregate, len(all)
			if r.URL.Query().Has("lookback") {
				need |= roster.CanBatch
			}
			if all[0].Compares() {
				need |= roster.CanCompare
			}
		}
	}
	if q.Volumes || q.Metrics&model.Extended != 0 {
		name, need = name+"+extended", need|roster.CanSelectExtended
	}
	if q.Where != nil {
		name, need = name+"+where", need|roster.CanFilter
	}
	if err != nil || !a.serves.Has(need) {
		a.requests = append(a.requests, name+"!")
		http.Error(w, "rejected", http.StatusBadRequest)
		return
	}
	a.requests = append(a.requests, name)
	out := begin(w, node)
	for range operations - 1 {
		_ = out.Group(nil)
	}
	_ = out.End(false, nil)
}
