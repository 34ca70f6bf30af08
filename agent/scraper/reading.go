package scraper

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// maxRefused limits the names of refused metrics that a target's status lists.
	maxRefused = 3
	// paceEvery is the longest time of relabelling that is not accounted for. Slow rules can take seconds for a piece.
	paceEvery = 10 * time.Millisecond
)

// A reading is the [receiver] of one scrape. It sets the samples of the cache's series.
type reading struct {
	ctx     context.Context
	cache   *cache
	labeler *labeler
	at      time.Time // the time of the samples
	builder *labels.Builder
	// paced is when the time of parsing was last accounted for.
	paced time.Time

	// scraped counts all samples, kept those after relabelling, and added the new series.
	scraped, kept, added int
	// repeated counts the further samples of series that already have one, and refused those with the verdict.
	repeated, refused int
	refusedNames      []string
	// oldest and newest are the extremes of the samples' times, in Unix milliseconds.
	oldest, newest int64
}

func (r *reading) pieceBegins() { r.paced = time.Now() }

func (r *reading) pieceDone() error {
	err := r.cache.account.pace(r.ctx, time.Since(r.paced))
	r.paced = time.Now()
	return err
}

func (r *reading) sample(p textparse.Parser, of *family) error {
	text, timestamp, v := p.Series()
	r.scraped++
	l := r.cache.lines[string(text)]
	if l == nil {
		var err error
		if l, err = r.relabel(p, text, of); err != nil {
			return err
		}
	}
	l.seen = r.cache.scrape
	s := l.series
	if s == nil {
		return nil
	}
	r.kept++
	pool := r.labeler.pool
	if limit := pool.Limits.Samples; limit > 0 && r.kept > limit {
		return limitError(fmt.Sprintf("the target exceeds the sampleLimit of %d", limit))
	}
	if s.seen == r.cache.scrape {
		r.repeated++
		return nil
	}
	if value.IsStaleNaN(v) { // Only the scraper ends a series.
		v = math.NaN()
	}
	s.seen, s.t, s.v = r.cache.scrape, r.at.UnixMilli(), v
	s.timed = timestamp != nil && pool.HonorTimestamps
	if s.timed {
		s.t = *timestamp
		r.oldest, r.newest = min(r.oldest, s.t), max(r.newest, s.t)
	}
	return nil
}

// relabel returns the result for a line that is not cached.
func (r *reading) relabel(p textparse.Parser, text []byte, of *family) (*line, error) {
	if time.Since(r.paced) > paceEvery {
		if err := r.pieceDone(); err != nil {
			return nil, err
		}
	}
	var exposed labels.Labels
	p.Labels(&exposed)
	name := exposed.Get(model.NameLabel)
	final, result, err := r.labeler.label(r.builder, exposed)
	if err != nil {
		return nil, fmt.Errorf("%.100s: %w", name, err)
	}
	l := &line{}
	if result == refused { // It is not cached, so that each scrape reports it.
		r.refuse(final.Get(model.NameLabel))
		return l, nil
	}
	if result == kept {
		l.series = r.cache.series[final]
	}
	if result == kept && l.series == nil {
		if l.series, err = r.cache.addSeries(final, name, of); err != nil {
			return nil, err
		}
		r.added++
	}
	r.cache.addLine(text, l)
	return l, nil
}

func (r *reading) refuse(name string) {
	r.refused++
	name = fmt.Sprintf("%.100s", name)
	if len(r.refusedNames) < maxRefused && !slices.Contains(r.refusedNames, name) {
		r.refusedNames = append(r.refusedNames, name)
	}
}

// checkTimestamps returns an error if the store would not accept a timestamp at present.
func (r *reading) checkTimestamps() error {
	now := time.Now().UnixMilli()
	if r.oldest < now-block.MaxSkew*1000 || r.newest > now+block.MaxSkew*1000 {
		return fmt.Errorf("a sample has a timestamp that is more than %d s from the node's time; set honorTimestamps to false", block.MaxSkew)
	}
	return nil
}

// notes describes the samples that a successful scrape has not stored.
func (r *reading) notes() (all []string) {
	if r.refused > 0 {
		all = append(all, fmt.Sprintf("refused %s with a name or a job of Rollcall's own, such as %s", obs.Count(r.refused, "sample"), strings.Join(r.refusedNames, ", ")))
	}
	if r.repeated > 0 {
		all = append(all, fmt.Sprintf("ignored %s with the labels of an earlier one", obs.Count(r.repeated, "sample")))
	}
	return all
}
