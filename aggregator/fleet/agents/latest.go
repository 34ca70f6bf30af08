package agents

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/peer"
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
// results work as in [Client.Select]. If the agent accepts them, the request has the base of q and the attachments that are due.
func (c *Client) Latest(ctx context.Context, node string, q wire.Latest, reserve func(bytes int) bool) (Latest, error) {
	base := q.Base
	q.Base = nil // It differs for each node.
	r := request{path: wire.LatestPath, rawQuery: c.latest.of(wire.Latest.Values, q), limit: min(c.budget, maxLatest), reserve: reserve}
	maxChunkBytes := int(r.limit)
	var extra attached
	var header *wire.Header
	switch {
	case q.Since == wire.SinceEver:
		r.limit, r.background = c.budget, true
	case c.canAbridge(node):
		if base != nil {
			r.rawQuery += "&" + wire.BaseParam + "=" + base.String()
			r.memory = c.buffer() // Patches are not kept.
			defer c.buffers.Put(r.memory)
		}
		extra = c.attach(node)
		defer func() { extra.finish(header) }()
		r.body = extra.body()
		if r.body != nil {
			r.limit += 3 * peer.MaxAttachmentBytes
		}
	}

	var reply Latest
	var patches []byte
	chunks := make([][]byte, 0, 128) // on the stack, with room for a full node
	in, err := c.fetch(ctx, node, r, func(item wire.Item) {
		switch {
		case item.Chunk != nil:
			chunks = append(chunks, item.Chunk)
		case item.Pod != "":
			reply.Pods = append(reply.Pods, PodName{item.Namespace, item.Pod})
		case len(item.Group) == 0:
		case item.Group[0] == wire.PatchesGroup:
			patches = item.Group[1:]
		case item.Group[0] == wire.ReportGroup:
			extra.report = item.Group[1:]
		case item.Group[0] == wire.ReplyGroup:
			extra.reply = item.Group[1:]
		case item.Group[0] == wire.RemoteWriteGroup:
			extra.writeReport = item.Group[1:]
		}
	})
	if in == nil {
		return Latest{}, err
	}
	header = in.Header
	reply.Chunks = append(reply.Chunks, chunks...)
	if r.memory != nil {
		detach(reply.Chunks)
	}
	if len(patches) > 0 {
		var invalid error
		reply.Chunks, invalid = applyPatches(base, patches, maxChunkBytes, reserve)
		if invalid != nil {
			return Latest{}, &Error{Node: node, Outcome: Outcome(invalid), Err: fmt.Errorf("read the response: %w", invalid)}
		}
	}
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

// detach moves chunks from the read buffer into a buffer of their own.
func detach(chunks [][]byte) {
	rest := slices.Concat(chunks...)
	for i, c := range chunks {
		chunks[i] = slices.Clip(rest[:len(c)])
		rest = rest[len(c):]
	}
}

// applyPatches returns the chunks of a response with patches. base and reserve may be nil.
func applyPatches(base *wire.Base, patches []byte, limit int, reserve func(bytes int) bool) ([][]byte, error) {
	if base == nil {
		return nil, fmt.Errorf("%w: it has patches without a base", wire.ErrMalformed)
	}
	chunks, err := base.Apply(patches, limit)
	if err != nil {
		return nil, err
	}
	growth := -len(patches)
	for _, c := range chunks {
		growth += len(c)
	}
	if reserve != nil && growth > 0 && !reserve(growth) {
		return nil, errQueryBudget
	}
	return chunks, nil
}
