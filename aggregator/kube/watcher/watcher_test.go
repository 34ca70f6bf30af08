package watcher_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	typedcore "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
)

// names is a store that keeps the names of nodes. It takes none that is called bad.
type names struct {
	mu   sync.Mutex
	kept map[string]bool
}

func (*names) Convert(n *corev1.Node) (string, error) {
	if n.Name == "bug" {
		panic("bug")
	}
	if n.Name == "bad" {
		return "", errors.New("bad")
	}
	return n.Name, nil
}

func (n *names) Set(name string) {
	if name == "store-bug" {
		panic("bug")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kept[name] = true
}

func (n *names) Delete(name string) {
	if name == "store-bug" {
		panic("bug")
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.kept, name)
}

func (n *names) Replace(list []string) {
	n.mu.Lock()
	n.kept = map[string]bool{}
	n.mu.Unlock()
	for _, name := range list {
		n.Set(name)
	}
}

// fixture is a store of nodes that follows a server, two a page.
type fixture struct {
	*testing.T
	*watcher.Watcher
	api   *watchertest.Server
	store names
	reg   *prometheus.Registry
	log   bytes.Buffer // from debugging on
	stop  func()       // and wait for it
}

// following runs a test in a bubble. Prepare comes before anyone asks.
func following(t *testing.T, prepare, test func(f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, api: watchertest.New(t), reg: prometheus.NewRegistry()}
		log := slog.New(slog.NewTextHandler(&f.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		f.Watcher = watcher.New("nodes", func() string { return "none" }, log, watcher.NewMetrics(f.reg))
		core, err := typedcore.NewForConfig(f.api.Config())
		if err != nil {
			t.Fatal(err)
		}
		prepare(f)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() {
			watcher.Run(ctx, f.Watcher, watcher.Source[*corev1.NodeList]{Client: core.Nodes(), PageSize: 2}, &f.store)
		})
		f.stop = func() {
			cancel()
			wg.Wait()
		}
		t.Cleanup(f.stop)
		test(f)
	})
}

func (f *fixture) want(step string, after time.Duration, want string) {
	f.Helper()
	time.Sleep(after) // of the bubble's clock
	synctest.Wait()
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	if got := strings.Join(slices.Sorted(maps.Keys(f.store.kept)), " "); got != want {
		f.Errorf("%s: kept %q, want %q", step, got, want)
	}
}

func node(name string) *corev1.Node { return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}} }

func TestFollow(t *testing.T) {
	following(t, func(f *fixture) {
		f.api.Set(node("a"), node("b"), node("c"))
	}, func(f *fixture) {
		f.want("pages", 0, "a b c")
		if asked := f.api.Requests(watchertest.NodesPath); len(asked) != 3 || asked[0].Get("limit") != "2" || asked[0].Has("resourceVersion") || asked[0].Get("timeout") != "30s" {
			t.Errorf("asked %v", asked)
		}
		f.api.Set(node("d"), node("bad"))
		f.want("added", 0, "a b c d")
		f.api.Remove(node("a"))
		f.api.Send(watchertest.NodesPath, watch.Event{Type: watch.Modified, Object: &corev1.Pod{}})
		f.want("deleted", 0, "b c d")
		f.api.Remove(node("bad"))
		f.api.Forget(node("b"))
		f.api.Send(watchertest.NodesPath, watch.Event{Type: watch.Error, Object: &apierrors.NewResourceExpired("too old").ErrStatus})
		f.want("listed anew", 5*time.Second, "c d")
		f.stop()
		if strings.Contains(f.log.String(), "level=WARN") || strings.Contains(f.log.String(), "level=ERROR") {
			t.Errorf("logged %s", &f.log)
		}
	})
}

func TestPanicDropsOnlyItsObject(t *testing.T) {
	following(t, func(f *fixture) {
		f.api.Set(node("a"), node("bug"), node("c"))
	}, func(f *fixture) {
		f.want("listed", 0, "a c")
		f.api.Set(node("bug"), node("d"))
		f.want("watched", 0, "a c d")
		f.stop()
		if n := strings.Count(f.log.String(), "name=bug panic=bug"); n != 2 {
			f.Errorf("%d panics were logged, want 2: %s", n, &f.log)
		}
	})
}

func TestPanicOfStoreDropsOnlyItsEvent(t *testing.T) {
	following(t, func(f *fixture) {
		f.api.Set(node("a"))
	}, func(f *fixture) {
		f.want("listed", 0, "a")
		f.api.Set(node("store-bug"), node("b"))
		f.api.Remove(node("store-bug"))
		f.api.Remove(node("a"))
		f.want("watched", 0, "b")
		f.stop()
		if n := strings.Count(f.log.String(), "name=store-bug panic=bug"); n != 2 {
			f.Errorf("%d panics were logged, want 2: %s", n, &f.log)
		}
	})
}

func TestPanicOfStoreFailsList(t *testing.T) {
	following(t, func(f *fixture) {
		f.api.Set(node("a"), node("store-bug"), node("z"))
	}, func(f *fixture) {
		f.want("failed", 0, "a")
		if _, failed := f.State(); failed == nil || !strings.Contains(failed.Hint(""), "is a bug") {
			f.Errorf("the failure is %v, want the panic", failed)
		}
		f.api.Forget(node("store-bug"))
		f.want("repeated", time.Minute, "a z")
		if _, failed := f.State(); failed != nil {
			f.Errorf("the failure is %v, want none", failed)
		}
	})
}

