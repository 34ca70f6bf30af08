package running

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/apiserver"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A cluster holds the objects of the namespace shop, and stands in for the API server.
type cluster struct {
	objects *changelog.Recorder
	monitor *Monitor
	serial  uint64

	isDown  bool
	outages int64
	writes  apiserver.Writes
}

func (c *cluster) Reaches() bool            { return !c.isDown }
func (c *cluster) Outages() int64           { return c.outages }
func (c *cluster) Writes() apiserver.Writes { return c.writes }

// A story changes a cluster. want has each problem at its end, as its type and its object's name, and text a part of the first one.
type story struct {
	play func(*cluster)
	want []string
	text string
}

// runStories runs each story in a cluster that has been empty for an hour.
func runStories(t *testing.T, stories map[string]story) {
	for name, s := range stories {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &cluster{objects: changelog.New(changelog.Config{})}
				for _, kind := range state.Kinds() {
					c.objects.Replace(kind, nil)
				}
				c.restartMonitor()
				c.pass(time.Hour)
				s.play(c)
				got, texts := c.problems()
				if !slices.Equal(got, s.want) || !strings.Contains(texts, s.text) {
					t.Errorf("got %q with the texts %q, want %q and %q", got, texts, s.want, s.text)
				}
			})
		})
	}
}

func (c *cluster) restartMonitor() {
	c.monitor = NewMonitor(c.objects, c, slog.New(slog.DiscardHandler))
}

// problems includes the outages that are overdue by their pods, and the undecided stalls.
func (c *cluster) problems() (all []string, texts string) {
	found := c.monitor.Findings()
	for _, p := range found.Problems {
		all = append(all, strings.TrimSpace(string(p.Type)+" "+p.Name))
		texts += p.Detail + " " + p.Message
	}
	for _, t := range []problems.Type{problems.ControllersStalled, problems.SchedulerStalled} {
		if found.Undecided[problems.Identity{Type: t}] && c.writes.Err == nil {
			all = append(all, "undecided "+string(t))
		}
	}
	for w, h := range found.Workloads {
		if outage := health.LastOutage(h, now()); outage != nil && outage.Overdue() {
			all = append(all, "no_ready_pod "+w.Name)
		}
	}
	slices.Sort(all)
	return all, texts
}

func (c *cluster) pass(d time.Duration) {
	for range d / checkEvery {
		time.Sleep(checkEvery)
		c.monitor.Findings()
	}
}

func now() int64 { return time.Now().Unix() }

// set records a version of an object, or its deletion if o is nil.
func (c *cluster) set(kind state.Kind, name string, o *state.Object) {
	ref := state.Ref{Kind: kind, Namespace: "shop", Name: name}
	if kind == state.KindNode {
		ref.Namespace = ""
	}
	c.serial++
	c.objects.Record(changelog.Change{Ref: ref, Version: state.Version{Serial: c.serial, Object: o}})
}

// values maps the names of an object's metrics, without their prefix, to their values.
type values map[string]int64

// resource returns an object that is a day old.
func resource(prefix string, all values, more ...state.Sample) *state.Object {
	for name, value := range all {
		more = append(more, state.Sample{Metric: prefix + name, Value: float64(value)})
	}
	return &state.Object{Created: now() - 86400, Resource: &state.Resource{Samples: more}}
}

// deployment records a Deployment of one pod, whose controller has seen its first generation.
func (c *cluster) deployment(name string, generation, ready int64, more ...state.Sample) {
	all := values{"spec_replicas": 1, "status_replicas_ready": ready, "metadata_generation": generation, "status_observed_generation": 1}
	c.set(state.KindDeployment, name, resource("kube_deployment_", all, more...))
}

// podOf returns a pod that has been scheduled an hour ago, and whose readiness has just changed.
func podOf(ready string, owners ...state.Owner) *state.Object {
	conditions := []state.Condition{{Type: "PodScheduled", Status: "True", Since: now() - 3600}, {Type: "Ready", Status: ready, Since: now()}}
	return &state.Object{Created: now() - 3600, Owners: owners, Pod: &state.Pod{Node: "n1", Phase: "Running", Spec: new(state.PodSpec), Conditions: conditions}}
}

// refuse records the event of a controller about an object that it could not create.
func (c *cluster) refuse(kind state.Kind, name, message string) {
	object := state.Ref{Kind: kind, Namespace: "shop", Name: name}
	c.objects.AddEvent(state.Event{UID: name, Object: object, Reason: problems.FailedCreate, Message: message, First: now(), Last: now(), Count: 1})
}
