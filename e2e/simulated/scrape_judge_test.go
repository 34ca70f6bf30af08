package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
)

// A strictness is how a query below /strict ends.
type strictness int

const (
	isComplete  strictness = iota
	isTolerated            // status 200 with a warning
	isRefused              // status 503
)

func (s strictness) String() string { return [...]string{"complete", "tolerated", "refused"}[s] }

// A scrapeQuery is a sum of one selector. It is an instant query if from equals to.
type scrapeQuery struct {
	metric string
	// label and value are a matcher. The label is empty for none.
	label, value string
	// function and window are zero for a plain selector.
	function string
	window   time.Duration
	// pulled is set if the nodes cannot compute the sum.
	byPod, pulled  bool
	from, to, step time.Duration
}

// operand returns the expression within the sum.
func (q *scrapeQuery) operand() string {
	text := q.metric
	if q.label != "" {
		text += fmt.Sprintf("{%s=%q}", q.label, q.value)
	}
	if q.function == "" {
		return text
	}
	return fmt.Sprintf("%s(%s[%v])", q.function, text, prommodel.Duration(q.window))
}

func (q *scrapeQuery) expression() string {
	operand := q.operand()
	if q.pulled {
		operand += " * 1"
	}
	if q.byPod {
		return "sum by (pod) (" + operand + ")"
	}
	return "sum(" + operand + ")"
}

func (q *scrapeQuery) String() string {
	return fmt.Sprintf("%s from %v to %v, step %v,", q.expression(), q.from.Seconds(), q.to.Seconds(), q.step.Seconds())
}

// selects reports whether the query selects a series of a target.
func (q *scrapeQuery) selects(t *trueTarget) bool {
	return slices.Contains(t.metrics(), q.metric) && t.labels(q.metric).Get(q.label) == q.value
}

// maySelect reports whether a target counts without a scrape: its labels can match, and its job has served the metric.
func (q *scrapeQuery) maySelect(t *trueTarget) bool {
	honorsLabels := t.reportsOn != "" && q.metric != "up"
	return q.selects(t) || honorsLabels && slices.Contains(t.metrics(), q.metric)
}

// lackedBy returns how much of a step's window lies in the lapse.
func (l *trueLapse) lackedBy(q *scrapeQuery, step time.Duration) time.Duration {
	return min(l.until, step) - max(l.due, step-q.window)
}

// isCrossedBy reports whether a step is a rate with samples on both sides of the lapse.
func (l *trueLapse) isCrossedBy(q *scrapeQuery, step time.Duration) bool {
	return q.function == "rate" && l.bridged && step-q.window < l.previous && l.until <= step
}

// requires returns the mildest end of an instant query that docs/internals/coverage.md allows, given a lapse.
func (l *trueLapse) requires(q *scrapeQuery, step, interval time.Duration) strictness {
	lastMissed := l.until - interval - rounding // The scrape at until makes up for any later one.
	switch {
	case step >= l.overdue+rounding && step < l.until-rounding:
		return isRefused
	case q.window == 0, step < l.until, lastMissed < l.due, l.isCrossedBy(q, step):
		return isComplete
	case q.function == "rate" && l.lackedBy(q, step) > q.window/4+rounding:
		return isRefused
	case step-q.window < lastMissed:
		return isTolerated
	}
	return isComplete
}

// permits returns the strictest end of an instant query that docs/internals/coverage.md allows, given a lapse.
func (l *trueLapse) permits(q *scrapeQuery, step, interval time.Duration) strictness {
	// A scrape just before the next one is no substitute for the one that was due.
	wasMadeUp := l.bridged && l.until <= step && l.until-l.due < interval*9/10
	isOpen := step < l.until+rounding
	switch {
	case step < l.due-rounding, step-q.window >= l.until+rounding:
		return isComplete
	case isOpen && step >= l.overdue-rounding:
		return isRefused
	case q.window == 0, wasMadeUp, l.isCrossedBy(q, step):
		return isComplete
	case q.function == "rate" && l.lackedBy(q, step) > q.window/4-rounding:
		return isRefused
	case q.function == "rate" && isOpen && q.window < 2*interval+scrapeGrace: // One sample has no rate.
		return isRefused
	}
	return isTolerated
}

