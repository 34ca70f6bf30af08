package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/direct"
	"github.com/rollcall-metrics/rollcall/e2e/bench/tenants"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// A config holds the flags.
type config struct {
	bin                     string
	only                    []string
	duration, blockDuration time.Duration
	history                 time.Duration
	dashboardNodes          int
	clusterCopies           int
	agentSources            string

	scrapingPods int

	alertsNodes, keepNodes int
	alertsDuration         time.Duration
	alertsMemory           cli.Bytes

	stackRules, stackBaseline string
}

// AddFlags implements [cli.Config].
func (c *config) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.bin, "bin", "bin", "directory with rollcall-agent and rollcall-aggregator, of this or another release")
	fs.StringSliceVar(&c.only, "only", partNames(), "parts to run")
	timetext.DurationVar(fs, &c.duration, "duration", time.Minute, "how long steady work is measured in the parts that report no disk writes")
	timetext.DurationVar(fs, &c.blockDuration, "block-duration", model.BlockSeconds*time.Second, "how long the parts that report disk writes measure, in whole minutes; less than a block distorts writes and traffic")
	timetext.DurationVar(fs, &c.history, "agentless-history", direct.DefaultRetention, "how long the aggregator collects the history of nodes without agents before it is measured")
	fs.IntVar(&c.clusterCopies, "copies", manifestCopies, "copies of each node's history, at most 2; use 0 for a release without copies")
	fs.StringVar(&c.agentSources, "sources", manifestSources, "sources of the agents; leave it empty for a release without sources")
	fs.IntVar(&c.dashboardNodes, "dashboard-nodes", 100, "nodes in the cluster for dashboards; copying their history to the peers takes most of the time")
	fs.IntVar(&c.scrapingPods, "scraping-pods", 5, "scraped pods on each node in the part scraping-dashboard")
	fs.IntVar(&c.alertsNodes, "alerts-nodes", 1000, "nodes in the part alerts")
	timetext.DurationVar(fs, &c.alertsDuration, "alerts-duration", 2*time.Minute, "how long rules are measured; it should be a multiple of their longest interval")
	c.alertsMemory = advisedMemoryLimit
	fs.Var(&c.alertsMemory, "alerts-memory", "memory limit of the aggregators in the parts about alerts")
	fs.IntVar(&c.keepNodes, "keep", 0, "run no part, but keep the cluster of the alerts running with this many nodes, and print a script that starts an aggregator")
	fs.StringVar(&c.stackRules, "stack-rules", "", "directory with the PrometheusRule objects for the part stack, such as kube-prometheus' manifests; by default, the peers evaluate Rollcall's rules")
	fs.StringVar(&c.stackBaseline, "stack-baseline", "", "checkout of another version of Rollcall, which the part stack installs and measures too")
}

// Validate implements [cli.Config].
func (c *config) Validate() error {
	var errs []error
	for _, part := range c.only {
		if !slices.Contains(partNames(), part) {
			errs = append(errs, fmt.Errorf("--only %s is not one of %s", part, strings.Join(partNames(), ", ")))
		}
	}
	if c.duration < resolution {
		errs = append(errs, fmt.Errorf("--duration %v is shorter than a slot of %v", c.duration, resolution))
	}
	if c.dashboardNodes < 1 || c.dashboardNodes > virtual.MaxNodes {
		errs = append(errs, fmt.Errorf("--dashboard-nodes %d is not between 1 and %d", c.dashboardNodes, virtual.MaxNodes))
	}
	if c.clusterCopies < 0 || c.clusterCopies > manifestCopies {
		errs = append(errs, fmt.Errorf("--copies %d is not between 0 and %d", c.clusterCopies, manifestCopies))
	}
	// Kubelets are read, and pods are replaced, once a minute.
	if c.blockDuration < time.Minute || c.blockDuration%time.Minute != 0 {
		errs = append(errs, fmt.Errorf("--block-duration %v is not a positive number of whole minutes", c.blockDuration))
	}
	if c.alertsDuration < time.Minute || c.alertsDuration%time.Minute != 0 {
		errs = append(errs, fmt.Errorf("--alerts-duration %v is not a positive number of whole minutes", c.alertsDuration))
	}
	if c.alertsNodes < tenants.MinNodes {
		errs = append(errs, fmt.Errorf("--alerts-nodes %d is less than %d", c.alertsNodes, tenants.MinNodes))
	}
	if c.keepNodes != 0 && c.keepNodes < tenants.MinNodes {
		errs = append(errs, fmt.Errorf("--keep %d is less than %d", c.keepNodes, tenants.MinNodes))
	}
	if c.scrapingPods < 1 {
		errs = append(errs, fmt.Errorf("--scraping-pods %d is less than 1", c.scrapingPods))
	}
	for _, dir := range []string{c.stackRules, c.stackBaseline} {
		if _, err := os.Stat(dir); dir != "" && err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
