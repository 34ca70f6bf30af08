package promql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/mismatch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// mismatchWindow is the time whose series [Evaluator.Mismatch] lists. It has a scrape of any usual interval, and routing
// knows the nodes of its targets.
const mismatchWindow = 10 * time.Minute

var errIncompleteListing = errors.New("the list of labels may be incomplete")

// Mismatch runs [mismatch.Check] and [mismatch.CheckName] on the series shortly before a time. namespace is like [Query.Namespace].
func (e *Evaluator) Mismatch(ctx context.Context, ms model.Matchers, namespace string, at time.Time) (mismatch.Finding, error) {
	return e.findMismatch(ctx, ms, namespace, at, nil)
}

// findMismatch implements [Evaluator.Mismatch]. In a batch, it continues a check.
func (e *Evaluator) findMismatch(ctx context.Context, ms model.Matchers, namespace string, at time.Time, check *mismatch.Progress) (found mismatch.Finding, err error) {
	own := *e
	if namespace != "" {
		own.cfg.MaxSamples = max(1, e.cfg.MaxSamples/namespacePart)
		if query.CallerOf(ctx) == nil {
			ctx = query.Within(ctx, namespace)
		}
	}
	opts := Options{Timeout: e.cfg.Timeout, MinShare: AnyShare, Recordings: e.Recordings().For(namespace)}
	if check != nil {
		opts.Timeout = e.maxTimeout()
		opts.inBatch = true
	}
	err = own.Do(ctx, opts, func(ctx context.Context, s *Session) (err error) {
		var lister mismatch.Lister = periodLister{s, Period{at.Add(-mismatchWindow).UnixMilli(), at.UnixMilli()}}
		if check != nil {
			lister = check.Step(lister)
		}
		found, err = s.mismatch(ctx, ms, lister)
		return err
	})
	return found, err
}

// mismatch checks the labels of a selector, and then the name of a metric that targets may supply.
func (s *Session) mismatch(ctx context.Context, ms model.Matchers, lister mismatch.Lister) (mismatch.Finding, error) {
	name := ms.Required(model.NameLabel)
	if recording.IsRuleName(name) && slices.Contains(s.evaluator.resolver.Recordings.Names(), name) {
		return mismatch.Finding{IsRecorded: true}, nil
	}
	if mismatch.Applies(ms) {
		found, err := mismatch.Check(ctx, lister, ms)
		isDecided := found.Matches || found.Hint != ""
		if err != nil || isDecided {
			return found, err
		}
	}
	if !catalog.MayBeScraped(ms) {
		return mismatch.Finding{}, nil
	}
	known, err := s.MetadataWithScraped(ctx)
	if err != nil {
		return mismatch.Finding{}, err
	}
	return mismatch.CheckName(ms, slices.Sorted(maps.Keys(known))), nil
}

// A periodLister is a [mismatch.Lister] for the series of a period.
type periodLister struct {
	session *Session
	period  Period
}

func (l periodLister) LabelNames(ctx context.Context, ms model.Matchers) ([]string, error) {
	return completeList(l.session.LabelNames(ctx, l.resolve(ctx, ms), l.period))
}

func (l periodLister) LabelValues(ctx context.Context, name string, ms model.Matchers) ([]string, error) {
	return completeList(l.session.LabelValues(ctx, name, l.resolve(ctx, ms), l.period))
}

func (l periodLister) resolve(ctx context.Context, ms model.Matchers) []selector.Selector {
	return []selector.Selector{l.session.evaluator.resolver.Resolve(ctx, ms)}
}

// completeList returns an error if a list has warnings.
func completeList(list []string, all annotations.Annotations, err error) ([]string, error) {
	if warnings, _ := Texts(all, ""); len(warnings) > 0 {
		return nil, cmp.Or(err, errIncompleteListing)
	}
	return list, err
}
