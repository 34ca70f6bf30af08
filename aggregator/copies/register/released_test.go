package register

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// The register of a release has the nodes that it had then, and is written again as the release reads it.
func TestReleasedRegister(t *testing.T) {
	released.Since(t, released.FirstWithCopies, testReleasedRegister)
}

func testReleasedRegister(t *testing.T, v released.Version) {
	recorded := v.ConfigMaps(t)
	content := recorded.Content(t, "rollcall-register")
	synctest.Test(t, func(t *testing.T) {
		released.SleepUntil(recorded.Time)
		r := newRegister(storeWith(content))
		run(t, r)
		nodes, err := json.Marshal(r.View().Nodes())
		if err != nil {
			t.Fatal(err)
		}
		if m := released.Missing(t, recorded.Nodes, nodes); m != "" {
			t.Errorf("the nodes differ: %s", m)
		}
		for node, sources := range recorded.Enabled {
			for source, want := range sources {
				if got := r.View().Node(node).Enabled(source); !slices.Equal(got, want) {
					t.Errorf("the source %s of %s was on during %v, want %v", source, node, got, want)
				}
			}
		}
		if got := r.View().Since(); got != recorded.Since {
			t.Errorf("the register began at %d, want %d", got, recorded.Since)
		}
	})

	s, err := decode(content)
	if err != nil {
		t.Fatal(err)
	}
	written, err := encode(s, sharedstate.MaxContent)
	if err != nil {
		t.Fatal(err)
	}
	if m := released.MissingInGzip(t, content, written); m != "" {
		t.Errorf("the register is written differently: %s", m)
	}
}

// The register that TestReleasedRegister compares has a power loss.
func TestReleasedPowerLoss(t *testing.T) {
	released.Since(t, released.FirstWithPacks, func(t *testing.T, v released.Version) {
		recorded := v.ConfigMaps(t)
		synctest.Test(t, func(t *testing.T) {
			released.SleepUntil(recorded.Time)
			r := newRegister(storeWith(recorded.Content(t, "rollcall-register")))
			run(t, r)
			if losses := r.View().Node(released.Rebooted).PowerLosses; len(losses) != 1 {
				t.Errorf("the power losses of %s are %v, want one", released.Rebooted, losses)
			}
		})
	})
}