// A scrapeJudge checks results of scraped series in both directions. It follows docs/internals/coverage.md, and shares no logic
// with the product.
//
// A result that is returned below /strict must have the values that the targets have served, and must not lack an overdue
// scrape. A warning or a refusal needs a missing scrape that could have changed the result, or else a wrong result.
type scrapeJudge struct {
	*churn
	targets []*trueTarget
	// counts has the number of queries with each end. certain counts those for which no other end would have passed.
	counts, certain [isRefused + 1]int
	failures        int
}

func (j *scrapeJudge) now() time.Duration { return time.Since(time.Unix(j.epoch, 0)) }

// A scrapeResult is the response to a [scrapeQuery].
type scrapeResult struct {
	strictness
	values truth.Values
	// report has the warnings or the error.
	report string
}

// judge sends a query to an aggregator, and checks the response.
func (j *scrapeJudge) judge(a *aggregator, q *scrapeQuery) {
	asked := j.now()
	got := j.request(a, "/strict", q)
	required, lacking := j.required(q, j.now())
	permitted := j.permitted(q, asked)
	j.counts[got.strictness]++
	if required == permitted {
		j.certain[got.strictness]++
	}
	switch {
	case got.strictness < required:
		j.fail(a, q, got, "it must be %v because of %s", required, lacking.pod)
	case got.strictness < isRefused:
		if wrong := j.compare(q, got.values, asked); wrong != "" {
			j.fail(a, q, got, "%s", wrong)
		} else if got.strictness > permitted {
			j.fail(a, q, got, "it is right, and needs nothing that is missing")
		}
	case got.strictness > permitted:
		partial := j.request(a, "", q)
		wrong := j.compare(q, partial.values, asked)
		if wrong == "" {
			j.fail(a, q, got, "it is right, and must at most be %v", permitted)
			return
		}
		j.log(fmt.Sprintf("%v is refused because it is wrong: %s; %s", q, wrong, got.report))
	}
}

// judgeTogether sends some queries concurrently, and checks the responses. They are not strict, because strict queries
// share no requests. Each must have a warning if a strict query would have a warning or fail, and be right otherwise.
func (j *scrapeJudge) judgeTogether(a *aggregator, queries []*scrapeQuery) {
	asked := j.now()
	responses := make([]*httptest.ResponseRecorder, len(queries))
	var sending sync.WaitGroup
	for i, q := range queries {
		sending.Go(func() { responses[i] = j.get(a, j.pathOf(q)) })
	}
	sending.Wait()
	for i, q := range queries {
		got := j.parse(q, responses[i])
		required, lacking := j.required(q, j.now())
		mayWarn := j.permitted(q, asked) > isComplete
		wrong := j.compare(q, got.values, asked)
		switch {
		case got.strictness == isRefused:
			j.fail(a, q, got, "it is not strict")
		case got.strictness == isComplete && required > isComplete:
			j.fail(a, q, got, "it must have a warning because of %s", lacking.pod)
		case got.strictness == isComplete && wrong != "":
			j.fail(a, q, got, "%s", wrong)
		case got.strictness == isTolerated && !mayWarn && wrong == "":
			j.fail(a, q, got, "it is right, and needs nothing that is missing")
		}
	}
}

// conclude logs the counts. It fails if the judge has not decided in both directions.
func (j *scrapeJudge) conclude() {
	for s := isComplete; s <= isRefused; s++ {
		j.t.Logf("%d queries were %v, and %d of them had to be", j.counts[s], s, j.certain[s])
	}
	j.t.Logf("%d queries failed", j.failures)
	if j.certain[isComplete] == 0 || j.certain[isRefused] == 0 {
		j.t.Error("the queries do not test both directions")
	}
}

