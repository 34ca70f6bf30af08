package simulated

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	core "k8s.io/api/core/v1"
)

// The power fails at powerFails, and the kernel has written back what the agents wrote up to writtenBack. Both are in seconds.
// They are as far apart as XFS allows.
const writtenBack, powerFails = 442, 506

// A powerLoss describes the nodes that lose power, and the directories of their disks that are behind.
type powerLoss struct {
	nodes, behind []string
	copies        int
	// aggregators is set if those lose power too.
	aggregators bool
	// off is how long the nodes are off. Kubernetes reports them after 50 s.
	off time.Duration
}

func (loss powerLoss) hasHolder() bool { return loss.copies > 0 && len(loss.nodes) == 1 }

// The queries for each kind of data.
const (
	lastSample   = `timestamp(node_memory_working_set_bytes{node="node-2"})`
	lastReadings = `count_over_time(node_load1{node="node-2"}[30s])`
	lastScrapes  = `http_requests_total`
	lastPods     = `count(kube_pod_info{node="node-2"})`
)

// keptUntil returns the second before which a query must stay complete.
func (loss powerLoss) keptUntil(query string) int64 {
	end := int64(writtenBack)
	if loss.hasHolder() {
		end = powerFails
	}
	switch {
	case query == lastSample: // A sample may be older than its slot.
		return end/slotSeconds*slotSeconds - 2*slotSeconds
	case query != lastPods: // Scrapes are written once a slot.
		return end - slotSeconds
	case loss.aggregators: // The log of a quiet node ends with its last change.
		return 405
	}
	return powerFails // Aggregators keep the changes that an agent may lose.
}

// An instant is a query at a second.
type instant struct {
	query  string
	second int64
}

func TestPowerLossIsReported(t *testing.T) {
	t.Parallel()
	one := []string{"node-2"}
	all := []string{"node-1", "node-2", "node-3"}
	everything := []string{"ring", "series", "changes", "cluster", "copies"}
	for name, loss := range map[string]powerLoss{
		"holders survive":        {nodes: one, behind: everything, copies: 2, off: 2 * time.Minute},
		"no copies":              {nodes: one, behind: everything, off: 2 * time.Minute},
		"quick boot":             {nodes: one, behind: everything, off: 5 * time.Second},
		"only the ring is whole": {nodes: one, behind: everything[1:], off: 2 * time.Minute},
		"whole cluster":          {nodes: all, behind: everything, copies: 2, aggregators: true, off: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withSources(t, "", loss.test, func(c *churn) {
				c.flags = []string{fmt.Sprint("--copies=", loss.copies)}
				c.enableScraping()
				c.monitor(trustedNamespace, "often", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": "5s"}]}`)
			})
		})
	}
}

func (loss powerLoss) test(c *churn) {
	c.deploy("node-2", trustedNamespace, "a")
	c.advance(writtenBack)
	disks := map[string]vfs.FS{}
	for _, name := range loss.nodes {
		disks[name] = vfs.NewMem()
		c.copyDirs(name, disks[name], func(dir string) bool { return slices.Contains(loss.behind, dir) })
	}
	brief := c.deploy("node-2", "shop", "brief")
	c.advance(writtenBack + 15)
	c.undeploy(brief)
	c.advance(powerFails)
	before := map[instant]string{}
	for _, query := range []string{lastSample, lastReadings, lastScrapes, lastPods} {
		for second := int64(writtenBack - 39); second <= powerFails; second += 2 {
			result, _ := c.vectorAt(query, second)
			before[instant{query, second}] = result.String()
		}
	}
	for name, disk := range disks {
		c.copyDirs(name, disk, func(dir string) bool { return !slices.Contains(loss.behind, dir) })
	}
	loss.reboot(c, disks)

	check := func() {
		for at, want := range before {
			got, warnings := c.vectorAt(at.query, at.second)
			isKept := at.second < loss.keptUntil(at.query)
			isReported := len(warnings) > 0
			if got.String() != want && !isReported || isKept && isReported {
				c.t.Errorf("%s at %d s is %q with the warnings %q, and was %q", at.query, at.second, got, warnings, want)
			}
		}
		want := `"why":"power_loss"`
		if loss.hasHolder() {
			want = `"complete":true`
		}
		if losses := c.all[0].app.Fleet().Inventory.View().Register.Node("node-2").PowerLosses; loss.hasHolder() && len(losses) > 0 {
			c.t.Errorf("the holders have not made up for %v", losses)
		}
		if !loss.hasHolder() {
			c.wantResponse(http.StatusOK, "lost power", instantPath, "query", lastScrapes, "time", c.at(writtenBack+10))
		}
		c.wantResponse(http.StatusOK, want, "/api/v1/node/node-2", "start", c.at(400), "end", c.at(c.second()-30))
	}
	check()
	c.nodes["node-2"].restart(true)
	c.restartAggregators()
	c.wait(repairWithin)
	check()
}

// copyDirs copies the selected entries at the top of a node's disk.
func (c *churn) copyDirs(node string, to vfs.FS, selected func(string) bool) {
	from := c.nodes[node].disk
	names, err := from.List("")
	if err != nil {
		c.t.Fatal(err)
	}
	for _, name := range names {
		if !selected(name) {
			continue
		}
		if _, err := vfs.Clone(from, to, name, name); err != nil {
			c.t.Fatal(err)
		}
	}
}

// reboot powers the nodes off, and starts them with other disks.
func (loss powerLoss) reboot(c *churn, disks map[string]vfs.FS) {
	c.powerOff(loss.nodes...)
	if loss.aggregators {
		for _, a := range c.all {
			a.close()
		}
	}
	if loss.off > reportAfter {
		c.wait(reportAfter)
		for _, name := range loss.nodes {
			c.setReady(name, core.ConditionUnknown)
		}
	}
	c.advance(powerFails + int64(loss.off/time.Second))
	for _, name := range loss.nodes {
		n := c.nodes[name]
		n.disk = disks[name]
		n.at = c.newAddress()
		n.powerLosses++
		n.start()
		c.setReady(name, core.ConditionTrue)
	}
	if loss.aggregators {
		for _, a := range c.all {
			a.start()
		}
	}
	c.wait(3 * repairWithin)
}
