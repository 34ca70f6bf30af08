package delivery

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// addCatalog reports a target of a namespace to the catalog, and returns whether that fetched its metrics.
func addCatalog(c *Catalog, namespace string, metrics ...targets.Metric) (fetched bool) {
	c.add([]targets.Catalog{{Namespace: namespace, Hash: metrics[0].Name}}, func(string) ([]targets.Metric, error) {
		fetched = true
		return metrics, nil
	})
	return fetched
}

func TestCatalogKeepsOnlyRecentMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, lasting := newCatalog(), targets.Metric{Name: "lasting"}
		addCatalog(c, "shop", targets.Metric{Name: "ended"})
		for range keepFor / refetchAfter {
			if !addCatalog(c, "shop", lasting) || addCatalog(c, "shop", lasting) {
				t.Fatal("want one fetch each hour")
			}
			if !c.Has("", "ended") {
				t.Fatal("a metric is forgotten early")
			}
			time.Sleep(refetchAfter)
			c.expire()
		}
		if c.Has("", "ended") || !c.Has("", "lasting") {
			t.Errorf("got %v", c.names)
		}
	})
}

func TestCatalogSeparatesNamespaces(t *testing.T) {
	c := newCatalog()
	var flood []targets.Metric
	for i := range maxBytes / 1000 {
		flood = append(flood, targets.Metric{Name: fmt.Sprint("m", i), Help: strings.Repeat("x", 1000)})
	}
	addCatalog(c, "evil", flood...)
	addCatalog(c, "shop", targets.Metric{Name: "m0", Help: "Orders."})
	got := c.Metrics(func(namespace string) bool { return namespace == "shop" })
	if len(got) != 1 || got["m0"].Help != "Orders." {
		t.Errorf("got %d metrics, and m0 is %.100v", len(got), got["m0"])
	}
	if c.bytes > maxNamespaceBytes+1000 {
		t.Errorf("the catalog has %d bytes", c.bytes)
	}
}

func TestCatalogHidesTheMetricsOfOtherTenants(t *testing.T) {
	c := newCatalog()
	addCatalog(c, "shop", targets.Metric{Name: "orders"})
	addCatalog(c, "vault", targets.Metric{Name: "secrets"})
	c.addMetrics(targets.Catalog{Namespace: "ingress", Trusted: true}, []targets.Metric{{Name: "requests"}})
	for metric, want := range map[string]bool{"orders": true, "requests": true, "secrets": false, "unknown": false} {
		if got := c.Has("shop", metric); got != want {
			t.Errorf("shop has %s: %t, want %t", metric, got, want)
		}
	}
}
