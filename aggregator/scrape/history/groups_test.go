package history

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestGroups(t *testing.T) {
	const web = `{job="web", namespace="shop"} [instance pod] `
	for name, c := range map[string]struct {
		events func(*cluster)
		want   []string
	}{
		"one of two pods ends": {func(c *cluster) { c.runs("", "web-1") }, []string{"known 0-", web + "10-"}},
		"all pods end":         {func(c *cluster) { c.runs("") }, []string{"known 0-", web + "10-100"}},
		"long after that": {func(c *cluster) {
			c.runs("")
			c.until(1201)
		}, []string{"known 300-"}},
		"the agent restarts": {func(c *cluster) {
			c.agent = errors.New("no agent")
			c.until(200)
			c.agent = nil
		}, []string{"known 0-", web + "10-"}},
		"pods end while the agent is cut off": {func(c *cluster) {
			c.agent = errors.New("no agent")
			c.runs("")
			c.until(200)
			c.agent = nil
		}, []string{"known 0-", web + "10-100", "{} [] 40-200"}},
		"the agent has a newer list": {func(c *cluster) { c.undelivered = true }, []string{"known 0-", web + "10-", "{} [] 40-299"}},
		"a watch fails": {func(c *cluster) {
			c.watch = errors.New("refused")
			c.until(200)
			c.watch = nil
		}, []string{"known 200-", web + "10-"}},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(cluster *cluster) {
				cluster.until(10)
				cluster.runs("", "web-0", "web-1")
				cluster.until(100)
				c.events(cluster)
				cluster.until(300)
				groups := cluster.history.Groups()
				all, known := groups.All()
				got := []string{"known " + cluster.format(known)}
				for _, g := range all {
					got = append(got, fmt.Sprintf("%s %s %s", g.Labels, g.Varying, cluster.format(groups.NodesOf(&g)["node-1"])))
				}
				slices.Sort(got)
				if !slices.Equal(got, c.want) {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestEnds(t *testing.T) {
	for name, c := range map[string]struct {
		event func(*cluster)
		want  string
	}{
		"a pod is added":    {func(c *cluster) { c.runs("", "web-0", "web-1") }, ""},
		"a pod is replaced": {func(c *cluster) { c.runs("", "web-1") }, "80-200"},
		"the agent dies":    {func(c *cluster) { c.agent = errors.New("no agent") }, "80-200"},
	} {
		withCluster(t, func(cluster *cluster) {
			cluster.runs("", "web-0")
			cluster.until(200)
			c.event(cluster)
			cluster.until(300)
			var got string
			groups := cluster.history.Groups()
			all, _ := groups.All()
			if p, ok := groups.EndsOf(&all[0])["node-1"]; ok {
				got = cluster.format(p)
			}
			if got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
