package check

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

func TestProbes(t *testing.T) {
	for _, source := range labelled.Sources() {
		metric, _, _ := strings.Cut(probeOf(string(source)), "{")
		if family := labelled.FamilyOf(metric); family == nil || family.Source != source {
			t.Errorf("the probe of %s is %v", source, family)
		}
	}
}

func TestReportSources(t *testing.T) {
	responses := answers{
		`{"data":{"result":[{"metric":{"node":"a"},"value":[0,"1"]},{"metric":{"node":"b"},"value":[0,"1"]}]}}`,
		`{"data":{"result":[]},"warnings":["grant nodes/metrics"]}`,
		`{"data":{"result":[]}}`,
	}
	var out strings.Builder
	api := &client.Client{HTTP: &http.Client{Transport: &responses}, API: "http://aggregator"}
	reportSources(t.Context(), api, []string{"host", "cadvisor", "kubelet"}, &out)
	const want = "nodes with series of the source host: 2\n" +
		"warning: source cadvisor: the result is incomplete: grant nodes/metrics\n" +
		"source kubelet has no series yet: check again in two minutes\n"
	if out.String() != want {
		t.Errorf("printed %q, want %q", &out, want)
	}
}
