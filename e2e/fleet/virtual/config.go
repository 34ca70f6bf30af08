package virtual

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// PeerPort is where agents answer aggregators.
	PeerPort = 9810
	// MaxNodes is how many addresses of a /16 the fleet has for nodes, with a
	// second one for each.
	MaxNodes = 16000
	// maxPods is how many pods Kubernetes allows on a node at most.
	maxPods = 500
	// maxHistory is a week: names are used again after 512 lives of a pod.
	maxHistory = 7 * 24 * time.Hour
)

// Config says what fleet of virtual agents to run. All but Reserve, Lifetime, UnhealthyPercent, ExtraMemory,
// VolumePercent, Copies, Sources, ShareParsing and Log is required.
type Config struct {
	Nodes int
	// Reserve is how many of the nodes, counted from the last, are absent until [Fleet.Add].
	Reserve int
	// Pods is how many each node has; they have half as many containers more.
	Pods int
	// Resolution is the distance of slots, History how long they are kept.
	Resolution, History time.Duration
	// Seed decides all names and values.
	Seed int64
	// Deployments, if there are any, have all pods. Those without Nodes have the same number each, give or
	// take one, spread over the nodes. Without any, pods are of workloads of all kinds.
	Deployments []Deployment
	// Lifetime, if not zero, is how long all pods live. It is rounded down to whole blocks. Otherwise most
	// live for four days.
	Lifetime time.Duration
	// UnhealthyPercent is the share of the pods with [Resident.Unhealthy].
	UnhealthyPercent int
	// ExtraMemory is the most that is added to the memory of a small container, in bytes. Nearly all recorded ones are small.
	ExtraMemory uint64
	// VolumePercent is the share of the places for pods that have a [Resident.Claim].
	VolumePercent int
	// Copies makes the agents report their history and accept orders for copies. They serve a copy of a
	// virtual node from that node's history. They exchange no data with real agents.
	Copies bool
	// Sources gives the agents made-up series: those of the sources that the built-in alerts read, and those
	// of each [Endpoint]. Their change logs then reach back as far as their samples.
	Sources bool
	// ClaimExport makes the agents claim their jobs of the export, and report them as done. They send nothing.
	ClaimExport bool
	// ShareParsing lets the agents decode equal requests of rules only once. An agent then never lacks the text of a standing
	// operation that another has received.
	ShareParsing bool
	// Host is the address of the i-th node, Spare another one that it may have
	// after a restart. All are in 127.0.0.0/8.
	Host, Spare func(i int) netip.Addr

	// Authority issues the agents' certificates. Identity is of the same CA; it
	// counts what the agents refuse.
	Authority *identitytest.Authority
	Identity  *identity.Source

	// Label and Key are those of gossip, GossipPort is its port, which is taken at
	// all addresses of the machine; 0 is any that is free.
	Label      string
	Key        []byte
	GossipPort int
	Timing     roster.Timing
	// Log gets what goes wrong. It may be nil.
	Log *slog.Logger

	parser *sharedParser // nil without ShareParsing
	life   int           // slots; 0 is lifeSlots. Templates of shorter lives are made faster.
}

// Validate says what is wrong, naming the flags of rollcall-fleet.
func (c *Config) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if c.Nodes < 1 || c.Nodes > MaxNodes {
		bad("--virtual-nodes %d is not in 1 to %d", c.Nodes, MaxNodes)
	}
	if c.Pods < 1 || c.Pods > maxPods {
		bad("--pods %d is not in 1 to %d", c.Pods, maxPods)
	}
	if err := model.ValidateResolution(c.Resolution); err != nil {
		bad("--resolution: %w", err)
	}
	if c.History < model.BlockSeconds*time.Second || c.History > maxHistory {
		bad("--virtual-history %v is not in 15m to %v", c.History, maxHistory)
	}
	return errors.Join(append(errs, c.validateDeployments())...)
}

// A Deployment is one whose pods are on the fleet's nodes.
type Deployment struct {
	Namespace string
	// Name is that of its ReplicaSet, with which the names of its pods begin.
	Name string
	// Nodes, if not empty, has the indices of the nodes that run one pod each.
	Nodes []int
	// DaemonSet makes the pods belong to a DaemonSet called Name.
	DaemonSet bool
	// Endpoint is nil unless the pods are scraped.
	Endpoint *Endpoint
}

// validateDeployments says what would make two pods have the same name, or leave a place without a pod.
func (c *Config) validateDeployments() error {
	if n := len(c.Deployments); n > 0 && c.Nodes*c.Pods/n >= replicas {
		return fmt.Errorf("%d deployments are too few for %d pods: at most %d each", n, c.Nodes*c.Pods, replicas)
	}
	known := make(map[string]bool, len(c.Deployments))
	for _, d := range c.Deployments {
		name := d.Namespace + "/" + d.Name
		if known[name] {
			return fmt.Errorf("two deployments are called %s", name)
		}
		known[name] = true
	}
	return newLayout(c.Deployments).validate(c.Pods)
}

// nodeName is the i-th node's, from 0.
func nodeName(i int) string { return fmt.Sprintf("node-%d", i+1) }
