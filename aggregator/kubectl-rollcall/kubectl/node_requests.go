package kubectl

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// nodeRequests holds the requests on a node at the end of a period. They only add detail, so a failure only adds a remark.
type nodeRequests struct {
	Requests map[string]requestedAmount `json:"requests,omitempty"`
	// RequestsNote explains what Requests lacks.
	RequestsNote string `json:"requestsNote,omitempty"`
}

// A requestedAmount is in millicores or bytes.
type requestedAmount struct {
	Allocatable float64 `json:"allocatable"`
	Requested   float64 `json:"requested"`
}

func (n *nodeRequests) readRequests(ctx context.Context, c *client.Client, node string, end time.Time) {
	result, covered, err := c.Capacity(ctx, period{since: time.Minute, end: end}.query("node", node))
	failure, isRefused := errors.AsType[*client.Error](err)
	switch {
	case isRefused && (failure.IsUnsupported() || notFound(err)):
	case err != nil:
		n.RequestsNote = "No data on the requests: " + err.Error() + "."
	case result.Nodes == nil:
		n.RequestsNote = result.NodesError
	case result.Nodes.All.Nodes > 0:
		amount := func(of apiv1.ResourceCapacity) requestedAmount {
			return requestedAmount{*of.Allocatable, *of.Requested}
		}
		n.Requests = map[string]requestedAmount{"cpu": amount(result.Nodes.All.CPU), "memory": amount(result.Nodes.All.Memory)}
	case !covered.Complete:
		n.RequestsNote = "No data on the requests: the states of the node's pods are missing."
	}
}

func (n *nodeRequests) requestsTable() table {
	t := table{needsHeader: true, columns: []column{{title: "RESOURCE"}, {title: "ALLOCATABLE"}, {title: "REQUESTED"}, {title: "FREE"}}}
	add := func(resource string, unit func(*int64) string) {
		a, ok := n.Requests[resource]
		if !ok {
			return
		}
		format := func(v float64) string { return unit(new(int64(v))) }
		t.rows = append(t.rows, []string{resource, format(a.Allocatable), shareCell(&a.Requested, &a.Allocatable, format), format(max(0, a.Allocatable-a.Requested))})
	}
	add("cpu", millicores)
	add("memory", mebibytes)
	return t
}

func (n *nodeRequests) requestsNotes() []string {
	if n.RequestsNote == "" {
		return nil
	}
	return []string{n.RequestsNote}
}
