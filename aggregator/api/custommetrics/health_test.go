package custommetrics

import (
	"reflect"
	"testing"
)

func TestWithoutSpares(t *testing.T) {
	healthy := target{pod: "a", isUp: true}
	justDown := target{pod: "a", wasUp: true}
	otherPod := target{pod: "b"}
	got := withoutSpares([]target{{pod: "a"}, healthy, justDown, otherPod})
	if want := []target{healthy, justDown, otherPod}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
