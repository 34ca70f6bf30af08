package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// The values and the growth of claims and of file systems take one request each.
func TestVolumesShareRequests(t *testing.T) {
	t.Parallel()
	const maxRequests = 4
	var claims []watchertest.Object
	for name, kind := range map[string]string{"full": "93 % full", "half": "half full", "raw": "raw block"} {
		meta := metav1.ObjectMeta{Namespace: "shop", Name: name, Annotations: map[string]string{"volume": kind}}
		claims = append(claims, &core.PersistentVolumeClaim{ObjectMeta: meta})
	}
	withChurn(t, 0, 1, func(c *churn) {
		c.advance(700)
		c.large.requests.Store(0)
		w := c.all[0].respond("/api/v1/volume")
		requests := c.large.requests.Load()
		var list apiv1.VolumeList
		if err := json.Unmarshal(w.Body.Bytes(), &list); err != nil || w.Code != http.StatusOK {
			c.t.Fatalf("status %d: %s", w.Code, w.Body)
		}
		var got []string
		for _, v := range list.Volumes {
			got = append(got, fmt.Sprintf("%s%s %s %.2f %.2f", v.Namespace, v.Node, v.Name, v.Used, v.InodesUsed))
		}
		if want := "…shop full 0.93 0.10, shop half 0.50 0.10, node-1 / 0.10 0.10…"; !like(strings.Join(got, ", "), want) || list.Total != 5 {
			c.t.Errorf("got %q, want %q", got, want)
		}
		c.t.Logf("the node has received %d requests for %q", requests, got)
		if requests > maxRequests {
			c.t.Errorf("want at most %d requests", maxRequests)
		}
	}, func(c *churn) {
		c.apis = c.apis[:1] // one aggregator
		c.large = new(largeness)
		n := c.join("node-1")
		n.asks = withVolumes{n.standIn, claims}
		for _, source := range labelled.Sources() {
			n.sources = append(n.sources, resourceSource{name: source})
		}
		c.listed.Set(placement.Node{Name: n.name, Created: time.Now()})
		n.start()
	})
}
