package secure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

func namespacesUpTo(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("ns-%03d", i)
	}
	slices.Sort(names)
	return names
}

// boundIn lists by user name the namespaces with a RoleBinding. If nil, they are unknown.
type boundIn map[string][]string

func (b boundIn) Namespaces(u user.Info) (map[string]bool, bool) {
	bound := map[string]bool{}
	for _, name := range b[u.GetName()] {
		bound[name] = true
	}
	return bound, b != nil
}

// rightsIn returns the rights of users by name, in a cluster with so many namespaces.
func rightsIn(t *testing.T, api *slowAPI, namespaces int, bindings Bindings) func(name string) query.Rights {
	reviews, all := api.rights(t, historyRate), namespacesUpTo(namespaces)
	return func(name string) query.Rights {
		return rightsOf{&user.DefaultInfo{Name: name}, reviews, func(context.Context) Namespaces { return Namespaces{Active: all} }, bindings, nil}
	}
}

// Ten concurrent queries about all namespaces cost as many reviews as one, and report what
// they lack.
func TestReviewsOfAllNamespaces(t *testing.T) {
	bindings := boundIn{"tenant": {"ns-007", "ns-008", "gone"}, "platform": namespacesUpTo(maxNamespaces + 1)}
	for name, tt := range map[string]struct {
		namespaces int
		bindings   boundIn
		user       string
		reviews    int32
		want       string
	}{
		"no rights":                         {5000, bindings, "stranger", 1, "[] [no namespace is yours to see; those without a RoleBinding"},
		"a tenant":                          {5000, bindings, "tenant", 3, "[ns-007] [4999 of 5000 namespaces are left out; those without a RoleBinding"},
		"all rights":                        {5000, bindings, "autoscaler", 1, "[] [] <nil>"},
		"too many bindings":                 {5000, bindings, "platform", 1, "RoleBindings name you in 1001 namespaces, but a query checks your rights in at most 1000"},
		"unknown bindings, too many":        {5000, nil, "tenant", 1, "does not read RoleBindings, and the cluster has 5000 namespaces"},
		"unknown bindings":                  {1000, nil, "tenant", 1001, "[ns-007] [999 of 1000 namespaces are not yours to see] <nil>"},
		"a webhook's grant":                 {101, bindings, "guest", 1, "[] [no namespace is yours to see; those without a RoleBinding"},
		"a webhook's grant, few namespaces": {100, bindings, "guest", 101, "[ns-009] [99 of 100 namespaces are not yours to see] <nil>"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := &slowAPI{latency: 5 * time.Millisecond}
				api.grants = map[string][]string{"tenant": {"pods/ns-007"}, "guest": {"pods/ns-009"}}
				of := rightsIn(t, api, tt.namespaces, tt.bindings)
				var queries sync.WaitGroup
				for range 10 {
					queries.Go(func() {
						c := query.NewCaller(of(tt.user))
						seen, err := c.SeesPods(t.Context(), "")
						if got := fmt.Sprint(seen.Names, c.LeftOut(), err); !strings.Contains(got, tt.want) {
							t.Errorf("got %s, want %s", got, tt.want)
						}
					})
				}
				queries.Wait()
				if got := api.reviews.Load(); got != tt.reviews {
					t.Errorf("%d reviews, want %d", got, tt.reviews)
				}
				if seen, err := of("guest").Pods(t.Context(), "ns-009"); err != nil || !seen.Has("ns-009") {
					t.Errorf("a namespace that is named, without a RoleBinding: %v, %v", seen, err)
				}
			})
		})
	}
}

func TestIdleNamespaces(t *testing.T) {
	for name, tt := range map[string]struct {
		idle     int
		bindings boundIn
		want     string
	}{
		"few":                   {10, nil, "[ns-007 shop] [9 of 11 namespaces are not yours to see]"},
		"many, with bindings":   {5000, boundIn{"tenant": {"ns-007"}}, "[ns-007 shop] [4999 of 5001 namespaces are left out"},
		"many with the one":     {fewNamespaces, boundIn{"tenant": {"ns-007"}}, "[ns-007 shop] [99 of 101 namespaces are left out"},
		"many, without":         {5000, nil, "[shop] [5000 of 5001 namespaces are left out"},
		"the most, without":     {maxIdle, nil, "[ns-007 shop] [99 of 101 namespaces are not yours to see]"},
		"too many, without":     {maxIdle + 1, nil, "[shop] [101 of 102 namespaces are left out"},
		"too many with the one": {maxNamespaces, nil, "[shop] [1000 of 1001 namespaces are left out"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := new(slowAPI)
				api.grants = map[string][]string{"tenant": {"pods/shop", "pods/ns-007"}}
				known := func(context.Context) Namespaces {
					return Namespaces{Active: []string{"shop"}, Idle: namespacesUpTo(tt.idle)}
				}
				c := query.NewCaller(rightsOf{&user.DefaultInfo{Name: "tenant"}, api.rights(t, historyRate), known, tt.bindings, nil})
				seen, err := c.SeesPods(t.Context(), "")
				if got := fmt.Sprint(seen.Names, c.LeftOut()); err != nil || !strings.HasPrefix(got, tt.want) {
					t.Errorf("got %s, %v; want %s", got, err, tt.want)
				}
			})
		})
	}
}