// required returns the mildest end that a query may have, and the target that requires it.
func (j *scrapeJudge) required(q *scrapeQuery, now time.Duration) (mildest strictness, cause *trueTarget) {
	for _, t := range j.targets {
		if !q.selects(t) {
			continue
		}
		s := isRefused
		for _, scrapes := range q.readings(t, t.served()) {
			s = min(s, q.requiredBy(t.certainLapses(scrapes, now), t.interval))
		}
		if s > mildest {
			mildest = s
			cause = t
		}
	}
	return q.ending(mildest), cause
}

// requiredBy returns the mildest end that all steps of the query allow, given the lapses of a target.
func (q *scrapeQuery) requiredBy(lapses []trueLapse, interval time.Duration) (mildest strictness) {
	for _, l := range lapses {
		for step := q.from; step <= q.to; step += q.step {
			mildest = max(mildest, l.requires(q, step, interval))
		}
	}
	return mildest
}

// readings returns the forms in which the query may read some scrapes. A young series may not show its schedule yet.
func (q *scrapeQuery) readings(t *trueTarget, scrapes []servedScrape) [][]servedScrape {
	if q.function == "rate" {
		return [][]servedScrape{scrapes, t.aligned(scrapes)}
	}
	return [][]servedScrape{scrapes}
}

// permitted returns the strictest end that a query may have if its result is right.
func (j *scrapeJudge) permitted(q *scrapeQuery, now time.Duration) (strictest strictness) {
	for _, t := range j.targets {
		if !q.maySelect(t) {
			continue
		}
		for _, l := range t.possibleLapses(now) {
			// The node may have made a scrape just before its death, even of a pod that was deleted meanwhile.
			diedWithNode := t.reported <= now && l.until > t.died-unsavedFor
			for step := q.from; step <= q.to; step += q.step {
				strictest = max(strictest, l.permits(q, step, t.interval))
				if diedWithNode && step >= l.due-rounding && step < l.until+rounding {
					strictest = max(strictest, isTolerated)
				}
			}
		}
	}
	return q.ending(strictest)
}

// ending returns the end of the query, given the strictest one of its steps. A range query tolerates nothing.
func (q *scrapeQuery) ending(ofSteps strictness) strictness {
	if ofSteps == isTolerated && q.from < q.to {
		return isRefused
	}
	return ofSteps
}

// A valueRange has the bounds of one number of a result.
type valueRange struct {
	low, high float64
	required  bool
}

// valueRanges returns the bounds of each number of a query's result.
func (j *scrapeJudge) valueRanges(q *scrapeQuery, asked time.Duration) map[truth.Key]valueRange {
	ranges := map[truth.Key]valueRange{}
	variants := j.evaluateVariants(q, asked)
	values := map[truth.Key][]float64{}
	for _, result := range variants {
		for key, v := range result {
			values[key] = append(values[key], v)
		}
	}
	for key, ofPod := range values {
		required := len(ofPod) == len(variants)
		if !required {
			ofPod = append(ofPod, 0)
		}
		if !q.byPod {
			key.Series = "{}"
		}
		sum := ranges[key]
		sum.low += slices.Min(ofPod)
		sum.high += slices.Max(ofPod)
		sum.required = sum.required || required
		ranges[key] = sum
	}
	return ranges
}

// evaluateVariants evaluates a query by pod with Prometheus' engine, for each reading of the least and of the most that
// Rollcall may have of each target. They differ only around a target's end and around a pause. A rate does not grow with the number
// of samples, so a third variant has the scrapes that survived an earlier crash, but not the last.
func (j *scrapeJudge) evaluateVariants(q *scrapeQuery, asked time.Duration) (all []truth.Values) {
	variants := map[int]truth.Database{}
	for _, t := range j.targets {
		if !q.selects(t) {
			continue
		}
		var series truth.Database
		add := func(scrapes []servedScrape, e ending) {
			for _, reading := range q.readings(t, scrapes) {
				series = append(series, t.series(q.metric, reading, e, j.epoch, j.now()))
			}
		}
		add(t.saved(), t.earliestEnding(j.now()))
		add(t.served(), t.latestEnding(asked))
		add(t.withoutLastUnsaved(), t.earliestEnding(j.now()))
		for i, s := range series {
			variants[i] = append(variants[i], s)
		}
	}
	for _, d := range variants {
		values, err := d.Query(j.t.Context(), "sum by (pod) ("+q.operand()+")", j.unix(q.from), j.unix(q.to), int64(q.step.Seconds()))
		if err != nil {
			j.t.Fatal(err)
		}
		all = append(all, values)
	}
	return all
}

