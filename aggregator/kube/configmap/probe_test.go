package configmap

import (
	"errors"
	"testing"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

func TestProbe(t *testing.T) {
	api := &server{stored: &core.ConfigMap{ObjectMeta: meta.ObjectMeta{ResourceVersion: "1"}, BinaryData: map[string][]byte{key: []byte("register")}}}
	first, second := &Probe{ConfigMaps: api}, &Probe{ConfigMaps: api}
	// The first probe's second call sees the write of the other.
	for i, p := range []*Probe{first, second, first, second} {
		want := []string{"11", "111", "111", "1111"}[i]
		if err := p.Write(t.Context()); err != nil || api.stored.ResourceVersion != want {
			t.Errorf("call %d: got the version %s and %v, want %s", i, api.stored.ResourceVersion, err, want)
		}
	}
	if string(api.stored.BinaryData[key]) != "register" {
		t.Errorf("the register is now %q", api.stored.BinaryData[key])
	}

	api.err = apierrors.NewForbidden(core.Resource("configmaps"), ConfigMap, errors.New("no right"))
	if err := first.Write(t.Context()); !errors.Is(err, sharedstate.ErrNoStore) {
		t.Errorf("without the right, got %v", err)
	}
	api.err = apierrors.NewInternalError(errors.New("etcdserver: mvcc: database space exceeded"))
	if err := first.Write(t.Context()); err == nil || errors.Is(err, sharedstate.ErrNoStore) {
		t.Errorf("with a full etcd, got %v", err)
	}
}
