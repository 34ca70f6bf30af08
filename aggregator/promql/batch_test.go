package promql

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
)

func TestTenantsTakeTurns(t *testing.T) {
	var members []fleet.Member
	for _, tenant := range "aaabcc" {
		members = append(members, fleet.Member{Tenant: string(tenant)})
	}
	got := ""
	for _, m := range inTurns(members) {
		got += m.Tenant
	}
	if want := "abcaca"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
