package custommetrics

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A reading has the sums of one candidate.
type reading struct {
	candidate
	isRate bool
	// isCataloged is set unless the metric is too new to have a known type.
	isCataloged bool
	// isAdditive is set if a gap can only lower a sum.
	isAdditive bool
	// window is the time whose samples count. It is 0 for a gauge.
	window time.Duration
	// rateWindow is the window of its own rate, or else of the rates in its recording rules. It is 0 if there is no rate.
	rateWindow time.Duration
	// inputs select the scraped series that the sums are derived from.
	inputs []model.Matchers
	// workloads supply those series. With hasOwnWorkloads, their targets belong to the objects themselves.
	workloads       workloadSet
	hasOwnWorkloads bool
	duplicates      duplicates
	// isLocal is set if the series of each pod come from its own targets, or from its node.
	isLocal bool

	// sums is indexed by the name of the object.
	sums map[string]float64
	// hadNaN has the objects whose sums lack the series that are NaN.
	hadNaN  map[string]bool
	gaps    []gap
	targets []target
	// hasFormerTargets is set if a target has left the service within the window, as in a rollout.
	hasFormerTargets bool
}

// read returns the reading of the first candidate that the objects have or lack, or else the reading of the first candidate.
// A shared candidate replaces that one if only it has targets, whose failure may explain the lack of series.
func (r *request) read(ctx context.Context) (first *reading, _ error) {
	candidates := r.candidates()
	areKnown := len(candidates) > 0
	if !areKnown { // The catalog lags behind the targets, and may be full.
		candidates = candidatesOf(r.metric)
	}
	for _, m := range r.withShared(candidates) {
		if m.isShared {
			if err := r.checkFallback(ctx, m); err != nil {
				return nil, err
			}
		}
		found, err := r.plan(ctx, m)
		if err != nil {
			return nil, err
		}
		if found == nil {
			continue
		}
		if err := r.fetch(ctx, found); err != nil {
			return nil, err
		}
		// A new gauge NAME_total counts as a counter for that minute. Waiting would delay the first rates of all counters.
		mayBeCounter := !areKnown && !found.isCataloged && !found.isRate
		if mayBeCounter && len(found.sums) > 0 {
			return nil, query.Errorf(query.Incomplete, "%s is new, and its type will be known within a minute", m.metric)
		}
		lacksSamples := r.firstGap(found) != nil
		if err := r.checkWorkloads(ctx, found); err != nil {
			return nil, err
		}
		hasFailingTarget := found.hasOwnWorkloads && r.firstGap(found) != nil && len(r.knownSuppliers(found)) > 0
		if len(found.sums) > 0 || lacksSamples || hasFailingTarget {
			r.noteOwnSeries(found)
			return found, nil
		}
		first = cmp.Or(first, found)
		onlySharedHasTargets := m.isShared && len(found.workloads) > 0 && len(first.workloads) == 0
		if onlySharedHasTargets {
			first = found
		}
	}
	if first == nil {
		return nil, query.Errorf(query.NotFound, "%s is a gauge, which has no rate; request that name", candidates[0].metric)
	}
	return first, nil
}

// plan returns an empty reading of a candidate, or nil if the type of its metric rules it out. It sends no request.
func (r *request) plan(ctx context.Context, m candidate) (*reading, error) {
	found := &reading{candidate: m, hadNaN: map[string]bool{}}
	if err := r.findWorkloads(ctx, found); err != nil {
		return nil, err
	}
	declared, isCataloged, err := r.declaredType(ctx, found)
	applies, isRate := m.use(declared)
	if err != nil || !applies {
		return nil, err
	}
	found.isRate = isRate
	found.isCataloged = isCataloged
	if isRate {
		found.rateWindow = r.windowFor(found.workloads)
		found.window = min(found.window+found.rateWindow, MaxWindow)
	}
	if isRate && r.isRecorded(m) {
		found.isAdditive = false // A missing series looks like a reset.
		err = r.checkRecordedCounter(m)
	}
	found.duplicates = r.duplicatesIn(found.workloads)
	return found, err
}

// windowFor returns the window of a rate. It is [Config.Window], unless that may lack two scrapes of a target in some workloads.
func (r *request) windowFor(workloads workloadSet) time.Duration {
	window := r.Window
	for _, all := range r.podsOf(workloads) {
		for _, t := range all {
			window = max(window, 2*t.Interval+t.Timeout)
		}
	}
	return min(window, MaxWindow)
}