// compare describes the earliest wrong number of a result, or returns "".
func (j *scrapeJudge) compare(q *scrapeQuery, got truth.Values, asked time.Duration) string {
	const tolerance = 1e-6 // for the order in which numbers are added
	var wrong []string
	describe := func(key truth.Key, problem string) {
		wrong = append(wrong, fmt.Sprintf("at %4d, %s %s", key.Time/1000-j.epoch, key.Series, problem))
	}
	ranges := j.valueRanges(q, asked)
	for key, want := range ranges {
		x, exists := got[key]
		inRange := x >= want.low-tolerance && x <= want.high+tolerance
		if exists && !inRange {
			describe(key, fmt.Sprintf("is %v, want %v to %v", x, want.low, want.high))
		} else if !exists && want.required {
			describe(key, "is absent")
		}
	}
	for key, x := range got {
		if _, allowed := ranges[key]; !allowed {
			describe(key, fmt.Sprintf("is %v, want no value", x))
		}
	}
	if len(wrong) == 0 {
		return ""
	}
	return slices.Min(wrong)
}

func (j *scrapeJudge) unix(at time.Duration) int64 { return j.epoch + int64(at.Seconds()) }

// request sends a query to the API below a prefix.
func (j *scrapeJudge) request(a *aggregator, prefix string, q *scrapeQuery) scrapeResult {
	return j.parse(q, j.get(a, prefix+j.pathOf(q)))
}

func (j *scrapeJudge) pathOf(q *scrapeQuery) string {
	path := fmt.Sprintf("/api/v1/query?time=%d", j.unix(q.to))
	if q.from < q.to {
		path = fmt.Sprintf("/api/v1/query_range?start=%d&end=%d&step=%v", j.unix(q.from), j.unix(q.to), q.step.Seconds())
	}
	return path + "&query=" + url.QueryEscape(q.expression())
}

func (j *scrapeJudge) parse(q *scrapeQuery, w *httptest.ResponseRecorder) scrapeResult {
	var response struct {
		Error    string
		Warnings []string
		Data     struct {
			Result []struct {
				Metric map[string]string
				Values []prommodel.SamplePair
				Value  *prommodel.SamplePair
			}
		}
	}
	err := json.Unmarshal(w.Body.Bytes(), &response)
	if err != nil || w.Code != http.StatusOK && w.Code != http.StatusServiceUnavailable {
		j.t.Fatalf("%s: %d %s", q.expression(), w.Code, w.Body)
	}
	got := scrapeResult{values: truth.Values{}, report: response.Error + strings.Join(response.Warnings, "; ")}
	if w.Code != http.StatusOK {
		got.strictness = isRefused
	} else if len(response.Warnings) > 0 {
		got.strictness = isTolerated
	}
	for _, s := range response.Data.Result {
		if s.Value != nil {
			s.Values = append(s.Values, *s.Value)
		}
		for _, p := range s.Values {
			got.values[truth.Key{Series: labels.FromMap(s.Metric).String(), Time: int64(p.Timestamp)}] = float64(p.Value)
		}
	}
	return got
}

func (j *scrapeJudge) get(a *aggregator, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(j.t.Context(), http.MethodGet, path, nil))
	return w
}

// fail reports a query, with the life of each target that the problem or the response names.
func (j *scrapeJudge) fail(a *aggregator, q *scrapeQuery, got scrapeResult, format string, args ...any) {
	const maxReported = 5 // One fault fails many queries.
	j.failures++
	if j.failures > maxReported {
		return
	}
	text := fmt.Sprintf(format, args...) + "\n" + got.report
	for _, t := range j.targets {
		if strings.Contains(text, t.pod) {
			text += "\n" + t.String()
		}
	}
	j.t.Errorf("at %v s on %s, %v is %v, but %s", j.now().Seconds(), a.name, q, got.strictness, text)
}
