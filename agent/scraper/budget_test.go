package scraper

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func (n *node) wantEmptyBudget() {
	n.t.Helper()
	b := n.budget
	if b.node.charged != (usage{}) || b.confined.charged != (usage{}) || b.spareNames.Load() != 0 || b.spareLines.Load() != 0 {
		n.t.Errorf("the budget still has %+v, %d bytes of names and %d of lines", b.node.charged, b.spareNames.Load(), b.spareLines.Load())
	}
}

func TestNamespaceUsesWhatIsFree(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", manySeries("a", 0, 12_000))
		n.scrape()
		n.wantNeverDown(web)
		n.wantMarkers()
	})
}

func TestGrowthTakesDownOnlyTheLargerTarget(t *testing.T) {
	for name, c := range map[string]struct {
		cfg       Config
		namespace string
		trusted   bool
		want, why string
	}{
		"limit of the namespace": {Config{MaxNamespaceSeries: 900}, "shop", false, "namespace shop on this node exceed 900 series", "namespace"},
		"confined share":         {Config{MaxSeries: 1000}, "shop", false, "on this node exceed 900 series", "node"},
		"two namespaces":         {Config{MaxSeries: 1000}, "bank", false, "on this node exceed 900 series", "node"},
		"trusted neighbour":      {Config{MaxSeries: 900}, "kube-system", true, "on this node exceed 900 series", "node"},
	} {
		for _, grown := range []int{152, 400} { // The cache has room for the first.
			t.Run(fmt.Sprint(name, " ", grown), func(t *testing.T) {
				onNode(t, c.cfg, func(n *node) {
					cart := n.add("shop", "cart", manySeries("a", 0, 150))
					search := n.add(c.namespace, "search", manySeries("a", 0, 749))
					search.Confined = !c.trusted
					n.scrape()
					n.wantMarkers()

					cart.returns(manySeries("a", 0, grown))
					got := n.scrape()
					n.want(got, map[string]string{`a{id="151", job="cart"}`: "1"})
					if prefix := strings.TrimPrefix(c.namespace+"/", "shop/"); got[prefix+`a{id="0", job="search"}`] != "stale" {
						t.Error("the series of the larger target have not ended")
					}
					search.returns(manySeries("a", 0, 800))
					n.scrapes(3)
					n.wantStatus(search, targets.HealthDown, c.want)
					n.wantMarkers("search: " + c.why)

					search.returns(manySeries("a", 0, 500))
					n.scrape()
					n.wantStatus(search, targets.HealthUp, "")
					n.wantMarkers("search: " + c.why + ", ended")
					n.wantNeverDown(cart)

					n.list.Targets = nil
					n.scrape()
					n.wantEmptyBudget()
				})
			})
		}
	}
}

// The newcomer is smaller than its neighbour when the node becomes full.
func TestLargerNewcomerDisplacesNoTarget(t *testing.T) {
	for _, size := range []int{701, 5000} {
		onNode(t, Config{MaxSeries: 1000}, func(n *node) {
			first := n.add("shop", "first", manySeries("a", 0, 700))
			n.scrape()
			second := n.add("bank", "second", manySeries("small", 0, 1)+manySeries("large", 0, size-1))
			n.scrapes(3)
			n.wantNeverDown(first)
			n.wantStatus(second, targets.HealthDown, "exceed 900 series")
			if got := fmt.Sprint(n.status(second).Largest); got != fmt.Sprintf("[{large %d} {small 1}]", size-1) {
				t.Errorf("the largest metrics are %s", got)
			}
		})
	}
}

func TestAllPartsOfTheUsageAreShared(t *testing.T) {
	same := func(count int) string {
		return strings.ReplaceAll(manySeries("a", 0, count), "{", `{b="`+strings.Repeat("x", 3000)+`",`)
	}
	distinct := func(count int) string {
		return strings.ReplaceAll(manySeries("a", 0, count), `id="`, `id="`+strings.Repeat("x", 3000))
	}
	for name, c := range map[string]struct {
		large, small, want string
	}{
		"labels": {same(500), same(250), "KiB of labels"},
		"text":   {distinct(130), distinct(70), "KiB of distinct names"},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{MaxSeries: 5000}, func(n *node) {
				many := n.add("web", "many", manySeries("a", 0, 1000))
				large := n.add("bank", "large", c.large)
				n.scrape()
				n.wantStatus(large, targets.HealthUp, "")
				small := n.add("shop", "small", c.small)
				n.scrapes(2)
				n.wantStatus(large, targets.HealthDown, c.want)
				n.wantNeverDown(small)
				n.wantNeverDown(many)
			})
		})
	}
}

func TestSimilarTargetsDoNotTakeTurns(t *testing.T) {
	onNode(t, Config{MaxSeries: 1000}, func(n *node) {
		first := n.add("shop", "first", manySeries("a", 0, 600))
		n.scrape()
		second := n.add("bank", "second", manySeries("a", 0, 601))
		for _, size := range []int{601, 590, 610, 580} {
			second.returns(manySeries("a", 0, size))
			n.scrape()
		}
		n.wantNeverDown(first)

		n.list.Targets = n.list.Targets[1:]
		n.scrape()
		n.wantStatus(second, targets.HealthUp, "")
	})
}

func TestDisplacedTargetThatIsDownGetsNoMarker(t *testing.T) {
	onNode(t, Config{MaxSeries: 1000}, func(n *node) {
		large := n.add("shop", "large", manySeries("a", 0, 800))
		n.scrape()
		large.handles(http.NotFound)
		n.scrape()
		small := n.add("shop", "small", manySeries("a", 0, 300))
		n.scrapes(2)
		n.wantNeverDown(small)
		n.wantStatus(large, targets.HealthDown, "404")
		n.wantMarkers()
		if got := n.budget.series(); got != 300 {
			t.Errorf("the budget has %d series, want 300", got)
		}
	})
}

