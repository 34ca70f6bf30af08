package unusable

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// A world holds the inputs of one check.
type world struct {
	refusals           []discovery.Refusal
	groups             []alert.GroupStatus
	outage, watchFails bool
}

// check returns the series after a check, as in "shop/web=1".
func (w world) check(f *Finder) (series []string) {
	f.check(Sources{
		Monitors:   func() ([]discovery.Refusal, bool) { return w.refusals, true },
		Rules:      func() ([]alert.GroupStatus, bool) { return w.groups, true },
		Outage:     func() bool { return w.outage },
		WatchFails: func() bool { return w.watchFails },
	})
	f.Supply(func(l labels.Labels, v float64) {
		series = append(series, fmt.Sprintf("%s/%s=%v", l.Get("namespace"), l.Get("name"), v))
	})
	slices.Sort(series)
	return series
}

func refusal(namespace, name, reason string) discovery.Refusal {
	return discovery.Refusal{Kind: monitor.PodMonitor, Namespace: namespace, Name: name, Reason: reason}
}

func TestRules(t *testing.T) {
	dead := alert.RuleStatus{Health: alert.Unavailable}
	unwatched := alert.RuleStatus{Health: alert.Unavailable, Prospect: alert.NeedsWatch}
	sourceOff := alert.RuleStatus{Health: alert.Unavailable, Prospect: alert.NeedsSource}
	ofStack := func(name, confinedTo string) func(*alert.GroupStatus) {
		return func(g *alert.GroupStatus) {
			g.OfStack = true
			g.Name = name
			g.Namespace = confinedTo
		}
	}
	for name, tt := range map[string]struct {
		rule                  alert.RuleStatus
		change                func(*alert.GroupStatus)
		watchFails, undecided bool
		want                  string
	}{
		"one series counts all groups": {rule: dead, want: "ops/web=2"},
		"an evaluated rule":            {rule: alert.RuleStatus{Health: alert.OK}},
		"a failing rule":               {rule: alert.RuleStatus{Health: alert.Failing}},
		"a replaced twin":              {rule: alert.RuleStatus{Health: alert.Replaced}},
		"before the first evaluation":  {rule: alert.RuleStatus{Health: alert.Unknown}, undecided: true},
		"an awaited counter":           {rule: alert.RuleStatus{Health: alert.Unavailable, Prospect: alert.NeedsSeries}},
		"a kind is left out":           {rule: unwatched, want: "ops/web=2"},
		"the watch of a kind fails":    {rule: unwatched, watchFails: true, undecided: true},
		"another watch fails":          {rule: dead, watchFails: true, want: "ops/web=2"},
		"a built-in rule":              {rule: dead, change: func(g *alert.GroupStatus) { g.Source = rule.FromBuiltin }},
		"the stack's rule":             {rule: dead, change: ofStack("node-exporter", "")},
		"the stack's source is off":    {rule: sourceOff, change: ofStack("node-exporter", ""), want: "ops/web=2"},
		"the stack lacks a kind":       {rule: unwatched, change: ofStack("kubernetes-apps", ""), want: "ops/web=2"},
		"the stack is not trusted":     {rule: dead, change: ofStack("node-exporter", "ops"), want: "ops/web=2"},
		"a rule in the stack's values": {rule: dead, change: ofStack("shop", ""), want: "ops/web=2"},
		"a namesake of the stack's":    {rule: dead, change: func(g *alert.GroupStatus) { g.Name = "node-exporter" }, want: "ops/web=2"},
		"a file": {rule: dead, want: "/rules.yaml=2", change: func(g *alert.GroupStatus) {
			g.Source = rule.FromFile
			g.Origin = "rules.yaml"
		}},
	} {
		t.Run(name, func(t *testing.T) {
			g := alert.GroupStatus{Source: rule.FromObject, Origin: "PrometheusRule/ops/web", Rules: []alert.RuleStatus{tt.rule}}
			if tt.change != nil {
				tt.change(&g)
			}
			f := new(Finder)
			got := strings.Join(world{groups: []alert.GroupStatus{g, g}, watchFails: tt.watchFails}.check(f), " ")
			cause := f.Cause(labels.FromStrings("kind", "PrometheusRule", "namespace", "ops", "name", "web"))
			if got != tt.want || cause.Undecided != tt.undecided {
				t.Errorf("got %q and %+v, want %q, undecided %t", got, cause, tt.want, tt.undecided)
			}
		})
	}
}

func TestOutageLeavesSeriesUndecided(t *testing.T) {
	f := new(Finder)
	world{refusals: []discovery.Refusal{refusal("shop", "old", "a")}}.check(f)
	got := world{refusals: []discovery.Refusal{refusal("shop", "new", "a")}, outage: true}.check(f)
	if want := []string{"/=-1", "/=-1", "shop/old=-1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTenantsAreLimited(t *testing.T) {
	var w world
	for i := range 1000 {
		w.refusals = append(w.refusals, refusal("a", fmt.Sprint(i), "a"))
	}
	if got := len(w.check(new(Finder))); got != maxPerNamespace {
		t.Errorf("one namespace has %d series", got)
	}
	for i := range 1000 {
		w.refusals = append(w.refusals, refusal(fmt.Sprint("b", i%50), fmt.Sprint(i), "a"))
	}
	w.refusals = append(w.refusals, refusal("shop", "web", "start\x1b\n"+strings.Repeat("€", 5000)+" remedy"))
	f := new(Finder)
	series := w.check(f)
	if len(series) != maxObjects || !slices.Contains(series, "shop/web=1") {
		t.Errorf("got %d series, want %d with shop/web", len(series), maxObjects)
	}
	text := f.Cause(labels.FromStrings("kind", "PodMonitor", "namespace", "shop", "name", "web")).Text
	hasEnds := strings.HasPrefix(text, "Reason: start €") && strings.HasSuffix(text, "€ remedy.")
	isBounded := len(text) <= maxReason+len("….") && utf8.ValidString(text)
	if !hasEnds || !isBounded {
		t.Errorf("got the text %q", text)
	}
}
