package query

import (
	"cmp"
	"iter"
	"sort"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// A Timeline holds the slots in which a node listed its pods, or its volumes. A pod, container or
// volume that has no sample in one of these slots has ended. Nothing is known about other slots.
// The zero Timeline has no slots.
type Timeline struct {
	runs []slotRun
	// firstSample is the slot of the node's first sample, whatever it listed, or 0.
	firstSample     int64
	longestInterval time.Duration
}

// A slotRun holds the slots first, first+every, … up to last, in Unix seconds.
type slotRun struct{ first, last, every int64 }

// After returns the first slot after the given one, and false if there is none.
func (t Timeline) After(slot int64) (int64, bool) {
	i := sort.Search(len(t.runs), func(i int) bool { return t.runs[i].last > slot })
	if i == len(t.runs) {
		return 0, false
	}
	r := t.runs[i]
	if slot < r.first {
		return r.first, true
	}
	return slot + r.every - (slot-r.first)%r.every, true
}

// add adds a slot that follows all others.
func (t *Timeline) add(slot int64) {
	if n := len(t.runs); n > 0 {
		if r := &t.runs[n-1]; r.first == r.last || slot == r.last+r.every {
			r.last, r.every = slot, slot-r.last
			return
		}
	}
	t.runs = append(t.runs, slotRun{first: slot, last: slot})
}

// Fetch returns one node's reply to sent, which is the request's query or a part of it. If the
// request has Ends set, the reply includes the node's timeline. With an error, the reply may be
// partial.
//
// read runs a query on the node, and calls reserve, which may be nil, for the bytes of the response.
// A negative amount returns bytes. The timeline does not refer to the chunks that read returned.
func (q *Request) Fetch(sent model.Query, reserve func(bytes int) bool, read func(model.Query, func(bytes int) bool) (Reply, error)) (Reply, error) {
	if !q.Ends {
		return read(sent, reserve)
	}
	// The timeline is read first. Otherwise a slot that is sampled between the two queries would
	// end every series.
	timeline, timelineErr := readTimeline(sent, reserve, read)
	reply, err := read(sent, reserve)
	if err != nil { // The samples that are missing would look like ends.
		return reply, cmp.Or(timelineErr, err)
	}
	reply.Timeline = timeline // Even without pods, it shows the node's interval.
	if len(reply.Chunks) == 0 {
		return reply, nil
	}
	return reply, timelineErr
}

// readTimeline queries the timeline for the pods or volumes of q.
func readTimeline(q model.Query, reserve func(int) bool, read func(model.Query, func(int) bool) (Reply, error)) (Timeline, error) {
	count, held := reserve, 0
	if reserve != nil {
		count = func(bytes int) bool { held += bytes; return reserve(bytes) }
		defer func() { reserve(-held) }()
	}
	reply, err := read(timelineQuery(q), count)
	t, decodeErr := timelineOf(q, func(yield func([]byte, error) bool) {
		for _, b := range reply.Chunks {
			if !yield(b, nil) {
				return
			}
		}
	})
	return t, cmp.Or(err, decodeErr)
}

// timelineColumns returns the metrics of the node from which the timeline of q is derived.
func timelineColumns(q model.Query) []model.Metric {
	if q.Volumes { // Only the kubelet's full form has volumes and the node's storage.
		return []model.Metric{model.Measured, model.RootFS}
	}
	return []model.Metric{model.Measured}
}

// timelineQuery returns the query for the chunks that [timelineOf] needs.
func timelineQuery(q model.Query) model.Query {
	return model.Query{From: q.From, To: q.To, Metrics: model.MetricsOf(timelineColumns(q)...)}
}

// timelineOf derives the timeline for the pods or volumes of q from the node's own chunks.
func timelineOf(q model.Query, chunks iter.Seq2[[]byte, error]) (t Timeline, failed error) {
	columns := timelineColumns(q)
	var node columnar.Series
	node.Reset("", columns)
	var d chunk.Decoder
	d.Only(model.MetricsOf(columns...), nil)
	for b, err := range chunks {
		if err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		c, parseErr := chunk.Parse(b)
		if c.Pod != (model.PodRef{}) {
			continue
		}
		t.longestInterval = max(t.longestInterval, c.Resolution)
		tables, decodeErr := d.Tables(c, columns, q.From, q.To)
		for i := range tables {
			node.AddTable(&tables[i])
		}
		failed = cmp.Or(failed, parseErr, decodeErr)
	}
	node.Finish()
	if node.Len() > 0 {
		t.firstSample = node.Points()[0].Slot
	}
	var measured uint64
	for _, p := range node.Points() {
		before := measured
		measured = node.Values(&p)[0]
		// The sampler may repeat the node's last sample, with its storage, in a slot of the light form.
		if !q.Volumes || p.Has&2 != 0 && (measured != before || measured == 0) {
			t.add(p.Slot)
		}
	}
	return t, failed
}
