package scraper

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestInheritedSeriesEndUnlessATargetContinuesThem(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		n.add("shop", "web", "a 1\n")
		n.scrape()
		h := n.Handover()
		h.Open[0].ID = "that of a reordered endpoint"
		h.Open[0].Series = append(h.Open[0].Series, labels.FromStrings("__name__", "b", "job", "web", "namespace", "shop"))
		gone := labels.FromStrings("__name__", "a", "job", "gone", "namespace", "shop")
		h.Open = append(h.Open, targets.OpenSeries{ID: "gone", Labels: labels.FromStrings("job", "gone"), Series: []labels.Labels{gone}})
		got := n.after(func() { n.Inherit(h) })
		n.want(got, map[string]string{`a{job="web"}`: "1", `b{job="web"}`: "stale", `a{job="gone"}`: "stale"})
	})
}

func TestOrphansExpire(t *testing.T) {
	now := time.Now()
	recent := labels.FromStrings("__name__", "recent")
	var o openSeries
	o.adopt([]labelled.Sample{
		staleMarker(labels.FromStrings("__name__", "old"), now.Add(-labelled.ScrapedLifetime-time.Second).UnixMilli()),
		staleMarker(recent, now.UnixMilli()),
	})
	o.expire(now)
	if got := o.all(); len(got) != 1 || got[0] != recent {
		t.Errorf("got %v, want %v", got, recent)
	}
}

func TestLargeTargetDoesNotDisplaceOthersFromAHandOver(t *testing.T) {
	escaped := targets.OpenSeries{ID: "escaped", Series: []labels.Labels{labels.FromStrings("a", strings.Repeat("<", 200))}}
	plain := targets.OpenSeries{ID: "plain", Series: []labels.Labels{labels.FromStrings("a", strings.Repeat("x", 400))}}
	if got := smallestWithin([]targets.OpenSeries{escaped, plain}, 1500); len(got) != 1 || got[0].ID != plain.ID {
		t.Errorf("got %v, want only the plain one", got)
	}
}
