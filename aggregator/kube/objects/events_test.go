package objects

import (
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestConvertEvent(t *testing.T) {
	const now = 946684800 // in a bubble
	micro := func(seconds int64) metav1.MicroTime { return metav1.NewMicroTime(time.Unix(seconds, 0)) }
	for name, c := range map[string]struct {
		event corev1.Event
		want  state.Event
	}{
		"count": {
			corev1.Event{Count: 4, FirstTimestamp: metav1.Unix(610, 0), LastTimestamp: metav1.Unix(700, 0)},
			state.Event{Count: 4, First: 610, Last: 700, Began: 610},
		},
		"series that began in an earlier interval": {
			corev1.Event{EventTime: micro(10), Series: &corev1.EventSeries{Count: 9, LastObservedTime: micro(700)}},
			state.Event{Count: 9, First: 700, Last: 700, Began: 10},
		},
		"once":          {corev1.Event{EventTime: micro(10)}, state.Event{Count: 1, First: 10, Last: 10, Began: 10}},
		"without times": {corev1.Event{}, state.Event{Count: 1, First: now, Last: now}},
		"in the future": {corev1.Event{EventTime: micro(now + 9000)}, state.Event{Count: 1, First: now, Last: now, Began: now}},
		"listed again, from a clock that is ahead": {
			corev1.Event{EventTime: micro(703), ObjectMeta: metav1.ObjectMeta{ManagedFields: []metav1.ManagedFieldsEntry{
				{Time: new(metav1.Unix(700, 0))}, {Time: new(metav1.Unix(600, 0))}, {},
			}}},
			state.Event{Count: 1, First: 700, Last: 700, Began: 700},
		},
		"container and long message": {
			corev1.Event{InvolvedObject: corev1.ObjectReference{FieldPath: "spec.initContainers{migrate}"}, Message: "x" + strings.Repeat("é", 600)},
			state.Event{Count: 1, First: now, Last: now, Container: "migrate", Message: "x" + strings.Repeat("é", 511)},
		},
		"from a kubelet": {
			corev1.Event{InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: "n1", UID: "n1"}, Source: corev1.EventSource{Component: "kubelet"}, EventTime: micro(now)},
			state.Event{Count: 1, First: now, Last: now, Object: state.Ref{Kind: state.KindNode, Name: "n1"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := new(converter).event(&c.event); !reflect.DeepEqual(*got, c.want) {
					t.Errorf("got %+v, want %+v", *got, c.want)
				}
			})
		})
	}
}

func TestOnlyWarningsAreRecorded(t *testing.T) {
	event := func(reason, kind, namespace, about string) *corev1.Event {
		return &corev1.Event{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: reason, UID: types.UID(reason)}, Type: kind, Reason: reason,
			InvolvedObject: corev1.ObjectReference{Kind: "Deployment", Namespace: about, Name: "web"},
		}
	}
	inCluster(t, Config{Namespaces: []string{"shop"}}, func(f *fixture) {
		f.api.Set(event("Listed", "Warning", "shop", "shop"), event("Normal", "Normal", "shop", "shop"))
		f.start()
		f.api.Set(event("Watched", "Warning", "shop", "shop"), event("Foreign", "Warning", "bank", "shop"), event("Unserved", "Warning", "bank", "bank"))
		f.api.Remove(event("Listed", "", "shop", ""))
		f.wait(time.Second)
		log, _ := f.recorder.KindLog(state.KindEvent, everything(state.KindEvent))
		if len(log.Events) != 2 || log.Events[0].Reason != "Listed" || log.Events[1].Reason != "Watched" {
			t.Errorf("recorded %s", text(log.Events))
		}
		for _, q := range f.api.Requests(watchertest.EventsPath) {
			if q.Get("fieldSelector") != "type=Warning" {
				t.Errorf("requested %v", q)
			}
		}
	})
}
