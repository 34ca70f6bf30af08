package routing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const size = 200

// A cluster has some jobs, each in a namespace of that name and with the metric JOB_total. The network plugin runs on all
// nodes, and honours labels. Agents have reported their metrics 15 s ago.
type cluster struct {
	t      *testing.T
	router *Router
	nodes  map[string][]string // by job
	failed bool                // a watch
	listed int64               // when the watches last began
	ends   map[string]period.Period
	past   pastTargets
}

// pastTargets has one pod of the job shop, which ran on the node "earlier" until an hour before the test.
type pastTargets struct {
	known period.Period
	ended int64
}

func (p *pastTargets) All() ([]history.Group, period.Period) {
	outline := targets.Outline{Labels: labels.FromStrings("job", "shop", "namespace", "shop"), Fixed: targets.FixedAll}
	return []history.Group{{Outline: outline, Pod: "old-0", Nodes: 1}}, p.known
}

func (p *pastTargets) NodesOf(*history.Group) map[string]period.Period {
	return map[string]period.Period{"earlier": {From: p.ended - 600, To: p.ended}}
}

func (*pastTargets) EndsOf(*history.Group) map[string]period.Period { return nil }

func withCluster(t *testing.T, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, nodes: map[string][]string{"shop": {"1", "2"}, "redis": {"3"}}}
		for i := range size {
			c.nodes["network"] = append(c.nodes["network"], fmt.Sprint(i))
		}
		c.past.ended = time.Now().Unix() - 3600
		c.router = New(Config{Groups: c, Past: &c.past, Jobs: c, FewNodes: 64, Uncataloged: c.uncataloged, Retention: func() time.Duration { return 24 * time.Hour }})
		test(c)
	})
}

func (c *cluster) All() (all []history.Group, known period.Period) {
	for job, nodes := range c.nodes {
		g := history.Group{Varying: []string{"pod"}, Nodes: len(nodes)}
		g.Labels = labels.FromStrings("job", job, "namespace", job)
		if job != "network" {
			g.Fixed = targets.FixedAll
		}
		all = append(all, g)
	}
	if c.failed {
		return all, known
	}
	return all, period.Period{From: max(c.listed, time.Now().Unix()-900), To: eval.Forever}
}

func (c *cluster) NodesOf(g *history.Group) map[string]period.Period {
	all := map[string]period.Period{}
	for _, node := range c.nodes[g.Labels.Get("job")] {
		all[node] = period.Period{From: time.Now().Unix() - 900, To: eval.Forever}
	}
	return all
}

func (c *cluster) EndsOf(*history.Group) map[string]period.Period { return c.ends }

func (*cluster) MayServe(_, job, _ string, selector model.Matchers) bool {
	return selector.Match(model.NameLabel, job+"_total") || job == "federation" && selector.Match(model.NameLabel, "up")
}

func (*cluster) TypeOf(_, _, _, _ string) (targets.ValueType, bool) { return targets.Untyped, false }

func (*cluster) IsKnown(_, _, _ string) bool { return true }

func (*cluster) IsEmpty(_, _, _ string) bool { return false }

func (c *cluster) uncataloged(t time.Time) []string {
	if time.Since(t) < 15*time.Second {
		return c.nodes["network"]
	}
	return nil
}

// want checks the nodes of a selector's window that has ended some time ago.
func (c *cluster) want(selector string, window, ago time.Duration, want string, namespaces ...string) *Route {
	c.t.Helper()
	matchers, err := expression.NewParser().ParseMetricSelector(selector)
	if err != nil {
		c.t.Fatal(err)
	}
	at := time.Now().Add(-ago).UnixMilli()
	o := eval.Operation{Kind: eval.Aggregate, Scraped: true, Checked: true, Matchers: matchers, Start: at, End: at, Window: window}
	o.Scope = eval.Scope{AllNamespaces: namespaces == nil, Namespaces: namespaces}
	route, err := c.router.Route(c.t.Context(), &o, size)
	got := strings.Join(route.Nodes, " ")
	if !route.Limited || len(route.Nodes) == size {
		got = "all"
	}
	if err != nil || got != want {
		c.t.Errorf("%s[%v] %v ago in %q: got %q, %v; want %q", selector, window, ago, namespaces, got, err, want)
	}
	return &route
}

func TestRouteOfRecentTime(t *testing.T) {
	withCluster(t, func(c *cluster) {
		for selector, want := range map[string]string{
			`shop_total{job="shop"}`:          "1 2",
			`new_total{namespace="shop"}`:     "1 2",
			`up{job=~"shop|redis", pod="a"}`:  "1 2 3",
			`up`:                              "all",
			`network_total{namespace="shop"}`: "all",
			`redis_total`:                     "all",
		} {
			c.want(selector, time.Minute, 0, want)
		}
		c.want(`redis_total`, time.Minute, 30*time.Second, "3")
		c.want(`up{service="none"}`, time.Minute, 30*time.Second, "")
		c.want(`up{exported_job="db"}`, time.Minute, 30*time.Second, "")
		c.nodes["federation"] = []string{"9"}
		c.want(`up{exported_job="db"}`, time.Minute, 30*time.Second, "9")
		c.want(`new_total`, time.Minute, 0, "1 2", "shop")
		c.failed = true
		c.want(`shop_total{job="shop"}`, time.Minute, 0, "all")
	})
}

