package scraper

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestTargetsOfAnUnlistedKindAreKept(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		kept := n.add("shop", "probe", "a 1\n")
		kept.pool.NeedsCredentials = true
		n.credentials = map[string]targets.Credentials{"probe": {Authorization: "secret"}}
		n.add("shop", "removed", "a 1\n")
		n.scrape()

		added := n.add("shop", "added", "a 1\n")
		partial := targets.List{Pools: map[string]*targets.Pool{"added": added.pool}, Targets: []*targets.Target{added.Target}}
		partial.Unlisted = []targets.Origin{{Pools: "probe"}}
		got := n.after(func() { n.Apply(targets.Update{Hash: "partial", List: &partial}) })
		n.want(got, map[string]string{`a{job="probe"}`: "1", `a{job="added"}`: "1", `a{job="removed"}`: "stale"})
		n.want(n.after(func() { n.Apply(targets.Update{Hash: "partial"}) }), map[string]string{`a{job="probe"}`: "1"})

		n.list.Targets = partial.Targets
		n.want(n.scrape(), map[string]string{`a{job="probe"}`: "stale"})
	})
}
