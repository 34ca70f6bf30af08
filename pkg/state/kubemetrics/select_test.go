package kubemetrics

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// shop returns the log of unscheduled pods and that of node a. The pod db-0 waits for its node, restarts,
// and is created again. Nobody watches the node from 400 to 450.
func shop() []state.Log {
	db := state.Owner{Kind: state.KindStatefulSet, Name: "db"}
	web := []state.Owner{{Kind: state.KindReplicaSet, Name: "web-1"}, {Kind: state.KindDeployment, Name: "web"}}
	return []state.Log{
		{Watched: period.Set{{From: 100, To: 600}}, Histories: []state.History{
			history(podRef("db-0", "1"), map[int64]*state.Object{110: pod("", "Pending", 0, db), 130: nil}),
		}},
		{Watched: period.Set{{From: 100, To: 400}, {From: 450, To: 600}}, Histories: []state.History{
			history(podRef("db-0", "1"), map[int64]*state.Object{
				130: pod("a", "Pending", 0, db), 140: pod("a", "Running", 0, db), 200: pod("a", "Running", 1, db), 300: nil,
			}),
			history(podRef("db-0", "0"), map[int64]*state.Object{300: pod("a", "Running", 0, db)}),
			history(podRef("web-1-x", "2"), map[int64]*state.Object{50: pod("a", "Running", 0, web...), 150: pod("a", "Failed", 0, web...), 180: nil}),
			history(podRef("web-1-y", "3"), map[int64]*state.Object{170: pod("a", "Running", 0, web...), 250: nil}),
		}},
	}
}

func TestSelect(t *testing.T) {
	const restarts, phase = "kube_pod_container_status_restarts_total", "kube_pod_status_phase"
	of := func(family string, conditions ...string) Selection {
		return Selection{Families: []string{family}, Matchers: matchers(t, conditions...)}
	}
	live := of(restarts, "uid = 0")
	live.Now = 599
	for name, c := range map[string]struct {
		op   Select
		from int64
		want string
	}{
		"only watched time": {op: Select{Selection: of(restarts, "pod = db-0")}, want: `
			{container="app",pod="db-0",uid="0"} [{{300 400} 0} {{450 600} 0}]
			{container="app",pod="db-0",uid="1"} [{{130 200} 0} {{200 300} 1}]`},
		"joined across logs": {op: Select{Selection: of(phase, "uid = 1", "phase =~ Pend.*")}, want: `
			{phase="Pending",pod="db-0",uid="1"} [{{110 140} 1} {{140 300} 0}]`},
		"joined across objects": {op: Select{Selection: of("namespace_workload_pod:kube_pod_owner:relabel", "workload != web", "job = ")}, want: `
			{pod="db-0",workload="db",workload_type="statefulset"} [{{110 400} 1} {{450 600} 1}]`},
		"an absent label is empty": {op: Select{Selection: of("kube_pod_container_resource_requests", "node = ", "unit !~ byte")}, want: `
			{container="app",pod="db-0",resource="cpu",uid="1",unit="core"} [{{110 130} 0.1}]`},
		"a finished pod is not active": {op: Select{Selection: of("cluster:namespace:pod_cpu:active:kube_pod_container_resource_requests", "uid = 2")}, want: `
			{container="app",node="a",pod="web-1-x",resource="cpu",uid="2",unit="core"} [{{100 150} 0.1}]`},
		"owners from pods": {op: Select{FromPods: []string{"kube_replicaset_owner", "kube_job_owner"}, Selection: Selection{Matchers: matchers(t, "replicaset = web-1")}}, want: `
			{owner_is_controller="true",owner_kind="Deployment",owner_name="web",replicaset="web-1"} [{{100 250} 1}]`},
		"the near future": {op: Select{Selection: live}, from: 700, want: `
			{container="app",pod="db-0",uid="0"} [{{700 899} 0}]`},
		"the far future": {op: Select{Selection: live}, from: 899},
		"labels only": {op: Select{Selection: of(restarts), LabelsOnly: true}, from: 300, want: `
			{container="app",pod="db-0",uid="0"} []`},
		"one label": {op: Select{Selection: of(phase), Label: "pod"}, want: `
			{pod="db-0"} []
			{pod="web-1-x"} []
			{pod="web-1-y"} []`},
		"another job": {op: Select{Selection: of(phase, "job = kubelet")}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, s := range collect(t, &c.op, period.Period{From: c.from, To: 1000}, shop()...) {
				got = append(got, fmt.Sprint("\n", format(s.Labels, nameLabel, jobLabel, namespaceLabel), " ", s.Spans))
			}
			slices.Sort(got)
			if got, want := strings.Join(got, ""), strings.ReplaceAll(c.want, "\t", ""); got != want {
				t.Errorf("got%s\nwant%s", got, want)
			}
		})
	}
}

