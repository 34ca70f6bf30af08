package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

func TestSplit(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/api/v1/workload/shop/Deployment/cart", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"coverage":{"complete":true},"workloads":[{"revisions":[{"first":100},{"first":200,"current":true}],"trafficCharts":[{"figure":"rate","query":"9"},
			{"figure":"rate","by":"endpoint","query":"6"},{"figure":"errors","by":"endpoint","query":"0.04"},{"figure":"p95","by":"endpoint","query":"NaN"}]}]}`)
	})
	mux.HandleFunc("/api/v1/query", func(w http.ResponseWriter, r *http.Request) {
		value := r.FormValue("query")
		if r.FormValue("time") == "200" && value == "0.04" {
			value = "0.002"
		}
		fmt.Fprintf(w, `{"status":"success","warnings":["node-1 is missing"],
			"data":{"resultType":"vector","result":[{"metric":{"uri":"/pay"},"value":[0,%q]}]}}`, value)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	for flags, want := range map[string]string{
		"": "/pay 6.0 6.0 4.0% 0.20% - -", "--no-headers": "/pay 6.0 4.0% - Some", "-o wide": "before the rollout at Jan 01 00:03",
		"-o csv": "/pay,6,0.04,,,6,0.002,,", "-o json": `"complete": false`,
	} {
		got := call(t.Context(), false, strings.Fields("workload deploy/cart -n shop --by endpoint --server "+server.URL+" "+flags)...)
		if !strings.Contains(strings.Join(strings.Fields(got), " "), want) || !strings.Contains(got, "node-1 is missing") {
			t.Errorf("with %q, got\n%s\nwant %q and the warning", flags, got, want)
		}
	}
}

func TestQuantileBeyondBucketsIsBound(t *testing.T) {
	chart := apiv1.TrafficChart{Figure: apiv1.P95Figure, Floor: 0.1, Ceiling: 1}
	for seconds, want := range map[float64]string{0.1: "<100ms", 0.9: "900ms", 1: ">1.00s"} {
		if got := formatFigure(chart, &seconds); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
