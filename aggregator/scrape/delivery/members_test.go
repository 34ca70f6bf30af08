package delivery

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

func TestMembersAreKeptUntilTheRosterChanges(t *testing.T) {
	var changed chan struct{}
	fetches := 0
	cache := memberCache{fetch: func() ([]roster.Member, <-chan struct{}) {
		fetches++
		changed = make(chan struct{})
		return make([]roster.Member, fetches), changed
	}}
	for want := 1; want <= 2; want++ {
		cache.get()
		if members, _ := cache.get(); len(members) != want {
			t.Errorf("got the members of fetch %d, want %d", len(members), want)
		}
		close(changed)
	}
}
