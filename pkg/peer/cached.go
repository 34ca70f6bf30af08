package peer

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// An input describes all that the result of an operation depends on. Stored data of a closed period never
// changes, but parts of it are lost, restored or expire. The key of a result therefore includes the periods
// that are stored, and nothing has to invalidate the cache.
type input struct {
	// path is the route of the operation, and request encodes its parameters.
	path    string
	request func() ([]byte, error)
	period  period.Period
	// log and sources are zero unless the operation reads them.
	log     state.Log
	sources labelled.Reader
}

// cached writes the result of an operation: from the cache, or by calling compute. Only its chunks and
// groups are cached, so the aggregator derives the coverage from current periods and gaps as usual.
func (s *source) cached(ctx context.Context, out *wire.Writer, in input, compute func() (known bool, _ error)) (known bool, failed error) {
	if !s.isCacheable(in.period) {
		return compute()
	}
	key, err := s.keyOf(ctx, out, &in)
	if err != nil {
		return false, err
	}
	if r, ok := s.cache.get(key); ok {
		return r.known, out.Replay(r.frames)
	}
	frames := out.Record(maxCachedBytes, func() { known, failed = compute() })
	if failed != nil || frames == nil || ctx.Err() != nil {
		return known, failed
	}
	// A block may have been deleted meanwhile. The key would match again once it is restored.
	if after, err := s.keyOf(ctx, out, &in); err == nil && after == key {
		s.cache.put(key, cachedResult{frames, known})
	}
	return known, nil
}

// isCacheable reports whether a period is closed, and long enough to be worth the memory.
func (s *source) isCacheable(p period.Period) bool {
	return s.cache != nil && s.stored != nil && p.To <= time.Now().Add(-query.SettledAfter).Unix() && query.Elapsed(p) > wire.MediumSeconds
}

// keyOf returns the key for the current state of an input.
func (s *source) keyOf(ctx context.Context, out *wire.Writer, in *input) (cacheKey, error) {
	request, err := in.request()
	if err != nil {
		return cacheKey{}, err
	}
	description := struct {
		Node, Path               string
		Request                  []byte
		Resolution               time.Duration
		Listed, Sampled, Watched period.Set
		Collections              []labelled.Collection
	}{
		Node: s.node, Path: in.path, Request: request, Resolution: s.resolution,
		Listed: s.periods.Within(in.period), Sampled: s.stored().Within(in.period), Watched: in.log.Watched,
	}
	if in.sources != nil {
		description.Collections, err = in.sources.Collections(ctx, in.period)
		if err != nil {
			return cacheKey{}, err
		}
	}
	hash := sha256.New()
	encoder := json.NewEncoder(hash)
	if err := errors.Join(encoder.Encode(description), encoder.Encode(in.log.Events)); err != nil {
		return cacheKey{}, err
	}
	// Aggregators may correct the past of a log, so its periods do not identify it.
	for _, h := range in.log.Histories {
		if err := errors.Join(encoder.Encode(h), s.progress(ctx, out)); err != nil {
			return cacheKey{}, err
		}
	}
	return cacheKey(hash.Sum(nil)), nil
}
