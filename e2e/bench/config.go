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
	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// A config holds the flags.
type config struct {
	bin, baseline  string
	only           []string
	duration       time.Duration
	history        time.Duration
	dashboardNodes int
	clusterCopies  int

	scrapingDuration time.Duration
	scrapingPods     int

	stackDuration             time.Duration
	stackRules, stackBaseline string
}

// AddFlags implements [cli.Config].
func (c *config) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.bin, "bin", "bin", "directory with rollcall-agent and rollcall-aggregator, of this or another release")
	fs.StringVar(&c.baseline, "baseline", "", "directory with another rollcall-agent, which the part sources compares with the agent without sources")
	fs.StringSliceVar(&c.only, "only", partNames(), "parts to run")
	timetext.DurationVar(fs, &c.duration, "duration", time.Minute, "how long metrics.k8s.io is measured in each cluster")
	timetext.DurationVar(fs, &c.history, "agentless-history", direct.DefaultRetention, "how long the aggregator collects the history of nodes without agents before it is measured")
	fs.IntVar(&c.clusterCopies, "copies", manifestCopies, "copies of each node's history in the sizing and the comparisons, at most 2; use 0 for a release without copies")
	fs.IntVar(&c.dashboardNodes, "dashboard-nodes", 100, "nodes in the cluster for dashboards; copying their history to the peers takes most of the time")
	timetext.DurationVar(fs, &c.scrapingDuration, "scraping-duration", 15*time.Minute, "how long the part scraping measures, in whole minutes; the default is one block")
	fs.IntVar(&c.scrapingPods, "scraping-pods", 5, "scraped pods on each node in the part scraping-dashboard")
	timetext.DurationVar(fs, &c.stackDuration, "stack-duration", 15*time.Minute, "how long the part stack measures beside each kind of peers; the default is one block")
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
	if c.scrapingDuration < replaceEvery || c.scrapingDuration%replaceEvery != 0 {
		errs = append(errs, fmt.Errorf("--scraping-duration %v is not a positive number of whole minutes", c.scrapingDuration))
	}
	if c.scrapingPods < 1 {
		errs = append(errs, fmt.Errorf("--scraping-pods %d is less than 1", c.scrapingPods))
	}
	if c.stackDuration < time.Minute {
		errs = append(errs, fmt.Errorf("--stack-duration %v is shorter than a minute", c.stackDuration))
	}
	for _, dir := range []string{c.stackRules, c.stackBaseline} {
		if _, err := os.Stat(dir); dir != "" && err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
