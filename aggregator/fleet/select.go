package fleet

import (
	"context"
	"fmt"
	"hash/fnv"
	"iter"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Select implements [query.Source].
func (s *Scoped) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	return s.policy.Scope(ctx).Select(ctx, q, func(g query.Grant, q query.Request) (*query.Result, error) {
		return s.fleet.read(ctx, g, q)
	})
}

// read runs a select that has been authorized.
func (f *Fleet) read(ctx context.Context, g query.Grant, q query.Request) (*query.Result, error) {
	known, timeout := f.expectedOnly(), q.Timeout
	if !q.Latest {
		var err error
		if known, timeout, err = f.topology(ctx, timeout); err != nil {
			return nil, err
		}
	}
	if q.Latest || q.Node != "" || q.Pod != "" {
		q.Page = nil // It would save no request.
	}
	p, err := f.plan(ctx, known, g, selection{
		node: q.Node, namespace: q.Namespace, pod: q.Pod, where: q.Where, from: q.From, to: q.To, older: true, latest: q.Latest,
		anyDelay: q.AnyDelay, until: q.Until, page: q.Page, listsPods: q.Pods,
	}, timeout)
	var result *query.Result
	switch {
	case err != nil:
		return nil, err
	case p.absent:
		result = query.Collect(&q, nil, absence(p.view))
		result.Coverage.KnownSince = p.knownSince
	case q.Latest:
		result = latest(ctx, p, q)
		if later := f.createdLater(result.Coverage.Missing, &q); len(later) > 0 {
			nodes := slices.DeleteFunc(nodesOf(p.nodePeriods), func(node string) bool { return later[node] })
			result.Coverage = p.view.Coverage(nodes)
		}
		result.Coverage.Lost = known.skewedAt(result.Slot, p.nodePeriods)
	default:
		if result, err = f.history(ctx, known, p, q); err != nil {
			return nil, err
		}
	}
	result.Rest = p.rest
	if (p.ruledOut > 0 || q.Page != nil) && isKnown(p.view, &q) {
		result.Known = true // the older samples may be on a node that was not queried
	}
	if q.Node == "" && q.Namespace == "" {
		f.addUnsupported(result)
	}
	return result, nil
}

// createdLater returns the missing nodes that did not exist yet at the time for which q reads the newest values.
func (f *Fleet) createdLater(missing []coverage.Missing, q *query.Request) map[string]bool {
	if len(missing) == 0 || q.Until < q.From {
		return nil
	}
	known := f.current()
	later := map[string]bool{}
	p := periodOf(q.From, q.Until)
	for _, m := range missing {
		if n := known.replicas(m.Node); n.Absent(p) || n.CreatedAfter(p) {
			later[m.Node] = true
		}
	}
	return later
}

// isKnown returns what the index contributes to [query.Result.Known]. A request for the newest values queries no node
// that could resolve a doubt. Its empty result is true in either case, whereas "not found" may be false.
func isKnown(view *snapshot.View, q *query.Request) bool {
	if q.Namespace == "" {
		return false
	}
	return view.Has(q.Namespace, q.Pod) || q.Latest && len(view.Uncertain(q.Namespace, q.Pod)) > 0
}

// absence returns the coverage of a namespace or pod that is on no node: the nodes whose reports
// show that. The failed nodes were ruled out by the pod locations.
func absence(view *snapshot.View) coverage.Coverage {
	n := view.Coverage(nil).Answered
	return coverage.Coverage{Expected: n, Asked: n, Answered: n}
}

