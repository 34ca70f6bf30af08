package agents

import (
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// The client chooses its requests by the announced capabilities. Only an agent that
// announces none gets a second request after it rejects the first.
func TestCapabilities(t *testing.T) {
	const all = peer.Capabilities
	const thirdRelease = roster.CanAggregate | roster.CanSelectExtended | roster.CanFilter | roster.CanBatch | roster.CanServeSeries
	where, err := model.ParseSelector(`pod=~"cart.*"`)
	if err != nil {
		t.Fatal(err)
	}
	selects := func(q model.Query) func(*Client) error {
		return func(c *Client) error { _, err := c.Select(t.Context(), node, q, nil); return err }
	}
	aggregates := func(metric string, f aggregate.Function) func(*Client) error {
		o := labelledtest.OfSummary(metric, 1795230000e3, model.Present("pod"))
		if f != "" {
			o.Function, o.Window, o.Lookback = f, time.Minute, 0
		}
		return func(c *Client) error {
			_, err := c.Series(t.Context(), node, &eval.Request{Operations: []eval.Operation{o}}, nil, nil, nil)
			return err
		}
	}
	full := selects(model.Query{Pods: true, Where: where, Metrics: model.MetricsOf(model.CPU, model.NetworkRxErrors)})
	volumes := selects(model.Query{Pods: true, Volumes: true})
	rate := aggregates("container_cpu_usage_seconds_total", "rate")
	quantile := aggregates("container_memory_working_set_bytes", aggregate.Quantile)
	sums := func(c *Client) error {
		_, err := c.Sum(t.Context(), node, model.Query{Pods: true, Sum: true, Metrics: model.MetricsOf(model.CPU)}, nil, nil)
		return err
	}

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
		"announced but rejected":      {all, 0, full, "chunks+extended+where!"},

		"aggregate":                 {all, all, rate, "series"},
		"aggregate, unknown metric": {all, all &^ roster.CanEvaluate, rate, "series! chunks+where"},
		"quantile":                  {all, all, quantile, "series"},
		"quantile, not computed":    {all &^ roster.CanComputeQuantiles, all, quantile, "chunks+where"},
		"sums":                      {all, all, sums, "sums"},
		"sums, not served":          {all &^ roster.CanSum, all, sums, "chunks"},

		// The node has no samples, so a selector also reads the block before its range, for a longer interval.
		"third release, aggregate":  {thirdRelease, thirdRelease, rate, "chunks+where"},
		"third release, selector":   {thirdRelease, thirdRelease, aggregates("container_memory_working_set_bytes", ""), "chunks chunks+where chunks chunks+where"},
		"third release, sums":       {thirdRelease, thirdRelease, sums, "sums"},
		"second release, select":    {0, all, full, "chunks+extended+where"},
		"second release, aggregate": {0, all, rate, "chunks+where"},
		"first release, plain":      {0, 0, selects(model.Query{}), "chunks"},
		"first release, select":     {0, 0, full, "chunks+extended+where! chunks"},
		"first release, volumes":    {0, 0, volumes, "chunks+extended!"},
		"first release, aggregate":  {0, 0, rate, "chunks+where! chunks"},
	} {
		t.Run(name, func(t *testing.T) {
			f, agent := newFleet(t), &limitedAgent{serves: tt.serves}
			f.serve(f.agentTLS(node), agent.ServeHTTP)
			m := f.known[node]
			m.Capabilities = tt.announces
			f.known[node] = m

			want := coverage.OK
			if tt.serves == 0 && tt.announces != 0 {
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
	name := path.Base(r.URL.Path)
	q, err := wire.ParseQuery(r.URL.Query())
	if r.URL.Path == eval.Path {
		_, err = io.ReadAll(r.Body)
		need = roster.CanEvaluate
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
	if r.URL.Path == eval.Path {
		_ = out.Group([]byte("{}"))
	}
	_ = out.End(false, nil)
}
