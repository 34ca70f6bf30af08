package releases

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	prommodel "github.com/prometheus/common/model"
)

// testScraping queries scraped series in a fleet that is half updated. The first agent is the release's, the second is
// today's, and the third has another version than the aggregator.
func testScraping(t *testing.T, index int, today, release, aggregator *version) {
	f := newFleet(t, index, aggregator)
	third := release
	if aggregator == release {
		third = today
	}
	f.startAggregator(
		"--kubeconfig="+f.serveKubernetes(), "--own-namespace=rollcall", "--expected-nodes=kubernetes", "--expected-nodes-file=", "--watch-pods",
		"--scrape", "--scrape-interval=15s", "--scrape-control-plane=false",
		"--alert-trusted-namespaces="+scrapedNamespace, // Only a trusted pod may have a loopback address.
		"--copies=0", // A node is then missing as soon as its agent is.
	)
	f.awaitGossip()
	for i, v := range []*version{release, today, third} {
		f.serveExporter(f.nodes[i], i+1)
		f.startAgent(f.nodes[i], v, "--scrape")
	}

	// A query with a window is complete only a minute after the first scrapes, so each wait has its own patience.
	f.awaitComplete(f.queryNow, map[string]vector{`count(up{namespace="shop"} == 1)`: {`{}`: 3}})
	f.awaitComplete(f.queryNow, scrapedQueries())
	f.awaitComplete(f.queryRange, rangeQueries())

	f.must(f.nodes[0].agent.Kill())
	f.checkMissing(f.nodes[:1], 2*11+3*11)
	f.must(f.nodes[1].agent.Kill())
	f.checkMissing(f.nodes[:2], 3*11)
}

// A vector has the values of a query, by the text of their labels. The values of a range query also have the label step.
type vector map[string]float64

// A failed scrape can raise the values of these queries, or change their series. It can only lower other values.
const (
	averageQuery = `avg(queue_length)`
	topQuery     = `topk(1, queue_length)`
	medianQuery  = `histogram_quantile(0.5, sum by (le) (wait_bucket))`
)

// scrapedQueries returns queries of the series of [fleet.serveExporter] on all nodes, with their results.
func scrapedQueries() map[string]vector {
	byPod := func(factor float64) vector {
		return vector{`{pod="web-node-1"}`: factor, `{pod="web-node-2"}`: 2 * factor, `{pod="web-node-3"}`: 3 * factor}
	}
	return map[string]vector{
		`queue_length{queue="slow"}`:                              byPod(10),
		`queue_length{queue="fast", pod="web-node-1"}`:            {`{pod="web-node-1"}`: 1},
		`queue_length{queue="fast", pod="web-node-2"}`:            {`{pod="web-node-2"}`: 2},
		`queue_length{queue="absent"}`:                            {},
		`up{namespace="shop"}`:                                    {`{pod="web-node-1"}`: 1, `{pod="web-node-2"}`: 1, `{pod="web-node-3"}`: 1},
		`max_over_time(queue_length{queue="fast"}[1m])`:           byPod(1),
		`quantile_over_time(0.5, queue_length{queue="slow"}[1m])`: byPod(10),
		`irate(requests_total[1m])`:                               byPod(1000),
		`sum(irate(requests_total[1m]))`:                          {`{}`: 6000},
		`sum by (pod) (queue_length)`:                             byPod(11),
		`sum(avg_over_time(queue_length[1m]))`:                    {`{}`: 66},
		averageQuery:                                              {`{}`: 11},
		`count(queue_length > 2)`:                                 {`{}`: 4},
		topQuery:                                                  {`{pod="web-node-3"}`: 30},
		medianQuery:                                               {`{}`: 0.75}, // 6 of 9 are at most 1.
	}
}

// rangeQueries returns queries for [fleet.queryRange], with their results. Versions differ in how they check the
// scrapes of an operation with a step, with and without a function.
func rangeQueries() map[string]vector {
	return map[string]vector{
		`sum(queue_length)`: {`{step="0"}`: 66, `{step="1"}`: 66},
		`max_over_time(queue_length{queue="fast"}[1m])`: {
			`{pod="web-node-1", step="0"}`: 1, `{pod="web-node-1", step="1"}`: 1,
			`{pod="web-node-2", step="0"}`: 2, `{pod="web-node-2", step="1"}`: 2,
			`{pod="web-node-3", step="0"}`: 3, `{pod="web-node-3", step="1"}`: 3,
		},
	}
}

