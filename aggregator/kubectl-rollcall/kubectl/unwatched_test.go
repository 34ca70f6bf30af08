package kubectl

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	covered "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestOutageOfSeveralKindsIsOneRemark(t *testing.T) {
	const why = "the API server is unreachable"
	c := client.Coverage{Unwatched: []covered.Absence{{Kind: "Node", From: 1, To: 60, Why: why}, {Kind: "Pod", From: 0, To: 60, Why: why}}}
	want := []string{"The states of kind Node, Pod from 1970-01-01 00:00:00 to 1970-01-01 00:01:00 are incomplete: " + why + "."}
	if got := unwatchedRemarks(c, time.UTC); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
