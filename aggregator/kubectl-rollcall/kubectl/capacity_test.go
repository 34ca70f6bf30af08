package kubectl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// capacityFields returns the fields of the response to a request for the capacity, without the coverage.
func capacityFields(r *http.Request) string {
	const gi = 1 << 30
	resource := func(allocatable, requested, used float64) apiv1.ResourceCapacity {
		rising := append(slices.Repeat([]*float64{new(requested / 2)}, 12), slices.Repeat([]*float64{&requested}, 12)...)
		return apiv1.ResourceCapacity{Allocatable: &allocatable, Requested: &requested, MeanUsed: &used, RequestedPoints: rising, UsedPoints: []*float64{nil, &used}}
	}
	group := func(name string, nodes int, fit apiv1.Fit) apiv1.NodeGroup {
		n := float64(nodes)
		return apiv1.NodeGroup{
			Name: name, Nodes: nodes, Schedulable: nodes, Pods: 9 * nodes, Fit: &fit, Trend: "The requests show no steady growth.",
			CPU: resource(4000*n, 3000*n, 1200*n), Memory: resource(16*gi*n, 6*gi*n, 5*gi*n),
		}
	}
	roomy := apiv1.Fit{
		Verdict: apiv1.Fits, Text: "The requests still fit after the loss of the largest node, node-1, or of any other one.",
		MostCPU: &apiv1.LargestPod{Node: "node-1", CPU: 1500, Memory: 2 * gi}, MostMemory: &apiv1.LargestPod{Node: "node-2", CPU: 250, Memory: 12 * gi},
	}
	shop := apiv1.ResourceHours{Name: "shop", Namespaces: 1, RequestedCoreHours: 120, UsedCoreHours: 40.1234, RequestedGiBHours: 300, UsedGiBHours: 250}
	batch := apiv1.ResourceHours{Name: "batch", Namespaces: 1, RequestedCoreHours: 24, UsedCoreHours: 30}
	sum := apiv1.ResourceHours{Namespaces: 2, RequestedCoreHours: 144, UsedCoreHours: 70.1234, RequestedGiBHours: 300, UsedGiBHours: 250}
	result := apiv1.Capacity{
		Nodes: &apiv1.NodeCapacity{Label: r.FormValue("nodeLabel"), Labels: []string{"pool", "zone"}, All: group("", 3, roomy), Notes: []string{"The fit ignores taints."}},
		Hours: apiv1.CapacityHours{Label: r.FormValue("namespaceLabel"), Labels: []string{"team"}, Items: []apiv1.ResourceHours{batch, shop}, Sum: sum},
	}
	switch {
	case r.Form.Has("node"):
		result.Nodes.All = group("", 1, roomy)
	case r.Form.Has("namespace"):
		result.Nodes = nil
		result.Hours.Items = []apiv1.ResourceHours{shop}
	case r.FormValue("namespaceLabel") == "of-a-team":
		result.Nodes = nil
		result.NodesError = "The capacity of nodes, and what fits them, needs the right to see nodes."
	case r.Form.Has("nodeLabel"):
		full := group("data", 1, apiv1.Fit{Verdict: apiv1.PodsWait, Text: "No node of the group has room for 1 pending pod."})
		full.Schedulable = 0
		full.CPU.Growth = &growth.Growth{PerHour: 10}
		full.Trend = "CPU requests have grown steadily, by 0.24 cores a day."
		unknown := apiv1.NodeGroup{Name: apiv1.GroupUnknown, Fit: &apiv1.Fit{Verdict: apiv1.FitUnknown, Text: "Whether the requests fit is unknown."}}
		result.Nodes.Groups = []apiv1.NodeGroup{unknown, full, group("general", 2, roomy)}
	}
	encoded, _ := json.Marshal(result)
	return string(encoded[1 : len(encoded)-1])
}

func TestCapacity(t *testing.T) {
	server := aggregator(t)
	var all strings.Builder
	for _, line := range []string{
		"capacity",
		"capacity --node-label pool",
		"capacity --node-label pool --since 6h -o wide",
		"capacity --node-label pool -o csv",
		"capacity --no-headers",
		"capacity --hours -o csv",
		"capacity --namespace-label team -o csv",
		"capacity --namespace-label of-a-team",
		"capacity -n shop -o json",
		"capacity --strict",
		"capacity --hours --node-label pool",
	} {
		fmt.Fprintf(&all, "# kubectl rollcall %s\n%s\n", line, call(t.Context(), false, append(strings.Fields(line), "--server", server)...))
	}
	golden.Compare(t, "capacity.txt", all.String())

	if got := call(t.Context(), false, "__complete", "capacity", "--server", server, "--node-label", ""); !strings.HasPrefix(got, "pool\nzone\n") {
		t.Errorf("the completions of --node-label are %q", got)
	}
}

func TestCapacityOfLargeClusterCoversAnHour(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		readsHistory := r.URL.Path == "/api/v1/capacity" && r.FormValue("history") != "false"
		if readsHistory && r.FormValue("window") != "3600s" {
			t.Errorf("got the request %s", r.URL)
		}
		fmt.Fprint(w, `{"nodes":{"all":{"nodes":501,"schedulable":501,"fit":{"verdict":"fits"}}}}`)
	}))
	defer server.Close()
	if got := call(t.Context(), false, "capacity", "--server", server.URL); !strings.Contains(got, "The period is 1h") {
		t.Errorf("got %s", got)
	}
}
