package copies_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// A new aggregator finds the files of the cluster log in the reports of agents, which may be those of ddd9cfb.
func TestReleasedReportOfClusterLog(t *testing.T) {
	var report copies.Report
	if err := json.Unmarshal([]byte(`{"cluster": [{"name": "a-1", "bytes": 2, "idle": 3}]}`), &report); err != nil {
		t.Fatal(err)
	}
	if want := []copies.ClusterFile{{Name: "a-1", Bytes: 2, Idle: 3}}; !slices.Equal(report.Cluster, want) {
		t.Errorf("got %+v, want %+v", report.Cluster, want)
	}
}