// awaitComplete waits until all queries have their results, without a warning. A busy machine can make an agent
// miss a scrape, so it accepts lower values until then. A value that is too high fails the test at once.
func (f *fleet) awaitComplete(send func(query string) (vector, string, error), queries map[string]vector) {
	f.t.Helper()
	f.eventually("complete results of scraped series", func() error {
		var errs []error
		for query, want := range queries {
			got, warnings, err := send(query)
			mayExceed := slices.Contains([]string{averageQuery, topQuery, medianQuery}, query)
			if !mayExceed && got.exceeds(want) {
				f.t.Fatalf("%s: got %v with the warnings %q, want at most %v", query, got, warnings, want)
			}
			if err == nil && (warnings != "" || !got.equal(want)) {
				err = fmt.Errorf("got %v with the warnings %q, want %v", got, warnings, want)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", query, err))
			}
		}
		return errors.Join(errs...)
	})
}

// checkMissing checks that the sum of all queues is never complete while some nodes have no agent, and that the
// warnings name each of these nodes once the sum lacks them. It waits until the result is the sum of the other nodes.
// Those need not be named meanwhile, because a failed scrape ends their series without a warning.
func (f *fleet) checkMissing(missing []*node, sum float64) {
	f.t.Helper()
	f.eventually("the report of missing nodes", func() error {
		got, warnings, err := f.queryNow(`sum(queue_length)`)
		if err != nil {
			return err
		}
		if warnings == "" {
			f.t.Fatalf("the sum is %v without a warning, but %d nodes are missing", got, len(missing))
		}
		want := vector{`{}`: sum}
		if got.exceeds(want) {
			return fmt.Errorf("got %v, which still includes a missing node", got)
		}
		for _, n := range missing {
			if !strings.Contains(warnings, n.name) {
				f.t.Fatalf("the sum %v lacks %s, but the warnings %q do not name it", got, n.name, warnings)
			}
		}
		if !got.equal(want) {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
}

// tolerance is the relative error that rounding may cause.
const tolerance = 1e-9

func (v vector) equal(other vector) bool {
	return maps.EqualFunc(v, other, func(a, b float64) bool { return math.Abs(a-b) <= tolerance*math.Abs(b) })
}

// exceeds reports whether a value is above its limit. The limit of an unknown series is 0.
func (v vector) exceeds(limits vector) bool {
	for series, value := range v {
		if value > limits[series]*(1+tolerance) {
			return true
		}
	}
	return false
}

// queryNow sends an instant query to the aggregator.
func (f *fleet) queryNow(query string) (_ vector, warnings string, _ error) {
	var samples prommodel.Vector
	warnings, err := f.getResult("query", url.Values{"query": {query}, "time": {fmt.Sprint(time.Now().Unix())}}, &samples)
	if err != nil {
		return nil, "", err
	}
	result := vector{}
	for _, sample := range samples {
		result[podLabel(sample.Metric).String()] += float64(sample.Value) // A duplicate gives a wrong value.
	}
	return result, warnings, nil
}

// queryRange sends a range query to the aggregator. Step 1 is now, and step 0 is one scrape interval earlier.
func (f *fleet) queryRange(query string) (_ vector, warnings string, _ error) {
	const stepSeconds = 15
	end := time.Now().Unix()
	start := end - stepSeconds
	params := url.Values{"query": {query}, "start": {fmt.Sprint(start)}, "end": {fmt.Sprint(end)}, "step": {fmt.Sprint(stepSeconds)}}
	var matrix prommodel.Matrix
	warnings, err := f.getResult("query_range", params, &matrix)
	if err != nil {
		return nil, "", err
	}
	result := vector{}
	for _, series := range matrix {
		labels := podLabel(series.Metric)
		for _, point := range series.Values {
			step := float64(point.Timestamp.Unix()-start) / stepSeconds
			labels["step"] = prommodel.LabelValue(fmt.Sprint(step))
			result[labels.String()] += float64(point.Value)
		}
	}
	return result, warnings, nil
}

// podLabel returns only the label pod of a series, which identifies it in a [vector].
func podLabel(metric prommodel.Metric) prommodel.LabelSet {
	labels := prommodel.LabelSet{}
	if pod, ok := metric["pod"]; ok {
		labels["pod"] = pod
	}
	return labels
}

// getResult sends a request to an endpoint of the aggregator's Prometheus API, and decodes the result.
func (f *fleet) getResult(endpoint string, params url.Values, result any) (warnings string, _ error) {
	request, err := http.NewRequestWithContext(f.t.Context(), http.MethodGet, f.judge.URL+"/api/v1/"+endpoint+"?"+params.Encode(), nil)
	f.must(err)
	response, err := f.judge.Client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var body struct {
		Error    string
		Warnings []string
		Data     struct{ Result json.RawMessage }
	}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil {
		return "", err
	}
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %d: %s", response.StatusCode, body.Error)
	}
	return strings.Join(body.Warnings, "; "), json.Unmarshal(body.Data.Result, result)
}
