package agents

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// maxLatest limits the response to a request for the newest scrape, in bytes. 110 pods
// take 20 KB, and the names of 10,000 other pods 600 KB.
const maxLatest = 1 << 20

// maxRetention caps the retention that an agent reports, in seconds, at one month.
const maxRetention = 31 * 86400

// A Latest is a node's newest scrape.
type Latest struct {
	// Resolution is the node's sampling interval. Retention is how long it keeps samples.
	Resolution, Retention time.Duration
	// Ahead is the offset of the node's clock from the local one, accurate to the duration
	// of the request. It is 0 if the node does not report its time.
	Ahead time.Duration
	// Chunks have one row each. The node's own comes first, followed by those of its pods,
	// sorted by namespace, name and UID. They share one buffer.
	Chunks [][]byte
	// Pods lists other pods that the node has samples of, sorted by namespace and name.
	Pods []PodName
	// Periods is the time that the node's history covers. HasPeriods is false for older agents.
	Periods    period.Set
	HasPeriods bool
	// Unlisted is the reason why Pods may be incomplete. It is empty if Pods is complete.
	Unlisted string
	// KubeletFailure explains an outdated or missing scrape. It is empty
	// if the agent reports none.
	KubeletFailure string
	// Local is set if this aggregator has read the kubelet itself. Others have then read other values.
	Local bool
}

// A PodName identifies a pod regardless of its UID.
type PodName struct{ Namespace, Name string }

// Latest fetches a node's newest scrape. Cancellation, reserve, errors and partial
// results work as in [Client.Select].
func (c *Client) Latest(ctx context.Context, node string, q wire.Latest, reserve func(bytes int) bool) (Latest, error) {
	var reply Latest
	chunks := make([][]byte, 0, 128) // on the stack, with room for a full node
	r := request{path: wire.LatestPath, rawQuery: c.latest.of(wire.Latest.Values, q), limit: min(c.budget, maxLatest), reserve: reserve}
	if q.Since == wire.SinceEver {
		r.limit, r.background = c.budget, true
	}
	in, err := c.fetch(ctx, node, r, func(item wire.Item) {
		switch {
		case item.Chunk != nil:
			chunks = append(chunks, item.Chunk)
		case item.Pod != "":
			reply.Pods = append(reply.Pods, PodName{item.Namespace, item.Pod})
		}
	})
	if in == nil {
		return Latest{}, err
	}
	reply.Chunks = append(reply.Chunks, chunks...)
	reply.Resolution = time.Duration(in.Header.GetResolution()) * time.Second
	reply.Retention = time.Duration(min(in.Header.GetRetention(), maxRetention)) * time.Second
	if t := in.Header.GetTime(); t != 0 {
		reply.Ahead = time.Until(time.UnixMilli(int64(t)))
	}
	reply.Periods, reply.HasPeriods = in.Header.PeriodSet()
	reply.Unlisted = in.End.GetUnlisted()
	reply.Local = c.local(node) != nil
	reply.KubeletFailure = sampleGapsOf(in).Why
	return reply, err
}
