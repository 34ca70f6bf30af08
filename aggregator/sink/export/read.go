package export

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// maxConcurrent is the number of queries that can share one request to each node.
	maxConcurrent = 16
	// shards is the number of groups into which the series of a part are divided, by a hash of their labels. A request
	// holds whole groups.
	shards = 256
	// maxTeamBytes limits the series of one untrusted namespace.
	maxTeamBytes = 16 << 20
)

var (
	errTeamSize  = fmt.Errorf("the namespace's recorded series take more than %d MiB", maxTeamBytes>>20)
	errTeamLabel = errors.New("a series has another value for a label of REMOTE_WRITE_LABELS")
)

// A content holds the results of one part.
type content struct {
	mu     sync.Mutex
	shards [shards][]series
	bytes  int
	lacks
}

// read runs the queries of a part. A query that fails does not take the series of the others with it.
func (f *feed) read(ctx context.Context, p part) *content {
	c := new(content)
	var running errgroup.Group
	running.SetLimit(maxConcurrent)
	if p.team != "" { // A tenant's rules may be large.
		running.SetLimit(1)
	}
	for _, q := range p.queries {
		running.Go(func() error {
			err := obs.Guard(f.log, func() error { return f.readQuery(ctx, q, p.team, c) })
			if err != nil {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.addFailure(q.subject, err)
				if p.team == "" { // See [feed.readTeam].
					c.note(fmt.Sprintf("%s: %v", q.subject, err))
				}
			}
			return nil
		})
	}
	_ = running.Wait() // The content has the errors.
	return c
}

func (f *feed) readQuery(ctx context.Context, q query, team string, c *content) error {
	q.at = cmp.Or(q.at, f.plan.at)
	matrix, result, err := f.run(ctx, q)
	if err != nil {
		return err
	}
	defer result.Close()
	others, err := f.continuedByAgents(ctx, q, matrix)
	if err != nil {
		return err
	}
	continued := make(map[labels.Labels][]engine.FPoint, len(others))
	for _, s := range others {
		continued[s.Metric] = s.Floats
	}
	all := make([]series, 0, len(matrix))
	var bytes int
	for _, found := range matrix {
		if team != "" && f.contradictsCluster(found.Metric) {
			return errTeamLabel
		}
		s := newSeries(found, q.at, continued[found.Metric])
		all = append(all, s)
		bytes += s.bytes()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if team != "" && c.bytes+bytes > maxTeamBytes {
		return errTeamSize
	}
	c.bytes += bytes
	for _, s := range all {
		shard := labels.StableHash(s.labels) % shards
		c.shards[shard] = append(c.shards[shard], s)
	}
	c.addResult(q, result, len(matrix) == 0)
	return nil
}

// contradictsCluster reports whether a series would appear in the store as one of another cluster.
func (f *feed) contradictsCluster(l labels.Labels) bool {
	for name, value := range f.cfg.Store.Labels.Values {
		if l.Has(name) && l.Get(name) != value {
			return true
		}
	}
	return false
}

// run returns the series of a query for its minutes and for the minute before, which shows the series that have ended.
func (f *feed) run(ctx context.Context, q query) (engine.Matrix, *promql.Result, error) {
	if q.states == nil {
		return f.evaluate(ctx, q, q.text)
	}
	matrix, covered, err := f.readStates(ctx, *q.states, q.at)
	return matrix, &promql.Result{Coverage: covered}, err
}

// evaluate is like run for an expression.
func (f *feed) evaluate(ctx context.Context, q query, text string) (engine.Matrix, *promql.Result, error) {
	options := promql.Options{Timeout: f.env.Evaluator.BulkTimeout(), MinShare: promql.AnyShare, Recordings: q.recordings, NoCache: true}
	if options.Recordings == nil {
		options.Recordings = new(recording.Set)
	}
	first := time.Unix(max(q.at.First-minute, q.since), 0)
	result, err := f.env.Evaluator.Range(ctx, text, first, time.Unix(q.at.Last, 0), time.Minute, options)
	if err != nil {
		return nil, nil, err
	}
	matrix, ok := result.Value.(engine.Matrix)
	if !ok {
		return nil, nil, errors.New("the result is no matrix")
	}
	return matrix, result, nil
}

// continuedByAgents returns the series that agents send and that may continue a series of q, if q has any series that ends.
func (f *feed) continuedByAgents(ctx context.Context, q query, own engine.Matrix) (engine.Matrix, error) {
	if q.states != nil {
		return f.continuedOnNodes(ctx, *q.states, q.at, own)
	}
	ends := func(s engine.Series) bool { return hasEnd(s, q.at) }
	if q.agentsSeries == "" || !slices.ContainsFunc(own, ends) {
		return nil, nil
	}
	matrix, _, err := f.evaluate(ctx, q, q.agentsSeries)
	return matrix, err
}
