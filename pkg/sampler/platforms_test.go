package sampler

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// In these summaries, NOW is the time of the request, and TOTAL is a counter that grows by a
// quarter of a core.
const (
	// windowsSummary has the shape of pkg/kubelet/winstats and pkg/kubelet/stats in Kubernetes. The node has
	// no default interface, and its virtual switch counts the same bytes again. A pod's values are sums
	// of its containers', with 0 for those that they lack.
	windowsSummary = `{"node":{"nodeName":"win","startTime":"1999-12-31T00:00:00Z",
		"systemContainers":[{"name":"pods","startTime":"NOW","cpu":{"time":null},"memory":{"time":null}}],
		"cpu":{"time":"NOW","usageNanoCores":250000000,"usageCoreNanoSeconds":TOTAL},
		"memory":{"time":"NOW","availableBytes":6000,"usageBytes":3000,"workingSetBytes":2000,"rssBytes":0,"pageFaults":0,"majorPageFaults":0},
		"network":{"time":"NOW","name":"","interfaces":[
			{"name":"Hyper-V Virtual Ethernet Adapter","rxBytes":60,"rxErrors":0,"txBytes":20,"txErrors":0},
			{"name":"Microsoft Hyper-V Network Adapter","rxBytes":70,"rxErrors":0,"txBytes":30,"txErrors":0},
			{"name":"Hyper-V Virtual Switch Extension Adapter","rxBytes":70,"rxErrors":0,"txBytes":30,"txErrors":0}]}},
	"pods":[{"podRef":{"name":"iis","namespace":"shop","uid":"1"},"startTime":"1999-12-31T01:00:00Z",
		"containers":[{"name":"web","startTime":"1999-12-31T01:00:00Z",
			"cpu":{"time":"NOW","usageCoreNanoSeconds":TOTAL},"memory":{"time":"NOW","workingSetBytes":500}}],
		"cpu":{"time":"NOW","usageNanoCores":0,"usageCoreNanoSeconds":TOTAL},
		"memory":{"time":"NOW","availableBytes":0,"usageBytes":0,"workingSetBytes":500,"rssBytes":0,"pageFaults":0,"majorPageFaults":0},
		"network":{"time":"NOW","name":"cid-1","rxBytes":9,"txBytes":4,"interfaces":[{"name":"cid-1","rxBytes":9,"txBytes":4},{"name":"cid-1","rxBytes":9,"txBytes":4}]}}]}`

	// fargateSummary is that of a Linux kubelet with one pod.
	fargateSummary = `{"node":{"nodeName":"fargate-1","startTime":"1999-12-31T00:00:00Z",
		"cpu":{"time":"NOW","usageNanoCores":250000000,"usageCoreNanoSeconds":TOTAL},"memory":{"time":"NOW","usageBytes":900,"workingSetBytes":800,"rssBytes":700}},
	"pods":[{"podRef":{"name":"api","namespace":"shop","uid":"1"},"startTime":"1999-12-31T01:00:00Z","containers":[{"name":"web","startTime":"1999-12-31T01:00:00Z",
		"cpu":{"time":"NOW","usageNanoCores":250000000,"usageCoreNanoSeconds":TOTAL},"memory":{"time":"NOW","usageBytes":600,"workingSetBytes":500,"rssBytes":0}}],
		"memory":{"time":"NOW","usageBytes":600,"workingSetBytes":500,"rssBytes":0}}]}`

	// virtualSummary has the shape of virtual-kubelet/azure-aci. That provider reports nothing for the
	// node, and a rate of 0 within a second of another client's request.
	virtualSummary = `{"node":{"nodeName":"virtual","startTime":null},"pods":[%s]}`
	virtualPod     = `{"podRef":{"name":"job","namespace":"shop","uid":"1"},"startTime":"1999-12-31T01:00:00Z",
		"containers":[{"name":"web","startTime":"1999-12-31T01:00:00Z","cpu":{%s},"memory":{"time":"NOW","workingSetBytes":500}}]}`
)

// A summary is a transport that returns itself.
type summary string

func (s summary) RoundTrip(*http.Request) (*http.Response, error) {
	w, now := httptest.NewRecorder(), time.Now()
	fmt.Fprint(w, strings.NewReplacer("NOW", now.UTC().Format(time.RFC3339), "TOTAL", fmt.Sprint(now.Unix()*250e6)).Replace(string(s)))
	return w.Result(), nil
}

func TestPlatforms(t *testing.T) {
	virtual := func(cpu string) string { return fmt.Sprintf(virtualSummary, fmt.Sprintf(virtualPod, cpu)) }
	const onlyContainer = "/:; job/web: cpu=250000000 set=500"
	for name, tt := range map[string]struct{ summary, want string }{
		"Windows":               {windowsSummary, "/: cpu=250000000 set=2000 usage=3000 rx=70; iis/: cpu=250000000 set=500 rx=9; iis/web: cpu=250000000 set=500"},
		"Fargate":               {fargateSummary, "/: cpu=250000000 set=800 usage=900 rss=700; api/: set=500 usage=600 rss=0; api/web: cpu=250000000 set=500 usage=600 rss=0"},
		"virtual, rate of 0":    {virtual(`"time":"NOW","usageNanoCores":0,"usageCoreNanoSeconds":TOTAL`), onlyContainer},
		"virtual, no rate":      {virtual(`"time":"NOW","usageCoreNanoSeconds":TOTAL`), onlyContainer},
		"virtual, no counter":   {virtual(`"time":"NOW","usageNanoCores":250000000`), onlyContainer},
		"virtual, without pods": {fmt.Sprintf(virtualSummary, ""), "/:"},
		"virtual, stale":        {virtual(`"time":"1999-12-31T23:00:00Z","usageNanoCores":250000000`), "stale"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ring := &fakeRing{missed: map[int64]string{}}
				client := kubelet.NewProxied(summary(tt.summary), "https://kubelet.invalid/stats/summary", time.Second)
				s := New(Config{Node: "node-1", Resolution: 15 * time.Second}, client, ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
				runFor(t, s, time.Minute)
				got := describeScrape(ring.last)
				if err := s.Status().Err; err != nil && strings.Contains(err.Error(), "minutes old") {
					got += "stale"
				}
				if got != tt.want {
					t.Errorf("got  %s\nwant %s", got, tt.want)
				}
			})
		})
	}
}

func describeScrape(s model.Scrape) string {
	names := []string{"cpu", "set", "usage", "rss", "rx"}
	var all []string
	for _, g := range s.Groups {
		for _, sample := range g.Samples {
			text := g.Pod.Name + "/" + sample.Name + ":"
			for i, m := range []model.Metric{model.CPU, model.WorkingSet, model.Usage, model.RSS, model.NetworkRx} {
				if v, ok := sample.Get(m); ok {
					text += fmt.Sprintf(" %s=%d", names[i], v)
				}
			}
			all = append(all, text)
		}
	}
	return strings.Join(all, "; ")
}