// history reads the chunks of the node periods. They count against the budget until the result is
// closed.
func (f *Fleet) history(ctx context.Context, known topology, p plan, q query.Request) (*query.Result, error) {
	where := q.Where.Without(model.NodeLabel)
	if len(where.String()) > agents.MaxWhere {
		where = nil
	}
	if q.Page != nil && q.Pods {
		where = narrowToPage(where, q.Page, p.rest)
	}
	cached := f.Cache.readPressure(ctx, known, &p, &q)
	run, err := f.admit(ctx, f.admissionFor(ctx, periodOf(q.From, q.To)), len(p.nodePeriods), p.timeout)
	if err != nil {
		return nil, err
	}
	all, replies := make([]nodeQuery, len(p.nodePeriods)), make([]query.Reply, len(p.nodePeriods))
	for i, t := range p.nodePeriods {
		all[i], replies[i].Node = known.nodeQuery(t), t.Node
	}
	release, err := run(all, func(ctx context.Context, i int, via Agents, reserve func(int) bool) error {
		t, sent := p.nodePeriods[i], q.Query
		sent.Where, sent.From, sent.To = where, t.From, t.To
		reply, err := q.Fetch(sent, reserve, func(sent model.Query, reserve func(int) bool) (query.Reply, error) {
			return via.Select(ctx, t.Node, sent, reserve)
		})
		if err == nil || (!all[i].corrected && hasSamples(&reply)) { // A partial reply stays unless another replica delivers.
			replies[i] = reply
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, c := range cached {
		p.nodePeriods = append(p.nodePeriods, c.NodePeriod)
		all = append(all, c.from)
		replies = append(replies, c.reply)
	}
	covered, usable, older := p.coverage(), replies[:0], false
	var ended map[string]int64
	vacancies := map[string]period.Set{}
	for i, reply := range replies {
		r, t := &all[i], p.nodePeriods[i]
		r.returnedSamples = !r.fromCopy() && hasSamples(&reply)
		counted, whole := r.report(&covered, t)
		older = older || reply.Known
		if whole {
			reply.SampleGaps.Gaps = r.replicas.Gaps(t.period(), f.Resolution, reply.SampleGaps.Gaps)
		} else {
			reply.SampleGaps = query.SampleGaps{} // The node is already missing, or did not exist yet.
		}
		if whole || counted && hasSamples(&reply) {
			usable = append(usable, reply)
		}
		if found := r.replicas.Vacancies(); len(found) > 0 {
			vacancies[t.Node] = found
		}
		if end := r.replicas.End(); end != 0 {
			if ended == nil {
				ended = map[string]int64{}
			}
			ended[t.Node] = end
		}
	}
	result := query.Collect(&q, usable, covered)
	result.Vacancies = vacancies
	result.Known, result.Ended, result.Done = result.Known || older, ended, release
	return result, nil
}

func hasSamples(r *query.Reply) bool { return len(r.Chunks) > 0 || len(r.Steps) > 0 }

// latest reads the newest values of the planned nodes from the snapshot.
func latest(ctx context.Context, p plan, q query.Request) *query.Result {
	view := p.view
	result := &query.Result{Coverage: view.Coverage(nodesOf(p.nodePeriods)), Tag: view.Tag(), Slot: view.Slot(), Oldest: view.Oldest()}
	if p.ruledOut > 0 && result.Tag != "" { // the coverage also depends on the pod locations
		result.Tag = fmt.Sprintf("%s-%d", result.Tag, p.ruledOut)
	}
	if q.Pods {
		result.Parts = view.Pods(q.Namespace, q.Pod, q.Node)
		selectsAll := q.Namespace == "" && q.Node == ""
		if q.AnyOrder && selectsAll {
			result.Parts = podsByNode(view)
		}
		result.Known = isKnown(view, &q) // a pod that has ended
	} else {
		result.Parts = view.Nodes(q.Node)
	}
	if q.Where != nil {
		all := result.Parts
		result.Parts = func(yield func(*query.Part, error) bool) {
			for part, err := range all {
				if ctx.Err() != nil || q.Where.Match(model.NodeLabel, part.Node) && !yield(part, err) {
					return
				}
			}
		}
	}
	return result
}

// podsByNode yields the newest samples of all pods in the order in which they are in memory.
func podsByNode(view *snapshot.View) iter.Seq2[*query.Part, error] {
	return func(yield func(*query.Part, error) bool) {
		for _, node := range view.Expected() {
			on, _ := view.On(node)
			_, pods := on.Chunks()
			p := query.Part{Node: node}
			for _, b := range pods {
				var err error
				p.Chunk, err = chunk.ParseLike(b, p.Chunk.Pod)
				if !yield(&p, err) {
					return
				}
			}
		}
	}
}

// addUnsupported lists the nodes that cannot run the agent in the result of a query to all nodes.
func (f *Fleet) addUnsupported(r *query.Result) {
	r.Coverage.Unsupported = f.Expected.Unsupported()
	if r.Tag != "" && len(r.Coverage.Unsupported) > 0 {
		hash := fnv.New64a()
		for _, u := range r.Coverage.Unsupported {
			_, _ = fmt.Fprintf(hash, "%s\x00%s\x00", u.Node, u.Reason)
		}
		r.Tag = fmt.Sprintf("%s-%x", r.Tag, hash.Sum64())
	}
}
