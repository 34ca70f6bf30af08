package configmap

import (
	"bytes"
	"testing"

	core "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// The stores use the ConfigMaps and the keys of the releases.
func TestReleasedConfigMaps(t *testing.T) {
	released.Since(t, released.FirstWithCopies, func(t *testing.T, v released.Version) {
		recorded, api := v.ConfigMaps(t), &server{}
		for _, s := range []*Store{New(api), NewState(api, Alerts), NewState(api, Notifications)} {
			expectRecorded(t, api, s, &recorded)
		}
	})
}

func TestReleasedExport(t *testing.T) {
	released.Since(t, released.FirstWithAnchors, func(t *testing.T, v released.Version) {
		var recorded released.ConfigMaps
		v.Decode(t, "export.json", &recorded)
		api := &server{}
		expectRecorded(t, api, NewState(api, Export), &recorded)
	})
}

// expectRecorded checks that a store loads the content of its recorded ConfigMap.
func expectRecorded(t *testing.T, api *server, s *Store, recorded *released.ConfigMaps) {
	t.Helper()
	api.stored = &core.ConfigMap{BinaryData: recorded.BinaryData[s.name]}
	got, _, err := s.Load(t.Context())
	if want := recorded.Content(t, s.name); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s: loaded %d bytes, %v; want the recorded %d bytes", s.name, len(got), err, len(want))
	}
}
