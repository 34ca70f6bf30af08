package promql

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
)

func TestTenantsTakeTurns(t *testing.T) {
	var queries []batch.Query
	for _, tenant := range "aaabcc" {
		queries = append(queries, batch.Query{Tenant: string(tenant)})
	}
	got := ""
	for _, m := range inTurns(queries) {
		got += m.Tenant
	}
	if want := "abcaca"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
