package authority

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	registration "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
)

// namespaces are those of an API server, of which one may be asked for.
type namespaces struct {
	t  *testing.T
	mu sync.Mutex

	object  core.Namespace
	watches []*watch.RaceFreeFakeWatcher
}

func newNamespaces(t *testing.T) *namespaces {
	return &namespaces{t: t, object: core.Namespace{ObjectMeta: meta.ObjectMeta{Name: "rollcall", ResourceVersion: "1"}}}
}

func (n *namespaces) List(_ context.Context, opts meta.ListOptions) (*core.NamespaceList, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.only(opts)
	return &core.NamespaceList{ListMeta: meta.ListMeta{ResourceVersion: "1"}, Items: []core.Namespace{n.object}}, nil
}

func (n *namespaces) Watch(_ context.Context, opts meta.ListOptions) (watch.Interface, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.only(opts)
	w := watch.NewRaceFreeFake()
	n.watches = append(n.watches, w)
	return w, nil
}

func (n *namespaces) only(opts meta.ListOptions) {
	if opts.FieldSelector != "metadata.name=rollcall" {
		n.t.Errorf("asked for %q", opts.FieldSelector)
	}
}

// delete begins to delete it, as Kubernetes does: it stays until it is empty.
func (n *namespaces) delete() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.object.DeletionTimestamp, n.object.ResourceVersion = new(meta.Now()), "2"
	for _, w := range n.watches {
		w.Modify(n.object.DeepCopy())
	}
}

// With its namespace the APIService goes, if it is ours, and not before its owner had the
// time to delete it himself.
func TestWithdrawal(t *testing.T) {
	relabel := func(o *registration.APIService) { o.Labels = map[string]string{"changed": time.Now().String()} }
	for name, tt := range map[string]struct {
		before, meanwhile, after func(*registration.APIService)
		left                     string // the Service that is named in the end
	}{
		"ours":                         {before: rollcall},
		"ours since a moment":          {before: metricsServer, meanwhile: rollcall},
		"ours, and changed":            {before: rollcall, meanwhile: relabel},
		"ours, and applied again":      {before: rollcall, after: rollcall},
		"somebody else's":              {before: metricsServer, left: "kube-system/metrics-server"},
		"somebody else's since then":   {before: rollcall, meanwhile: metricsServer, left: "kube-system/metrics-server"},
		"somebody else's after it all": {before: rollcall, after: metricsServer, left: "kube-system/metrics-server"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				objects, both, n := newStore(), newBothVersions(t), newNamespaces(t)
				s := both.v1beta1
				both.v1.change(rollcall)
				for _, aggregator := range []string{"aggregator-1", "aggregator-2"} {
					registeredIn(t, n, both, looked(t, objects, aggregator), slog.New(slog.DiscardHandler))
				}
				service := func() string {
					synctest.Wait()
					return serviceOf(&registration.APIService{Spec: s.spec()})
				}
				s.change(tt.before)
				was := service()
				time.Sleep(time.Hour)
				if got := service(); got != was {
					t.Fatalf("names %q, long before the namespace is deleted", got)
				}
				n.delete()
				time.Sleep(withdrawAfter - time.Millisecond)
				if got := service(); got != was {
					t.Errorf("names %q before its owner could delete it", got)
				}
				if tt.meanwhile != nil {
					s.change(tt.meanwhile)
				}
				time.Sleep(2 * withdrawEvery) // within the 5 s
				if tt.after != nil {
					s.change(tt.after)
					time.Sleep(2 * withdrawEvery)
				}
				if got := service(); got != tt.left {
					t.Errorf("names %q in the end, want %q", got, tt.left)
				}
				if left := both.v1.spec().Service; left != nil {
					t.Errorf("v1 still names %v", left)
				}
			})
		})
	}
}

func TestWithdrawalOfCustomMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newBothGroups(t)
		s.customV1beta1.change(prometheusAdapter)
		s.customV1beta2.change(rollcall)
		n := newNamespaces(t)
		registeredIn(t, n, s, looked(t, newStore(), "aggregator-1"), slog.New(slog.DiscardHandler))
		n.delete()
		time.Sleep(withdrawAfter + withdrawEvery)
		synctest.Wait()
		if s.customV1beta1.spec().Service == nil {
			t.Error("the adapter's APIService was deleted")
		}
		if left := s.customV1beta2.spec().Service; left != nil {
			t.Errorf("v1beta2 still names %v", left)
		}
	})
}

func TestWithdrawalOfExternalMetrics(t *testing.T) {
	for name, tt := range map[string]struct {
		provider func(*registration.APIService)
		remains  bool
	}{
		"ours":   {rollcall, false},
		"KEDA's": {keda, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newWithExternal(t)
				s.external.change(tt.provider)
				n := newNamespaces(t)
				registeredIn(t, n, s, looked(t, newStore(), "aggregator-1"), slog.New(slog.DiscardHandler))
				n.delete()
				time.Sleep(withdrawAfter + withdrawEvery)
				synctest.Wait()
				if remains := s.external.spec().Service != nil; remains != tt.remains {
					t.Errorf("the APIService remains: %t", remains)
				}
			})
		})
	}
}
