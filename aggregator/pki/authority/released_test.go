package authority

import (
	"bytes"
	"maps"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// recordedObjects holds the data of a fresh installation's objects, by their names. Their times come from synctest's clock.
type recordedObjects struct {
	Secrets    map[string]map[string][]byte `json:"secrets"`
	ConfigMaps map[string]map[string]string `json:"configMaps"`
}

// An aggregator signs with the anchor of a release, and leaves both objects as the release has written them.
func TestReleasedAnchors(t *testing.T) {
	if released.Recording() {
		synctest.Test(t, recordAnchors)
		return
	}
	released.Since(t, released.FirstWithAnchors, func(t *testing.T, v released.Version) {
		var recorded recordedObjects
		v.Decode(t, "authority.json", &recorded)
		secret := recorded.Secrets[AuthoritySecret]
		synctest.Test(t, func(t *testing.T) {
			s := newStore()
			s.secrets[AuthoritySecret].Data = maps.Clone(secret)
			k, _ := keeper(s, "aggregator-1")
			if err := verify(serve(t, k), string(secret["anchors.v1.pem"])); err != nil {
				t.Errorf("with only the recorded anchor: %v", err)
			}
			if !maps.EqualFunc(s.secrets[AuthoritySecret].Data, secret, bytes.Equal) {
				t.Error("the Secret has changed")
			}
			if got, want := s.configMaps[TrustConfigMap].Data, recorded.ConfigMaps[TrustConfigMap]; !maps.Equal(got, want) {
				t.Errorf("the ConfigMap has\n%v\nwant\n%v", got, want)
			}
		})
	})
}

func recordAnchors(t *testing.T) {
	s := newStore()
	k, _ := keeper(s, "aggregator-1")
	serve(t, k)
	released.Record(t, "authority.json", recordedObjects{
		Secrets:    map[string]map[string][]byte{AuthoritySecret: s.secrets[AuthoritySecret].Data},
		ConfigMaps: map[string]map[string]string{TrustConfigMap: s.configMaps[TrustConfigMap].Data},
	})
}