func TestDisplacedTargetIsInterrupted(t *testing.T) {
	onNode(t, Config{MaxSeries: 1000}, func(n *node) {
		large := n.add("shop", "large", manySeries("a", 0, 800))
		large.Interval, large.Timeout = time.Minute, time.Minute
		n.scrapes(2)
		hangs := make(chan struct{}, 1)
		large.handles(func(_ http.ResponseWriter, r *http.Request) {
			signal(hangs)
			<-r.Context().Done()
		})
		<-hangs
		small := n.add("shop", "small", manySeries("a", 0, 300))
		n.scrape()
		n.wantNeverDown(small)
		n.wantStatus(large, targets.HealthDown, "exceed 900 series")
		if got := n.budget.series(); got != 300 {
			t.Errorf("the budget has %d series, want 300", got)
		}
	})
}

func TestRoomIsKeptIfTheSecondRequestIsTooSlow(t *testing.T) {
	onNode(t, Config{MaxSeries: 1000}, func(n *node) {
		n.add("shop", "large", manySeries("a", 0, 800))
		n.scrape()
		slow := n.add("shop", "slow", "")
		slow.handles(func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-r.Context().Done():
			case <-time.After(6 * time.Second):
			}
			_, _ = w.Write([]byte(manySeries("a", 0, 300)))
		})
		n.scrapes(2)
		if ups := n.ups(slow); ups[0].V != 0 || ups[1].V != 1 {
			t.Errorf("got %v, want one failure", ups)
		}
		n.wantMarkers("large: node", "slow: room, ended")
	})
}

// A restart may change a label of all series.
func TestTargetReplacesAllSeriesNearTheLimit(t *testing.T) {
	onNode(t, Config{MaxNamespaceSeries: 100}, func(n *node) {
		web := n.add("shop", "web", manySeries("a", 0, 80))
		n.scrape()
		web.returns(manySeries("a", 1000, 80))
		n.want(n.scrape(), map[string]string{`a{id="0", job="web"}`: "stale", `a{id="1079", job="web"}`: "1"})
		n.wantNeverDown(web)
		if got := n.budget.series(); got != 80 {
			t.Errorf("the budget has %d series, want 80", got)
		}
	})
}

func TestTargetIsRequestedOncePerScrape(t *testing.T) {
	for _, size := range []int{900, 901, 5000} {
		onNode(t, Config{MaxSeries: 1000}, func(n *node) {
			var requests atomic.Int64
			web := n.add("shop", "web", "")
			web.handles(func(w http.ResponseWriter, _ *http.Request) {
				_, _ = w.Write([]byte(manySeries("a", int(requests.Add(1)), size)))
			})
			n.scrapes(3)
			if got, want := int(requests.Load()), len(n.ups(web)); got != want {
				t.Errorf("%d series took %d requests for %d scrapes", size, got, want)
			}
		})
	}
}

func TestCacheWithoutAShareGivesWay(t *testing.T) {
	b := newBudget(Config{MaxSeries: 1000})
	stalled := b.open("bank", true)
	interrupted := stalled.watch(t.Context())
	if !stalled.grow(usage{series: 990}) {
		t.Fatal("an empty node has no room")
	}
	small := b.open("shop", true)
	small.watch(t.Context())
	if err := small.claim(usage{series: 100}); err != nil || interrupted.Err() == nil {
		t.Fatalf("the claim returned %v, and the other scrape %v", err, interrupted.Err())
	}
	if !small.grow(usage{series: 105}) {
		t.Error("the share does not allow for an estimate that is a little low")
	}
}

func TestDisplacementByAnotherNamespaceIsNoChurn(t *testing.T) {
	for by, want := range map[string]int{"shop": 0, "bank": 800} {
		b := newBudget(Config{MaxSeries: 1000})
		large, small := b.open("bank", true), b.open(by, true)
		large.watch(t.Context())
		large.grow(usage{series: 800})
		if err := errors.Join(large.claim(usage{}), small.claim(usage{series: 200})); err != nil {
			t.Fatal(err)
		}
		large.release()
		if got := large.namespace.churn.ended.series; got != want {
			t.Errorf("displaced by %s, it has replaced %d series, want %d", by, got, want)
		}
	}
}

func TestShortLabelsCountForTheirPlaceInABlock(t *testing.T) {
	if got := labelBytes(labels.FromStrings("a", "1", "b", "2")); got != 2*minLabelBytes {
		t.Errorf("got %d bytes", got)
	}
}

func TestStatusHasTheLimits(t *testing.T) {
	for ofNamespace, want := range map[int]targets.SeriesLimits{
		0:   {Namespace: 900, Node: 900, NodeSeries: 180},
		200: {Namespace: 200, Node: 900, NodeSeries: 180},
	} {
		onNode(t, Config{MaxSeries: 1000, MaxNamespaceSeries: ofNamespace}, func(n *node) {
			web := n.add("shop", "web", manySeries("a", 0, 100))
			n.add("bank", "db", manySeries("a", 0, 80))
			n.scrape()
			if got := n.status(web).Limits; got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestLargestNamespace(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		want := func(namespace string) {
			t.Helper()
			n.scrape()
			if got := n.LargestNamespace(); got != namespace {
				t.Errorf("got %q, want %q", got, namespace)
			}
		}
		want("")
		n.add("shop", "web", manySeries("a", 0, 100))
		db := n.add("bank", "db", manySeries("a", 0, 80))
		want("shop")
		db.churns(80)
		want("bank")
	})
}
