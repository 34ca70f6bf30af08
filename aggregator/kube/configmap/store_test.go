package configmap

import (
	"context"
	"errors"
	"testing"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// A server holds one ConfigMap. If err is set, it fails every request.
type server struct {
	stored *core.ConfigMap
	err    error
}

func (s *server) Get(context.Context, string, meta.GetOptions) (*core.ConfigMap, error) {
	return s.stored.DeepCopy(), s.err
}

func (s *server) Update(_ context.Context, c *core.ConfigMap, _ meta.UpdateOptions) (*core.ConfigMap, error) {
	if s.err != nil {
		return nil, s.err
	}
	if c.ResourceVersion != s.stored.ResourceVersion {
		return nil, apierrors.NewConflict(core.Resource("configmaps"), c.Name, errors.New("changed"))
	}
	s.stored = c.DeepCopy()
	s.stored.ResourceVersion += "1"
	return s.stored, nil
}

func TestStore(t *testing.T) {
	api := &server{stored: &core.ConfigMap{ObjectMeta: meta.ObjectMeta{Name: ConfigMap, ResourceVersion: "1", Labels: map[string]string{"app": "rollcall"}}}}
	s, ctx := New(api), t.Context()
	content, version, err := s.Load(ctx)
	if err = errors.Join(err, s.Save(ctx, []byte("first"), version)); err != nil || len(content) > 0 {
		t.Fatalf("got %q, %v", content, err)
	}
	if err := s.Save(ctx, []byte("second"), version); !errors.Is(err, sharedstate.ErrConflict) {
		t.Errorf("a write of an old version returned %v", err)
	}
	if content, version, _ = s.Load(ctx); string(content) != "first" || api.stored.Labels["app"] != "rollcall" {
		t.Errorf("got %+v", api.stored)
	}
	for _, api.err = range []error{
		apierrors.NewNotFound(core.Resource("configmaps"), ConfigMap),
		apierrors.NewForbidden(core.Resource("configmaps"), ConfigMap, errors.New("no right")),
	} {
		_, _, err := s.Load(ctx)
		if saved := s.Save(ctx, nil, version); !errors.Is(err, sharedstate.ErrNoStore) || !errors.Is(saved, sharedstate.ErrNoStore) {
			t.Errorf("got %v and %v", err, saved)
		}
	}
}
