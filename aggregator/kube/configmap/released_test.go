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
			api.stored = &core.ConfigMap{BinaryData: recorded.BinaryData[s.name]}
			got, _, err := s.Load(t.Context())
			if want := recorded.Content(t, s.name); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: loaded %d bytes, %v; want the recorded %d bytes", s.name, len(got), err, len(want))
			}
		}
	})
}
