package changelog

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestEventRouting(t *testing.T) {
	web := state.Owner{Kind: state.KindDeployment, Name: "web"}
	predecessor := pod("running", "", "", 0).Ref
	predecessor.UID = "earlier"
	for name, c := range map[string]struct {
		object   state.Ref
		node     string
		workload state.Owner
	}{
		"running pod":        {pod("running", "", "", 0).Ref, "a", web},
		"deleted pod":        {pod("deleted", "", "", 0).Ref, "a", web},
		"unscheduled pod":    {pod("pending", "", "", 0).Ref, "", web},
		"unknown pod":        {pod("unknown", "", "", 0).Ref, "", state.Owner{}},
		"predecessor":        {predecessor, "", web},
		"node":               {state.Ref{Kind: state.KindNode, Name: "a", UID: "a"}, "a", state.Owner{}},
		"ReplicaSet":         {state.Ref{Kind: state.KindReplicaSet, Namespace: "shop", Name: "web-1"}, "", web},
		"autoscaler":         {resource(state.KindAutoscaler, "by-load", "", 0).Ref, "", web},
		"unknown autoscaler": {resource(state.KindAutoscaler, "unknown", "", 0).Ref, "", state.Owner{}},
		"namespaced Node":    {state.Ref{Kind: state.KindNode, Namespace: "shop", Name: "a"}, "", state.Owner{}},
	} {
		t.Run(name, func(t *testing.T) {
			r := watching(Config{}, pod("running", "a", "Running", 1), pod("deleted", "a", "Running", 2), pod("pending", "", "Pending", 3))
			set := resource(state.KindReplicaSet, "web-1", "", 4)
			set.Object.Owners = []state.Owner{web}
			r.Record(set)
			autoscaler := resource(state.KindAutoscaler, "by-load", "", 4)
			target := state.Labels{{"scaletargetref_kind", "Deployment"}, {"scaletargetref_name", "web"}}
			autoscaler.Object.Resource.Samples = []state.Sample{{Metric: "kube_horizontalpodautoscaler_info", Labels: target}}
			r.Record(autoscaler)
			r.Record(deleted(pod("deleted", "", "", 5)))
			r.AddEvent(state.Event{UID: "e", Object: c.object})
			events := kindLog(r, state.KindEvent).Events
			if c.node != "" {
				events = r.NodeLog(c.node, nil).Events
			}
			if len(events) != 1 || events[0].Node != c.node || events[0].Workload != c.workload {
				t.Errorf("got %+v, want one event on %q of %v", events, c.node, c.workload)
			}
		})
	}
}

func TestEventLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pod("p", "a", "Running", 1)
		r := watching(Config{}, p)
		list := func() {
			for i := range MaxEvents + 7 {
				r.AddEvent(state.Event{UID: strconv.Itoa(i), Object: p.Ref, Last: epoch, Count: 1, Message: strings.Repeat("é", MaxMessage)})
			}
		}
		list()
		changes := r.nodes["a"].delivery.changes
		if list(); r.nodes["a"].delivery.changes != changes {
			t.Error("a second list changed the log")
		}
		time.Sleep(time.Minute)
		r.AddEvent(state.Event{UID: "9", Object: p.Ref, Count: 2})
		time.Sleep(state.EventInterval * time.Second)
		r.AddEvent(state.Event{UID: "12", Object: p.Ref, First: epoch, Count: 2})

		events := r.NodeLog("a", nil).Events
		if len(events) != MaxEvents+1 {
			t.Fatalf("%d events, want %d", len(events), MaxEvents+1)
		}
		if m := events[0].Message; len(m) > MaxMessage || !utf8.ValidString(m) || !strings.HasSuffix(m, "é…") {
			t.Errorf("the message has %d bytes, and ends with %q", len(m), m[len(m)-8:])
		}
		if e := events[9]; e.Omitted != 7 || e.Count != 2 || e.First != epoch || e.Last != epoch+60 {
			t.Errorf("the repeated event is %+v", e)
		}
		if e := events[10]; e.UID != "12" || e.First != epoch+state.EventInterval {
			t.Errorf("the event of the next interval is %+v", e)
		}
		checkSizes(t, r)
	})
}

// The recorder that starts later gets only the last state of each event, after the pod is gone.
func TestEventsOfClosedPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pod("p", "a", "Running", 1)
		r := watching(Config{}, p)
		for i := range int64(MaxEvents + 2) {
			r.AddEvent(state.Event{UID: strconv.FormatInt(i, 36), Object: p.Ref, Last: epoch + i, Count: 1})
		}
		closed := func(l state.Log) (all []state.Event) {
			for _, e := range l.Events {
				if then, ok := e.Before(epoch + 60); ok {
					all = append(all, then)
				}
			}
			return all
		}
		want := closed(r.NodeLog("a", nil))
		if len(want) != MaxEvents || want[MaxEvents-1].Omitted != 2 {
			t.Fatalf("got %+v", want)
		}

		time.Sleep(2 * time.Minute)
		repeated := state.Event{UID: "9", Object: p.Ref, First: epoch + 9, Last: epoch + 100, Count: 5, Message: "again"}
		r.AddEvent(repeated)
		r.AddEvent(state.Event{UID: "late", Object: p.Ref, Last: epoch + 110, Count: 1})
		restarted := watching(Config{})
		restarted.AddEvent(repeated)
		listed := kindLog(restarted, state.KindEvent)
		for name, l := range map[string]state.Log{"repeated": r.NodeLog("a", nil), "merged with a list": state.Merge(r.NodeLog("a", nil), listed)} {
			if got := closed(l); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, want %+v", name, got, want)
			}
		}
		if got := closed(listed); len(got) > 0 {
			t.Errorf("the list alone adds %+v", got)
		}
		checkSizes(t, r)
	})
}

// A new aggregator lists the warnings after the pod was scheduled.
func TestWarningBeforeSchedulingHasNoNode(t *testing.T) {
	scheduled := time.Now().Unix() - 60
	for name, c := range map[string]struct {
		event state.Event
		node  string
	}{
		"FailedScheduling":                 {state.Event{Reason: "FailedScheduling", Began: scheduled + 1}, ""},
		"before":                           {state.Event{Reason: "FailedScaleUp", Began: scheduled - 30, Last: scheduled - 30}, ""},
		"repeated afterwards":              {state.Event{Reason: "PolicyViolation", Began: scheduled - 900}, ""},
		"in the same second":               {state.Event{Reason: "PolicyViolation", Began: scheduled}, ""},
		"after":                            {state.Event{Reason: "FailedAttachVolume", Began: scheduled + 1}, "a"},
		"from a kubelet with a slow clock": {state.Event{Reason: "FailedMount", Last: scheduled - 30}, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			p := pod("p", "a", "Running", 1)
			p.Object.Pod.Conditions = []state.Condition{{Type: "PodScheduled", Status: "True", Since: scheduled}}
			r := watching(Config{}, p)
			c.event.Object = p.Ref
			r.AddEvent(c.event)
			events := slices.Concat(kindLog(r, state.KindEvent).Events, r.NodeLog("a", nil).Events)
			if len(events) != 1 || events[0].Node != c.node || events[0].Workload.Name != "web" {
				t.Errorf("got %+v, want one event with a workload and the node %q", events, c.node)
			}
		})
	}
}