func TestIdleNamespacesCountTowardsTheLimit(t *testing.T) {
	for active, want := range map[int]string{
		maxNamespaces - 1: "{false [night ns-007] 998 0}",
		maxNamespaces:     "{false [ns-007] 1000 1}",
	} {
		synctest.Test(t, func(t *testing.T) {
			api := new(slowAPI)
			api.grants = map[string][]string{"tenant": {"pods/ns-007", "pods/night"}}
			known := func(context.Context) Namespaces {
				return Namespaces{Active: namespacesUpTo(active), Idle: []string{"night"}}
			}
			rights := rightsOf{&user.DefaultInfo{Name: "tenant"}, api.rights(t, historyRate), known, nil, nil}
			seen, err := rights.Pods(t.Context(), "")
			if got := describe(seen); err != nil || got != want {
				t.Errorf("%d active namespaces: got %s, %v; want %s", active, got, err, want)
			}
		})
	}
}

func TestUnlistedNamespaces(t *testing.T) {
	for name, tt := range map[string]struct {
		bindings boundIn
		want     string
	}{
		"with bindings": {boundIn{"tenant": {"night", "shop", "unserved"}}, "[night shop] [this aggregator has no list of namespaces"},
		"without":       {nil, "[shop] [this aggregator has no list of namespaces"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := new(slowAPI)
				api.grants = map[string][]string{"tenant": {"pods/shop", "pods/night", "pods/unserved"}}
				known := func(context.Context) Namespaces {
					return Namespaces{Active: []string{"shop"}, Unlisted: true, Served: []string{"shop", "night"}}
				}
				c := query.NewCaller(rightsOf{&user.DefaultInfo{Name: "tenant"}, api.rights(t, historyRate), known, tt.bindings, nil})
				seen, err := c.SeesPods(t.Context(), "")
				if got := fmt.Sprint(seen.Names, c.LeftOut()); err != nil || !strings.HasPrefix(got, tt.want) {
					t.Errorf("got %s, %v; want %s", got, err, tt.want)
				}
			})
		})
	}
}

// A query that runs out of reviews fails, and does not return the namespaces found so far.
func TestLimitHidesNoNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(slowAPI)
		api.grants = map[string][]string{"tenant": {"pods/ns-000", "pods/ns-999"}}
		tenant := rightsIn(t, api, 1000, nil)("tenant")
		for i := range callerBurst / 2 {
			if _, err := tenant.Pods(t.Context(), fmt.Sprint("other-", i)); err != nil {
				t.Fatal(err)
			}
		}
		c := query.NewCaller(tenant)
		seen, err := c.SeesPods(t.Context(), "")
		if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.TooManyRequests || len(seen.Names) > 0 {
			t.Errorf("beyond the limit: %v, %v", seen, err)
		}
		time.Sleep(reviewTTL / 2)
		if _, again := c.SeesPods(t.Context(), ""); again != err {
			t.Errorf("later in the same request: %v, want %v", again, err)
		}
		if seen, err := tenant.Pods(t.Context(), ""); err != nil || !slices.Equal(seen.Names, []string{"ns-000", "ns-999"}) {
			t.Errorf("a later request: %v, %v", seen, err)
		}
	})
}

// Results are cached for a minute, and all namespaces are reviewed together before each one is.
func TestReviewsAreKeptForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(slowAPI)
		c.grants = map[string][]string{"tenant": {"pods/ns-007", "pods/ns-200"}}
		of := rightsIn(t, c, 300, nil)
		expect := func(step, name, namespace, want string, reviews int32) {
			t.Helper()
			c.reviews.Store(0)
			got, err := of(name).Pods(t.Context(), namespace)
			if body := fmt.Sprint(describe(got), " ", err != nil); body != want || c.reviews.Load() != reviews {
				t.Errorf("%s: %s by %d reviews, want %s by %d", step, body, c.reviews.Load(), want, reviews)
			}
		}
		expect("who may all", "autoscaler", "", "{true [] 0 0} false", 1)
		expect("one namespace", "tenant", "ns-007", "{false [ns-007] 0 0} false", 2)
		expect("another one", "tenant", "ns-008", "{false [] 0 0} false", 1)
		time.Sleep(30 * time.Second)
		expect("all", "tenant", "", "{false [ns-007 ns-200] 298 0} false", 298)
		c.grants["tenant"] = []string{"pods/ns-200"}
		time.Sleep(29 * time.Second)
		expect("all again", "tenant", "", "{false [ns-007 ns-200] 298 0} false", 0)
		time.Sleep(2 * time.Second)
		expect("a binding that is gone", "tenant", "ns-007", "{false [] 0 0} false", 2)
		expect("all but what is known", "tenant", "", "{false [ns-200] 299 0} false", 1)
		c.away.Store(true)
		expect("the API server away, and all known", "tenant", "", "{false [ns-200] 299 0} false", 0)
		expect("the API server away, and nothing known", "other", "ns-200", "{false [] 0 0} true", 0)
		time.Sleep(time.Minute)
		expect("the API server away for long", "tenant", "ns-200", "{false [] 0 0} true", 0)
	})
}