func TestSelectRejectsBadParameters(t *testing.T) {
	for want, op := range map[string]Select{
		`"kube_secret_info" is unknown`:    {Selection: Selection{Families: []string{"kube_secret_info"}}},
		"repeated":                         {Selection: Selection{Families: []string{"kube_pod_info", "kube_pod_info"}}},
		`"kube_pod_owner" does not follow`: {FromPods: []string{"kube_pod_owner"}},
	} {
		if err := op.Run(&state.Source{}, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	for _, text := range []string{`["pod","=~","("]`, `["pod","<","a"]`, `null`, `{}`} {
		if err := new(model.Matchers).UnmarshalJSON([]byte("[" + text + "]")); err == nil {
			t.Errorf("the matcher %s was accepted", text)
		}
	}
}

// A condition may narrow the filter only if its label names the object in every family.
func TestFilter(t *testing.T) {
	for _, c := range []struct{ families, condition, want string }{
		{"kube_pod_info kube_job_info", "namespace = shop", `[Pod Job] shop/ namespace="shop"`},
		{"kube_pod_info", "pod =~ a.*", `[Pod] / pod=~"a.*"`},
		{"kube_job_info kube_job_owner", "job_name = a", `[Job] /a pod="a"`},
		{"kube_namespace_created", "namespace = shop", `[Namespace] /shop pod="shop"`},
		{"kube_namespace_created kube_pod_info", "namespace = shop", `[Namespace Pod] / `},
		{"kube_pod_info kube_node_info", "node != a", `[Pod Node] / node!="a"`},
		{"kube_pod_status_phase", "node != a", `[Pod] / `},
		{"kube_pod_container_status_restarts_total", "node = a", `[Pod] / node!=""`},
		{"kube_pod_container_status_restarts_total kube_pod_status_phase", "node = a", `[Pod] / `},
		{"kube_job_info", "pod != a", `[Job] / `},
	} {
		s := Selection{Families: strings.Fields(c.families), Matchers: matchers(t, c.condition)}
		f := s.Filter(period.Period{})
		if got := fmt.Sprintf("%v %s/%s %s", f.Kinds, f.Namespace, f.Name, f.Where); got != c.want {
			t.Errorf("%s{%s}: got %s, want %s", c.families, c.condition, got, c.want)
		}
	}
}

func TestPoints(t *testing.T) {
	spans := []Span{{period.Period{From: 7, To: 30}, 1}, {period.Period{From: 30, To: 31}, 2}, {period.Period{From: 31, To: 50}, 3}, {period.Period{From: 58, To: 60}, 3}}
	points := Points(nil, spans, 15*time.Second)
	const want = "[{7000 1} {15000 1} {30000 2} {31000 3} {45000 3} {50000 NaN} {58000 3} {60000 NaN}]"
	if got := fmt.Sprint(points); got != want || !points[5].IsStale() {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestDecodersRejectBadRecords(t *testing.T) {
	for name, record := range map[string]string{
		"empty":             "",
		"short key":         "\x05\x01a",
		"unsorted labels":   "\x08\x01b\x011\x01a\x011\x00\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01",
		"empty label value": "\x03\x01a\x00\x00\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01",
		"truncated":         "\x00\x01\x01",
		"no length":         "\x00\x00\x00\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01",
		"overflow":          "\x00\x01\xff\xff\xff\xff\xff\xff\xff\xff\x7f\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01",
	} {
		c, m := NewCollector(period.Period{To: 100}, nil), NewMerger(&Aggregate{End: 9000, Step: time.Second}, 100, nil)
		if err := c.Add([]byte(record)); !errors.Is(err, errRecord) || len(c.Series()) > 0 {
			t.Errorf("%s: the collector returned %v", name, err)
		}
		if err := m.Add([]byte(record)); !errors.Is(err, errRecord) || len(m.groups) > 0 {
			t.Errorf("%s: the merger returned %v", name, err)
		}
	}
}

func TestJobThatIsDeletedAtOnceShowsItsOutcome(t *testing.T) {
	failed := &state.Object{Resource: &state.Resource{Samples: []state.Sample{{Metric: "kube_job_failed", Value: 1}}}}
	log := state.Log{Watched: period.Set{{From: 100, To: 200}}, Histories: []state.History{{
		Ref:      state.Ref{Kind: state.KindJob, Namespace: "shop", Name: "load"},
		Versions: []state.Version{{At: 100, Object: &state.Object{Resource: &state.Resource{}}}, {At: 150, Object: failed}, {At: 150}},
	}}}
	got := collect(t, &Select{Selection: Selection{Families: []string{"kube_job_failed"}}}, log.Watched[0], log)
	if len(got) != 1 || !slices.Equal(got[0].Spans, []Span{{period.Period{From: 150, To: 151}, 1}}) {
		t.Errorf("got %v, want 1 in second 150", got)
	}
}

func TestRecreatedJobStartsAfterTheOutcomeOfItsPredecessor(t *testing.T) {
	withFailures := func(pods float64) *state.Object {
		return &state.Object{Resource: &state.Resource{Samples: []state.Sample{{Metric: "kube_job_status_failed", Value: pods}}}}
	}
	old := []state.Version{{At: 100, Serial: 1, Object: withFailures(1)}, {At: 150, Serial: 2, Object: withFailures(2)}, {At: 150, Serial: 3}}
	brief := []state.Version{{At: 150, Serial: 4, Object: withFailures(3)}, {At: 150, Serial: 5}}
	successor := []state.Version{{At: 150, Serial: 6, Object: withFailures(0)}}
	want := []Span{{period.Period{From: 100, To: 150}, 1}, {period.Period{From: 150, To: 151}, 2}, {period.Period{From: 151, To: 200}, 0}}
	for name, versions := range map[string][3][]state.Version{"rising UIDs": {old, brief, successor}, "falling UIDs": {successor, brief, old}} {
		log := state.Log{Watched: period.Set{{From: 100, To: 200}}, Histories: []state.History{
			{Ref: state.Ref{Kind: state.KindJob, Namespace: "shop", Name: "load", UID: "a"}, Versions: versions[0]},
			{Ref: state.Ref{Kind: state.KindJob, Namespace: "shop", Name: "load", UID: "b"}, Versions: versions[1]},
			{Ref: state.Ref{Kind: state.KindJob, Namespace: "shop", Name: "load", UID: "c"}, Versions: versions[2]},
		}}
		got := collect(t, &Select{Selection: Selection{Families: []string{"kube_job_status_failed"}}}, log.Watched[0], log)
		if len(got) != 1 || !slices.Equal(got[0].Spans, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
