package custommetrics

import (
	"reflect"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
)

func TestWithoutSpares(t *testing.T) {
	at := func(port string) labels.Labels { return labels.FromStrings(instanceLabel, "10.0.0.1:"+port) }
	healthy := target{pod: "a", labels: at("1"), isUp: true}
	justDown := target{pod: "a", labels: at("2"), wasUp: true}
	spare := target{pod: "a", labels: at("3")}
	otherPod := target{pod: "b", labels: at("3")}
	sidecar := target{pod: "c", labels: at("4"), isUp: true}
	failing := target{pod: "c", labels: at("1")}
	for comparesPods, want := range map[bool][]target{
		false: {healthy, justDown, otherPod, sidecar},
		true:  {healthy, justDown, otherPod, sidecar, failing},
	} {
		if got := withoutSpares([]target{spare, healthy, justDown, otherPod, sidecar, failing}, comparesPods); !reflect.DeepEqual(got, want) {
			t.Errorf("with comparesPods %t: got %v, want %v", comparesPods, got, want)
		}
	}
}
