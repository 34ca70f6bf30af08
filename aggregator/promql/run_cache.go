package promql

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/cache"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// uncertainMaxAge is how long a result is cached that may change unnoticed. For example, another aggregator may correct
// an agent's log if this one's watch has stalled.
const uncertainMaxAge = 10 * time.Minute

// A cacheLookup is what the result cache has of an aggregation. The zero value bypasses the cache.
type cacheLookup struct {
	key   string
	at    seriesset.Steps // of the whole aggregation
	time  time.Time       // precedes the requests to nodes
	entry *cache.Entry    // may be nil
	steps int             // the number of first steps that entry has
	// maxAge is how long the result may be cached, or 0 if it is final.
	maxAge time.Duration
}

// readCache looks up the first steps of an aggregation, as a caller sees its subjects. The JSON of op must
// identify the aggregation, and must not depend on its time. memory accounts for the entry.
func (q *querier) readCache(ctx context.Context, op any, ofStates bool, subjects []query.Subject, at seriesset.Steps, memory *seriesset.Set) (cacheLookup, error) {
	key, err := json.Marshal(op)
	if err != nil {
		return cacheLookup{}, err
	}
	key = fmt.Appendln(key, q.fleet.Revision(), at.Every, at.Start%at.Every)
	if ofStates {
		key = fmt.Appendln(key, q.fleet.StatesRevision())
	}
	for _, subject := range subjects {
		grant, err := q.fleet.Policy().Scope(ctx).Objects(ctx, subject)
		if err != nil {
			return cacheLookup{}, err
		}
		key = fmt.Appendln(key, grant.Key())
	}
	// The key is a hash, because conditions can be long.
	c := cacheLookup{key: fmt.Sprintf("%x", sha256.Sum256(key)), at: at, time: time.Now()}
	if ofStates {
		c.maxAge = uncertainMaxAge
	}
	c.entry = q.cache.Get(c.key, at.Start)
	if c.entry == nil {
		return c, nil
	}
	c.steps = min(at.Count(), int((c.entry.End-at.Start)/at.Every)+1)
	return c, memory.Reserve(c.entry.Size()) // It may be evicted while the query uses it.
}

// whole returns the groups if all steps are cached, and otherwise nil. Their values must not be modified.
func (c *cacheLookup) whole() cache.Groups {
	if c.entry == nil || c.steps < c.at.Count() {
		return nil
	}
	return maps.Collect(c.entry.Between(c.at.Start, c.steps))
}

// keep limits the lookup to its first steps.
func (c *cacheLookup) keep(steps int) {
	c.steps = steps
	if steps == 0 {
		c.entry = nil
	}
}

// length returns the time from the first step to the first one that is not cached, in milliseconds.
func (c *cacheLookup) length() int64 { return int64(c.steps) * c.at.Every }

// addTo adds the cached steps to the result.
func (c *cacheLookup) addTo(result *concatenation) error {
	if c.entry == nil {
		return nil
	}
	for l, values := range c.entry.Between(c.at.Start, c.steps) {
		if err := result.put(l, 0, values); err != nil {
			return err
		}
	}
	return nil
}

// A concatenation builds groups from consecutive ranges of their steps.
type concatenation struct {
	groups cache.Groups
	steps  int
	memory *seriesset.Set // accounts for the values that are copied
}

// put sets the values of a group from the step first on. It retains them if they are all steps.
func (c *concatenation) put(group labels.Labels, first int, values []float64) error {
	if len(values) == c.steps {
		c.groups[group] = values
		return nil
	}
	if c.groups[group] == nil {
		size := seriesset.EntryBytes + int(group.ByteSize()) + c.steps*seriesset.ValueBytes
		if err := c.memory.Reserve(int64(size)); err != nil {
			return err
		}
		c.groups[group] = eval.NoValues(c.steps)
	}
	copy(c.groups[group][first:], values)
	return nil
}

// writeCache stores the steps of a result that had the age settledAfter at the time of the lookup.
func (q *querier) writeCache(c *cacheLookup, groups cache.Groups, holes coverage.Holes, settledAfter time.Duration) {
	at := c.at
	settled := c.time.Add(-settledAfter).UnixMilli()
	if c.key == "" || at.Start > settled {
		return
	}
	n := min(at.Count(), int((settled-at.Start)/at.Every)+1)
	entry := &cache.Entry{
		Start: at.Start, End: at.At(n - 1), Step: at.Every, Groups: make(cache.Groups, len(groups)),
		Holes: holes, Used: c.time, Span: at.End - at.Start, SpanAt: c.time,
	}
	switch {
	case c.entry != nil && !c.entry.Expires.IsZero():
		entry.Expires = c.entry.Expires
	case c.maxAge > 0:
		entry.Expires = c.time.Add(c.maxAge)
	}
	for l, values := range groups {
		entry.Groups[l] = values[:n]
	}
	q.cache.Put(c.key, entry)
}
