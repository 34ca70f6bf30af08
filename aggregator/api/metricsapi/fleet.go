package metricsapi

import (
	"context"
	"fmt"
	"iter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// readyTimeout is how long a request waits for a new aggregator to join the roster, which takes
	// a second or two.
	readyTimeout = 5 * time.Second
	// snapshotTimeout is how long a request waits for nodes. It exceeds the timeout of one node,
	// 1.5 s.
	snapshotTimeout = 4 * time.Second
	// readyPoll is the interval between checks during readyTimeout.
	readyPoll = 50 * time.Millisecond
)

// A Snapshot holds the newest values of all nodes. [snapshot.Snapshot] implements it.
type Snapshot interface {
	Current(ctx context.Context) *snapshot.View
}

// Nodes describes the cluster's nodes.
type Nodes interface {
	// Reason returns why a node cannot run the agent, or "" if it can.
	Reason(node string) string
	// Labels returns a node's labels, or false if the API server has not listed the node.
	Labels(node string) (l NodeLabels, ok bool)
}

// NodeLabels are the labels of a node.
type NodeLabels interface {
	labels.Labels
	// Map returns a shared map, which the caller must not modify.
	Map() map[string]string
}

// Pods lists the pods that are running according to the API server. [pods.Store] implements it.
type Pods interface {
	// Synced returns an error until the pods have been listed.
	Synced() error
	Get(namespace, name string) (*pods.Pod, bool)
	// All returns the pods of a namespace, or all pods if namespace is empty. They are sorted by
	// namespace and name.
	All(namespace string) iter.Seq[*pods.Pod]
}

// A Fleet holds the data sources of the API.
type Fleet struct {
	Snapshot Snapshot
	Nodes    Nodes
	Pods     Pods
	// Joined returns an error until this aggregator has found its fleet.
	Joined func() error
}

// view returns the snapshot of the last slot. It waits up to readyTimeout for needs and Joined, and
// then returns their error as a 503.
func (f *Fleet) view(ctx context.Context, needs ...func() error) (*snapshot.View, error) {
	var missing error
	ready := func(context.Context) (bool, error) {
		for _, need := range append(needs, f.Joined) {
			missing = need()
			if missing != nil {
				break
			}
		}
		return missing == nil, nil
	}
	if wait.PollUntilContextTimeout(ctx, readyPoll, readyTimeout, true, ready) != nil {
		return nil, apierrors.NewServiceUnavailable(fmt.Sprintf("this aggregator is not ready yet: %v", missing))
	}
	limited, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	return f.Snapshot.Current(limited), nil
}

// viewForList is like view, but also returns a 503 if no node has values. Clients would take an empty list
// for a cluster without pods.
func (f *Fleet) viewForList(ctx context.Context, needs ...func() error) (*snapshot.View, error) {
	view, err := f.view(ctx, needs...)
	if err != nil || len(view.Expected()) == 0 {
		return view, err
	}
	for _, name := range view.Expected() {
		if n, ok := view.On(name); !ok || hasValues(n) {
			return view, nil
		}
	}
	first, _ := view.On(view.Expected()[0])
	return nil, apierrors.NewServiceUnavailable("this aggregator has no values of any node; for example: " + first.Missing().Err)
}

// hasValues reports whether a node has values, even if they are too old to serve.
func hasValues(n snapshot.NodeView) bool {
	m := n.Missing()
	return m == nil || n.Own() != nil || m.Outcome == coverage.Stale
}
