package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// logOf returns a log with pods such as "a 1@10=Running 2@20=": a name, and versions with their
// serial, time and phase. An empty phase is a deletion.
func logOf(from, to int64, pods ...string) Log {
	l := Log{Watched: period.Set{{From: from, To: to}}}
	for _, text := range pods {
		fields := strings.Fields(text)
		h := History{Ref: Ref{Kind: KindPod, Namespace: "shop", Name: fields[0]}}
		for _, field := range fields[1:] {
			var v Version
			var phase string
			_, _ = fmt.Sscanf(field, "%d@%d=%s", &v.Serial, &v.At, &phase) // the phase may be missing
			if phase != "" {
				v.Object = &Object{Pod: &Pod{Phase: phase, Spec: &PodSpec{}}}
			}
			h.Versions = append(h.Versions, v)
		}
		l.Histories = append(l.Histories, h)
	}
	return l
}

func checkPods(t *testing.T, got Log, want ...string) {
	t.Helper()
	if err := got.Validate(); err != nil {
		t.Error(err)
	}
	if !reflect.DeepEqual(got.Histories, logOf(0, 0, want...).Histories) {
		text, _ := json.Marshal(got.Histories)
		t.Errorf("got %s, want %q", text, want)
	}
}

func TestMerge(t *testing.T) {
	tests := map[string]struct {
		a, b Log
		want []string
	}{
		"a change from two aggregators has the earlier time": {
			logOf(0, 50, "a 1@10=Pending 2@21=Running"), logOf(0, 50, "a 1@11=Pending 2@20=Running"), []string{"a 1@10=Pending 2@20=Running"},
		},
		"a later list repeats a state": {logOf(0, 50, "a 1@10=Running"), logOf(40, 90, "a 7@40=Running"), []string{"a 1@10=Running"}},
		"a clock is behind": {
			logOf(0, 50, "a 1@10=Pending"), logOf(0, 50, "a 2@8=Running"), []string{"a 1@8=Pending 2@8=Running"},
		},
		"a pod is deleted while nobody watches": {
			logOf(0, 50, "a 1@10=Running"), logOf(80, 90, "b 5@80=Running"), []string{"a 1@10=Running 1@80=", "b 5@80=Running"},
		},
		"a pod is newer than the other log": {logOf(0, 50), logOf(0, 90, "a 1@60=Running"), []string{"a 1@60=Running"}},
		"a pod is seen after its supposed end": {
			logOf(0, 90, "a 1@10=Running 1@80="), logOf(80, 99, "a 1@85=Running"), []string{"a 1@10=Running"},
		},
		"the deletion precedes its supposed time": {
			logOf(0, 90, "a 1@10=Running 1@80="), logOf(0, 70, "a 1@10=Running 3@60="), []string{"a 1@10=Running 3@60="},
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			merged := Merge(tt.a, tt.b)
			checkPods(t, merged, tt.want...)
			checkPods(t, Merge(tt.b, tt.a), tt.want...)
			checkPods(t, Merge(merged, merged), tt.want...)
		})
	}
}

func TestApplyPartial(t *testing.T) {
	stored := logOf(0, 50, "a 1@10=Running")
	got, err := stored.Apply(Update{logOf(49, 90, "b 2@60=Running"), true})
	if err != nil || !reflect.DeepEqual(got.Watched, period.Set{{From: 0, To: 90}}) {
		t.Errorf("got %v, %v", got.Watched, err)
	}
	checkPods(t, got, "a 1@10=Running", "b 2@60=Running")
	if _, err := stored.Apply(Update{logOf(50, 90), true}); !errors.Is(err, ErrGap) {
		t.Errorf("an update after a gap: got %v", err)
	}
}

func TestSelect(t *testing.T) {
	sent, err := json.Marshal(Filter{
		Period: period.Period{From: 25, To: 40}, Kinds: []Kind{KindPod}, Where: model.Select().And(model.PodLabel, []string{"a", "b", "c"}),
	})
	var f Filter
	if err = errors.Join(err, json.Unmarshal(sent, &f)); err != nil {
		t.Fatal(err)
	}
	l := logOf(0, 50, "a 1@10=Pending 2@20=Running 3@30=Failed 4@40=", "b 1@10=Running 2@20=", "c 1@45=Running", "d 1@10=Running")
	checkPods(t, l.Select(&f), "a 2@20=Running 3@30=Failed")
}

func TestValidate(t *testing.T) {
	noSpec := logOf(0, 50, "a 1@10=Running")
	noSpec.Histories[0].Versions[0].Object.Pod.Spec = nil
	for name, l := range map[string]Log{
		"no versions": logOf(0, 50, "a"), "unsorted pods": logOf(0, 50, "b 1@1=Running", "a 1@1=Running"),
		"unsorted versions": logOf(0, 50, "a 2@1=Running 1@2=Failed"), "no spec": noSpec, "empty period": logOf(5, 5),
	} {
		if l.Validate() == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestMergeCorrectsAnInferredEnd(t *testing.T) {
	between := Log{Watched: period.Set{{From: 200, To: 250}}}
	for name, tt := range map[string]struct {
		end  Version
		want int64
	}{
		"inferred later":   {Version{Serial: 1, At: 300}, 200},
		"inferred earlier": {Version{Serial: 1, At: 150}, 150},
		"seen":             {Version{Serial: 2, At: 201}, 201},
	} {
		h := History{Versions: []Version{{Serial: 1, At: 100, Object: new(Object)}, tt.end}}
		if got := Merge(Log{Histories: []History{h}}, between).Histories[0].Ended(); got != tt.want {
			t.Errorf("%s: the object ends at %d, want %d", name, got, tt.want)
		}
	}
}
