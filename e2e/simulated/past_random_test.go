package simulated

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// closedAfter is the age from which a period no longer changes, in seconds.
const closedAfter = 150

// While objects change and random faults happen, events and states equal the truth, and each complete result
// about a closed period equals the first. With an even seed, no fault destroys all copies of anything, and the
// states must be complete in the end.
func TestPastStaysOrIsReported(t *testing.T) { withFirstSeeds(t, testPastStaysOrIsReported) }

func TestPastStaysOrIsReported_Slow(t *testing.T) { withMoreSeeds(t, testPastStaysOrIsReported) }

func testPastStaysOrIsReported(t *testing.T, seed uint64) {
	withPast(t, seed, 4, func(p *past) {
		p.harsh = seed%2 == 1
		p.run()
	})
}

// withPast runs a test on a fleet with some nodes and a Deployment.
func withPast(t *testing.T, seed uint64, nodes int, test func(*past)) {
	p := &past{first: map[string]string{}, lives: map[string]period.Set{}, running: map[string]*entity{}}
	withChurn(t, 0, seed, func(*churn) { test(p) }, func(c *churn) {
		p.churn = c
		c.actLargeFor(seed)
		// The API server has a kind from its first object on.
		p.create(&apps.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}})
		p.create(&apps.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "proxy"}})
		p.rollOut()
		for i := range nodes {
			p.addNode(fmt.Sprint("node-", i+1))
		}
	})
}

// A past is a fleet whose objects change, with a record of the changes and of earlier results.
type past struct {
	*churn
	// harsh allows faults that lose data.
	harsh bool

	// lives has the time in which each pod, node and revision of the Deployment existed.
	lives    map[string]period.Set
	running  map[string]*entity // by pod; nil if it is unscheduled
	revision int
	kills    []int64 // Unix seconds
	// stateful is the StatefulSet's latest pod, and moves counts its pods.
	stateful *entity
	moves    int

	windows  []window
	first    map[string]string // the first complete result, by path
	compared int
	// comparedJoins counts the joins that had values to compare.
	comparedJoins int
}

func (p *past) run() {
	p.moveStatefulPod()
	p.live(4 * time.Minute)
	for range 8 {
		p.moveStatefulPod()
		p.disturb()
		disturbed := time.Now()
		pause := repairWithin + 30*time.Second
		if p.harsh {
			pause = time.Second
		}
		p.live(pause + time.Duration(p.random.IntN(60))*time.Second)
		p.check()
		p.compareCachedAfter(disturbed)
	}
	_, down := p.agents()
	for _, name := range down {
		p.deleteNode(name)
	}
	p.live(3 * time.Minute)
	p.stopAggregators(0)
	p.live(time.Minute)
	for _, w := range p.windows {
		if complete := p.checkWindow(p.all[0], w); !complete && !p.harsh {
			p.t.Errorf("the states of %v are incomplete: %s", w, p.all[0].get(fmt.Sprintf("/api/v1/event?%v&limit=1", w)).Body)
		}
	}
	if p.compared == 0 {
		p.t.Error("no result was compared")
	}
	if p.comparedJoins == 0 && !p.harsh {
		p.t.Error("no join was compared")
	}
}

func (p *past) born(name string) {
	p.lives[name] = p.lives[name].Union(period.Set{{From: time.Now().Unix(), To: math.MaxInt64}})
}

func (p *past) died(name string) {
	p.lives[name] = p.lives[name].Within(period.Period{To: time.Now().Unix()})
}

func (p *past) addNode(name string) {
	p.log("join", name)
	n := p.join(name)
	n.enableSources()
	p.listed.Set(placement.Node{Name: name, Created: time.Now()})
	p.born(name)
	n.start()
}

func (p *past) deleteNode(name string) {
	if pod := p.pods["shop/"+statefulPod]; pod != nil && pod.Spec.NodeName == name {
		p.died(statefulPod)
	}
	for pod := range p.running {
		if p.pods["shop/"+pod].Spec.NodeName == name {
			p.died(pod)
			delete(p.running, pod)
		}
	}
	p.died(name)
	p.remove(name)
}