func TestRouteOfALongWindow(t *testing.T) {
	withCluster(t, func(c *cluster) {
		const selector = `shop_total{job="shop"}`
		evaluateFor := func(minutes int, want string) {
			t.Helper()
			for range minutes {
				time.Sleep(time.Minute)
				c.want(selector, time.Hour, 0, want)
			}
		}
		c.want(selector, time.Hour, 0, "all").Learn([]string{"1", "2", "earlier", "failed"})
		c.want(selector, time.Hour, 0, "1 2 earlier failed").Learn([]string{"1", "2", "earlier"})
		evaluateFor(20, "1 2 earlier")
		c.want(selector, 30*time.Minute, 0, "1 2")
		c.want(selector, 2*time.Hour, 0, "all")
		c.want(selector, time.Hour, 0, "all", "shop")
		c.nodes["shop"] = []string{"4"}
		evaluateFor(24, "1 2 4 earlier")
		evaluateFor(38, "1 2 4")
		evaluateFor(1, "4")
		time.Sleep(20 * time.Minute)
		evaluateFor(1, "all")
	})
}

func TestRouteOfTheLastDay(t *testing.T) {
	withCluster(t, func(c *cluster) {
		const selector, day = `shop_total{namespace="shop"}`, 24 * time.Hour
		now := time.Now().Unix()
		c.past.known = period.Period{From: now - 3*3600, To: eval.Forever}
		c.want(selector, 30*time.Minute, 30*time.Second, "1 2")
		c.want(selector, 2*time.Hour, 30*time.Second, "1 2 earlier")
		c.want(`shop_total{namespace="shop", pod=~"web-.+"}`, 2*time.Hour, 30*time.Second, "1 2")
		c.want(selector, day, 30*time.Second, "all")
		if !c.router.NeedsSurvey() {
			t.Error("the day before the history needs no survey")
		}

		survey := NewSurvey()
		lacking := func(target coverage.Target, ago int64) *coverage.Coverage {
			return &coverage.Coverage{Uncollected: []coverage.Absence{{Target: target, From: now - ago, To: now - ago + 60}}}
		}
		survey.AddCoverage("failed", new(coverage.Coverage), false)
		survey.AddCoverage("paused", lacking(coverage.Target{}, 20*3600), true)
		survey.AddCoverage("refused", lacking(coverage.Target{Namespace: "shop", Job: "shop", Pod: "cart-0"}, 3600), true)
		survey.AddCoverage("foreign", lacking(coverage.Target{Namespace: "bank", OtherLabels: true}, 3600), true)
		c.router.KeepSurvey(survey)
		c.want(selector, day, 30*time.Second, "1 2 earlier failed paused refused")
		c.want(selector, 4*time.Hour, 30*time.Second, "1 2 earlier failed refused")
		c.want(`shop_total{namespace="shop", pod=~"web-.+"}`, 4*time.Hour, 30*time.Second, "1 2 failed")
		c.want(selector, 2*day, 30*time.Second, "all")
		if c.router.NeedsSurvey() {
			t.Error("the survey is repeated")
		}

		time.Sleep(time.Minute)
		c.past.known.From = time.Now().Unix() // A watch has failed.
		c.listed = c.past.known.From
		c.want(selector, time.Hour, 0, "all")
		if !c.router.NeedsSurvey() {
			t.Error("the time of the failure needs no survey")
		}
	})
}

func TestPodFilter(t *testing.T) {
	workloads := []string{"", "db", "web", "web-api", "website"}
	for selector, want := range map[string]string{
		`{pod="web-0"}`:                               " web",
		`{pod=~"web-0|db-1"}`:                         " db web",
		`{pod=~"web-[^aeiou-]{5,10}-[^aeiou-]{5}"}`:   " web",
		`{pod=~"web-.+|db-.+"}`:                       " db web web-api",
		`{pod=~"(?i)^WEB.*"}`:                         " web web-api website",
		`{pod=~"|db-0"}`:                              " db",
		`{pod=~"web"}`:                                "",
		`{pod=~"x(?:.?){900}|(?:a?){900}"}`:           " db web web-api website",
		`{pod=~".*-0"}`:                               " db web web-api website",
		`{pod!~"web-.+", exported_pod=~"website-.+"}`: " db web web-api website",
	} {
		matchers, err := expression.NewParser().ParseMetricSelector(selector)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(slices.DeleteFunc(slices.Clone(workloads), newPodFilter(matchers).excludes), " "); got != want {
			t.Errorf("%s may match %q, want %q", selector, got, want)
		}
	}
}

func TestRouteHasTargetsThatEndedBeforeTheirCatalog(t *testing.T) {
	withCluster(t, func(c *cluster) {
		now := time.Now().Unix()
		c.ends = map[string]period.Period{"7": {From: now - 180, To: now - 60}}
		c.want(`panics_total`, 5*time.Minute, 30*time.Second, "7")
		c.want(`shop_total{job="shop"}`, 5*time.Minute, 30*time.Second, "1 2")
		time.Sleep(10 * time.Minute)
		c.want(`panics_total`, 5*time.Minute, 30*time.Second, "")
	})
}
