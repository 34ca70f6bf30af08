package scraper

import (
	"io"
	"net/http"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestCollectingTwiceIsNoted(t *testing.T) {
	const first = "podMonitor/shop/web/0"
	for name, c := range map[string]struct{ pool, path, text, want string }{
		"a mesh":            {"annotation/kubernetes-pods", "/merged", "requests 1\nproxy 1\n", "also by annotation/kubernetes-pods; remove one of the two, or set scrape.annotations=false"},
		"another monitor":   {"serviceMonitor/shop/web/0", "", "", "also by serviceMonitor/shop/web/0"},
		"two Services":      {first, "", "", "several Services"},
		"a sidecar":         {"podMonitor/shop/proxy/0", "/proxy", "go_goroutines 1\n", ""},
		"another endpoint":  {"podMonitor/shop/web/1", "/second", "requests 1\n", ""},
		"another parameter": {"podMonitor/shop/other/0", "/probe?target=b", "requests 1\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{}, func(n *node) {
				web := n.add("shop", "web", "")
				web.Pool = first
				web.handles(func(w http.ResponseWriter, r *http.Request) {
					text := c.text
					if r.URL.Path == "/metrics" {
						text = "requests 1\ngo_goroutines 1\n"
					}
					_, _ = io.WriteString(w, text)
				})
				second := *web.Target
				second.Pool = c.pool
				second.URL += c.path
				second.Labels = labels.FromStrings("job", "second", "namespace", "shop")
				n.list.Targets = append(n.list.Targets, &second)
				n.list.Pools = map[string]*targets.Pool{first: web.pool, c.pool: web.pool}
				n.scrape()
				n.wantNote(web, c.want)
			})
		})
	}
}

func TestProbesRepeatOnlyWithTheSameURL(t *testing.T) {
	const prober = "http://blackbox:9115/probe?"
	first := &targets.Target{Pool: "probe/monitoring/a", URL: prober + "module=http&target=shop", Labels: labels.FromStrings("job", "a")}
	for query, want := range map[string]bool{
		"module=http&target=shop": true,
		"module=icmp&target=shop": false,
		"module=http&target=bank": false,
	} {
		second := &targets.Target{Pool: "probe/monitoring/b", URL: prober + query, Labels: labels.FromStrings("job", "b")}
		if got := mayRepeat(first, second); got != want {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
}
