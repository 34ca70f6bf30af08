package prometheus

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// The metrics of PromQL keep the names and types in testdata/users.txt.
func TestUsersGoOn(t *testing.T) {
	all := map[string]string{}
	for name, described := range catalog.Metadata() {
		all["metric "+name] = described.Type
	}
	golden.Keep(t, "users.txt", all)
}
