package custommetrics

import (
	"slices"
	"testing"
)

func TestWithoutSpares(t *testing.T) {
	healthy := target{pod: "a", isUp: true}
	justDown := target{pod: "a", wasUp: true}
	otherPod := target{pod: "b"}
	got := withoutSpares([]target{{pod: "a"}, healthy, justDown, otherPod})
	if want := []target{healthy, justDown, otherPod}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