// live lets time pass, and changes an object about every 15 s.
func (p *past) live(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		p.wait(min(time.Duration(2+p.random.IntN(25))*time.Second, time.Until(end).Truncate(time.Second)+time.Second))
		p.changeObject()
		p.wait(2 * time.Second)
	}
}

func (p *past) changeObject() {
	up, _ := p.agents()
	pods, name := slices.Sorted(maps.Keys(p.running)), fmt.Sprint("pod-", len(p.lives))
	switch change := p.random.IntN(8); {
	case change < 2 || len(pods) == 0:
		p.running[name] = p.launch(up[0], ownedBy(name, "ReplicaSet", "web-1"), "64Mi")
		p.born(name)
	case change == 2:
		p.set(&core.Pod{ObjectMeta: ownedBy(name, "ReplicaSet", "web-1"), Status: core.PodStatus{Phase: core.PodPending}})
		p.running[name] = nil
		p.born(name)
	case change == 3:
		p.rollOut()
	default:
		p.endOrKill(pods[p.random.IntN(len(pods))], change < 6)
	}
}

func (p *past) rollOut() {
	p.died(fmt.Sprint("generation-", p.revision))
	p.revision++
	p.born(fmt.Sprint("generation-", p.revision))
	d := &apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web", Generation: int64(p.revision)}}
	d.Annotations = map[string]string{"deployment.kubernetes.io/revision": fmt.Sprint(p.revision)}
	d.Spec.Template.Spec.Containers = []core.Container{{Name: "app", Image: fmt.Sprint("web:", p.revision)}}
	p.create(d)
}

func (p *past) endOrKill(pod string, end bool) {
	e := p.running[pod]
	if end || e == nil {
		if e != nil {
			e.end()
		}
		p.forget("shop/" + pod)
		p.died(pod)
		delete(p.running, pod)
		return
	}
	p.kills = append(p.kills, time.Now().Unix())
	p.edit("shop/"+pod, func(edited *core.Pod) {
		s := &edited.Status.ContainerStatuses[0]
		s.LastTerminationState.Terminated = &core.ContainerStateTerminated{Reason: state.OOMKilled, ExitCode: 137, StartedAt: s.State.Running.StartedAt, FinishedAt: metav1.Now()}
		s.RestartCount, s.State.Running.StartedAt = s.RestartCount+1, metav1.Now()
	})
}

const (
	// objectsQuery has a series for each key of [past.lives] in the label name. The generation is the value.
	objectsQuery = `max by (name) (label_replace(kube_pod_created, "name", "$1", "pod", "(.*)") * 0 or label_replace(kube_node_info, "name", "$1", "node", "(.*)") * 0` +
		` or label_replace(kube_deployment_metadata_generation, "name", "generation", "", ""))`
	// pastStep is the step of range queries, in seconds.
	pastStep = 7
)

// stableQueries returns queries whose complete results must not change. Most are about one node, so that a
// fault of another one does not excuse a difference.
func (p *past) stableQueries() []string {
	queries := []string{`sum by (node) (node_load1)`, `machine_cpu_cores`}
	for _, node := range slices.Sorted(maps.Keys(p.nodes)) {
		for _, query := range []string{
			`node_load1{node="%s"}`,
			`sum by (mode) (rate(node_cpu_seconds_total{node="%s"}[2m]))`,
			`sum by (pod) (container_cpu_cfs_periods_total{node="%s"})`,
			`sum by (pod) (container_memory_working_set_bytes{node="%s"})`,
			`up{node="%s",metrics_path="/metrics"}`,
			`kube_pod_info{node="%s"}`,
			`kube_node_status_capacity{node="%s",resource="cpu"}`,
		} {
			queries = append(queries, fmt.Sprintf(query, node))
		}
	}
	return queries
}

func pathOf(query string, w window) string {
	return fmt.Sprintf("/api/v1/query_range?%v&step=%d&query=%s", w, pastStep, url.QueryEscape(query))
}