// Page 2 expires, again and again: all in one piece is not asked for.
func TestListExpires(t *testing.T) {
	following(t, func(f *fixture) {
		f.api.Set(node("a"), node("b"), node("c"))
		expired := watchertest.Status(apierrors.NewResourceExpired("the provided continue parameter is too old"))
		f.api.Intercept(watchertest.NodesPath, func(w http.ResponseWriter, r *http.Request) bool {
			return r.URL.Query().Has("continue") && expired(w, r)
		})
	}, func(f *fixture) {
		f.want("expired", 10*time.Minute, "")
		asked := f.api.Requests(watchertest.NodesPath)
		for _, q := range asked {
			if q.Get("limit") != "2" {
				t.Errorf("asked for %v", q)
			}
		}
		if len(asked) < 20 || len(asked) > 120 {
			t.Errorf("asked %d times in 10 minutes", len(asked))
		}
		if _, failed := f.State(); failed == nil || failed.Verb != "list" || failed.Err.Error() != "the list expired before its last page" ||
			failed.Hint("nodes") != " Check why the API server lists them so slowly." {
			t.Errorf("failed: %+v", failed)
		}
		f.api.Intercept(watchertest.NodesPath, nil)
		f.want("not any more", 2*time.Minute, "a b c")
		if _, failed := f.State(); failed != nil {
			t.Errorf("failed: %+v", failed)
		}
	})
}

func TestState(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "nodes"}, "", fmt.Errorf("no"))
	following(t, func(f *fixture) {
		f.api.Set(node("a"))
		f.api.SetDown(true)
		if last, failed := f.State(); !last.IsZero() || failed != nil {
			t.Errorf("at first: %v, %+v", last, failed)
		}
	}, func(f *fixture) {
		began := time.Now()
		f.want("down", time.Hour, "")
		last, failed := f.State()
		if !last.IsZero() || failed == nil || failed.Verb != "list" || !failed.Since.Equal(began) || failed.Hint("nodes") != " Check that this aggregator can reach the API server." {
			t.Errorf("down: %v, %+v", last, failed)
		}
		f.api.SetDown(false)
		f.want("up", 2*time.Minute, "a")
		if last, failed = f.State(); last.Before(began.Add(time.Hour)) || failed != nil {
			t.Errorf("up: %v, %+v", last, failed)
		}
		f.api.Intercept(watchertest.NodesPath, watchertest.ToWatches(watchertest.Status(forbidden)))
		f.api.Cut()
		f.want("no watch", time.Minute, "a")
		if last, failed = f.State(); time.Since(last) > time.Minute || failed == nil || failed.Verb != "watch" || failed.Hint("nodes") != " Grant this aggregator's service account list and watch on nodes." {
			t.Errorf("no watch: %v, %+v", last, failed)
		}
		f.api.Intercept(watchertest.NodesPath, nil)
		f.want("all is well", 2*time.Minute, "a")
		f.api.Send(watchertest.NodesPath, watch.Event{Type: watch.Bookmark, Object: node("")})
		synctest.Wait()
		if last, failed = f.State(); !last.Equal(time.Now()) || failed != nil {
			t.Errorf("all is well: %v, %+v", last, failed)
		}
		const want = `
# HELP rollcall_apiserver_contact_timestamp_seconds Unix time of the API server's last response or event for a resource, normally at most a minute ago; 0 if there was none.
# TYPE rollcall_apiserver_contact_timestamp_seconds gauge
rollcall_apiserver_contact_timestamp_seconds{resource="nodes"} 9.466887e+08
`
		if err := testutil.GatherAndCompare(f.reg, strings.NewReader(want), "rollcall_apiserver_contact_timestamp_seconds"); err != nil {
			t.Error(err)
		}
		f.stop()
		if got := strings.Count(f.log.String(), "level=WARN"); got != 2 {
			t.Errorf("%d warnings: %s", got, &f.log)
		}
	})
}

// Two users of one registry follow two resources.
func TestMetricsAreShared(t *testing.T) {
	reg := prometheus.NewRegistry()
	m := watcher.NewMetrics(reg)
	for _, resource := range []string{"nodes", "pods"} {
		watcher.New(resource, nil, slog.New(slog.DiscardHandler), m)
	}
	if n, err := testutil.GatherAndCount(reg); err != nil || n != 2*(1+4) {
		t.Errorf("%d series, %v", n, err)
	}
}

// After an outage, the API server no longer has the version at which a watch would resume.
func TestListFollowsSoonAfterALongOutage(t *testing.T) {
	following(t, func(f *fixture) {
		f.api.Set(node("a"))
	}, func(f *fixture) {
		f.want("before", time.Minute, "a")
		f.api.SetDown(true)
		f.api.Set(node("b"))
		f.want("during", 20*time.Minute, "a")
		f.api.Intercept(watchertest.NodesPath, watchertest.ToWatches(watchertest.Status(apierrors.NewResourceExpired("too old"))))
		f.api.SetDown(false)
		f.want("after", 15*time.Second, "a b")
	})
}