// checkRecordedCounter refuses a rule that sums the counters of several pods. Its rate jumps whenever one of them ends. Released
// versions serve that rate for some names, which therefore still work.
func (r *request) checkRecordedCounter(m candidate) error {
	isRateByName := m.role == asRate || strings.HasSuffix(m.metric, "_total")
	mergesPods := func(rule *recording.Entry) bool { return !rule.MayHave(model.PodLabel) && !rule.MayHave(instanceLabel) }
	if isRateByName || !slices.ContainsFunc(r.rules.Matching(m.matchers()), mergesPods) {
		return nil
	}
	return query.Errorf(query.Invalid, "%s is a sum of counters, whose rate is wrong whenever a pod ends; record sum(rate(…)) instead", m.metric)
}

// fetch reads the sums and the targets concurrently, so that they share the requests of a batch.
func (r *request) fetch(ctx context.Context, found *reading) (err error) {
	var targetsErr error
	group := batch.NewGroup(ctx, 1)
	if ms := r.targetMatchers(found); ms != nil {
		group.Go(func() {
			targetsErr = obs.Guard(r.Log, func() (err error) {
				found.targets, err = r.readTargets(ctx, ms, found.window)
				return err
			})
		})
	}
	found.sums, found.gaps, err = r.sum(ctx, found, r.operand(found, r.matchersFor(found.candidate)))
	group.Wait()
	if err := cmp.Or(err, targetsErr); err != nil {
		return err
	}
	if err := r.reviewGaps(ctx, found); err != nil {
		return err
	}
	return r.omitOutdated(ctx, found)
}

// omitOutdated makes the sums of a gauge with missed scrapes lower bounds, by leaving out the pods whose last samples are old.
// If that is not possible, the reading is no longer additive.
func (r *request) omitOutdated(ctx context.Context, found *reading) error {
	if found.window > 0 || len(found.gaps) == 0 || len(found.sums) == 0 {
		return nil
	}
	var pods []string
	for _, g := range found.gaps {
		pods = append(pods, g.pod)
	}
	isOfOwnPods := !slices.Contains(pods, "") && !found.isShared && !r.isRecorded(found.candidate)
	if r.selected != nil || !isOfOwnPods {
		found.isAdditive = false
		return nil
	}
	others := r.matchersFor(found.candidate).With(model.Not(model.AnyOf(model.PodLabel, pods...)))
	sums, gaps, err := r.sum(ctx, found, r.operand(found, others))
	found.sums = sums
	found.isAdditive = len(gaps) == 0 // A target that honours labels may have series of any pod.
	return err
}

// matchersFor returns the matchers of all series that are summed.
func (r *request) matchersFor(m candidate) model.Matchers {
	return slices.Concat(m.matchers(), r.objectMatchers(m), r.series)
}

// operand returns the expression that gives each series of a reading its value.
func (r *request) operand(found *reading, ms model.Matchers) string {
	if found.isRate {
		return fmt.Sprintf("rate(%s[%v])", ms.Selector(""), prommodel.Duration(found.rateWindow))
	}
	return ms.Selector("")
}

// sum returns the sum of an expression for each object. It leaves out the series that are NaN, unless an object has no others.
func (r *request) sum(ctx context.Context, found *reading, operand string) (map[string]float64, []gap, error) {
	sums, gaps, err := r.sumOfAll(ctx, found, operand)
	if !slices.ContainsFunc(slices.Collect(maps.Values(sums)), math.IsNaN) {
		return sums, gaps, err
	}
	numbers, gaps, err := r.sumOfAll(ctx, found, "("+operand+") >= -Inf")
	for object, sum := range numbers {
		found.hadNaN[object] = found.hadNaN[object] || math.IsNaN(sums[object])
		sums[object] = sum
	}
	return sums, gaps, err
}

func (r *request) sumOfAll(ctx context.Context, found *reading, operand string) (map[string]float64, []gap, error) {
	var grouping []string
	for _, label := range found.duplicates.grouping(r.label) {
		grouping = append(grouping, strconv.Quote(label))
	}
	result, err := r.instant(query.Within(ctx, r.namespace), fmt.Sprintf("sum by (%s) (%s)", strings.Join(grouping, ", "), operand))
	if err != nil {
		return nil, nil, err
	}
	defer result.Close()
	total := found.duplicates.newTotal()
	for _, sample := range result.Value.(engine.Vector) {
		total.add(r.objectOf(found.candidate, sample.Metric), sample.Metric, sample.F)
	}
	return total.result(), r.gapsIn(result, found.isRate), nil
}

func (r *request) instant(ctx context.Context, text string) (*promql.Result, error) {
	opts := promql.Options{Strict: true, MinShare: promql.AnyShare, Recordings: r.rules}
	if batch.InQuery(ctx) { // It also waits for other namespaces, so only the batch's deadline applies.
		opts.Timeout = refreshEvery
	}
	return r.Evaluator.Instant(ctx, text, r.time, opts)
}