// check checks the newest closed period and an earlier one.
func (p *past) check() {
	p.t.Helper()
	to := time.Now().Unix() - closedAfter
	p.windows = append(p.windows, window{max(p.epoch+90, to-240), to})
	a := p.all[p.random.IntN(len(p.all))]
	p.checkWindow(a, p.windows[len(p.windows)-1])
	p.checkWindow(a, p.windows[p.random.IntN(len(p.windows))])
}

// checkWindow checks the results about a period, and reports whether its states and events are complete.
func (p *past) checkWindow(a *aggregator, w window) bool {
	p.t.Helper()
	for _, query := range p.stableQueries() {
		p.compare(pathOf(query, w), a.fetch(pathOf(query, w)))
	}
	p.checkJoins(a, w)
	objects := a.fetch(pathOf(objectsQuery, w))
	if objects.complete() {
		p.checkObjects(objects, w)
	}
	eventsPath := fmt.Sprintf("/api/v1/event?%v&limit=1000", w)
	events := a.fetch(eventsPath)
	p.compare(eventsPath, events)
	kills := slices.DeleteFunc(slices.Clone(p.kills), func(at int64) bool { return at < w.from || at > w.to })
	if got := strings.Count(string(events.Events), `"type":"oom_kill"`); events.complete() && got != len(kills) {
		p.t.Fatalf("at %d s, %s has %d kills, want those at %v: %s", p.second(), eventsPath, got, kills, events.Events)
	}
	return objects.complete() && events.complete()
}

// compare compares a complete result with the first one.
func (p *past) compare(path string, r pastResult) {
	p.t.Helper()
	if !r.complete() {
		return
	}
	got := r.text()
	first, known := p.first[path]
	switch {
	case !known:
		p.first[path] = got
	case got != first:
		text, _ := url.QueryUnescape(path)
		p.t.Fatalf("at %d s, %s returns\n%s\ninstead of\n%s", p.second(), text, linesNotIn(got, first), linesNotIn(first, got))
	default:
		p.compared++
	}
}

func linesNotIn(text, other string) string {
	others := strings.Split(other, "\n")
	return strings.Join(slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return slices.Contains(others, line) }), "\n")
}

// checkObjects compares the result of objectsQuery with the truth.
func (p *past) checkObjects(r pastResult, w window) {
	p.t.Helper()
	got := map[string]bool{}
	for _, s := range r.Data.Result {
		for _, v := range s.Values {
			name := s.Metric["name"]
			if name == "generation" {
				name += "-" + v[1].String()
			}
			got[name+"@"+v[0].String()] = true
		}
	}
	for name, life := range p.lives {
		for at := w.from; at <= w.to; at += pastStep {
			exists := len(life.Within(period.Period{From: at, To: at + 1})) > 0
			if got[fmt.Sprint(name, "@", at)] != exists {
				p.t.Fatalf("at %d s, the result about %v is wrong for %s at %d; it existed in %v", p.second(), w, name, at, life)
			}
		}
	}
}

// A pastResult is a response of PromQL, or a list of events.
type pastResult struct {
	ok   bool
	Data struct {
		Result []struct {
			Metric map[string]string
			Values [][2]json.Number
		}
	}
	Warnings []string
	Events   json.RawMessage
	Coverage *struct{ Complete bool }
}

func (r *pastResult) complete() bool {
	return r.ok && len(r.Warnings) == 0 && (r.Coverage == nil || r.Coverage.Complete)
}

// text returns a line for each series or event.
func (r *pastResult) text() string {
	var lines []string
	for _, s := range r.Data.Result {
		line := fmt.Sprint(s.Metric)
		for _, v := range s.Values {
			value, _ := v[1].Float64()
			line += fmt.Sprintf(" %s=%.6g", v[0], value) // Nodes and the engine round differently.
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n") + strings.ReplaceAll(string(r.Events), "},{", "},\n{")
}

func (a *aggregator) fetch(path string) (r pastResult) {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(a.fleet.t.Context(), http.MethodGet, path, nil))
	r.ok = w.Code == http.StatusOK
	if err := json.Unmarshal(w.Body.Bytes(), &r); r.ok && err != nil || !r.ok && w.Code != http.StatusServiceUnavailable {
		a.fleet.t.Fatalf("%s: status %d, %v: %s", path, w.Code, err, w.Body)
	}
	return r
}
