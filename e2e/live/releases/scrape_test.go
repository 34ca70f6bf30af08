package releases

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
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
	for i, v := range []*version{release, today, third} {
		f.serveExporter(f.nodes[i], i+1)
		f.startAgent(f.nodes[i], v, "--scrape")
	}

	// A query with a window is complete only a minute after the first scrapes, so each of the two waits has its own patience.
	f.awaitComplete(map[string]vector{`count(up{namespace="shop"} == 1)`: {`{}`: 3}})
	f.awaitComplete(scrapedQueries())

	f.must(f.nodes[0].agent.Kill())
	f.checkMissing(f.nodes[:1], 2*11+3*11)
	f.must(f.nodes[1].agent.Kill())
	f.checkMissing(f.nodes[:2], 3*11)
}

// A vector has the values of an instant query, by the text of their labels.
type vector map[string]float64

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
		`avg(queue_length)`:                                       {`{}`: 11},
		`count(queue_length > 2)`:                                 {`{}`: 4},
		`topk(1, queue_length)`:                                   {`{pod="web-node-3"}`: 30},
		`histogram_quantile(0.5, sum by (le) (wait_bucket))`:      {`{}`: 0.75}, // 6 of 9 are at most 1.
	}
}

// awaitComplete waits until all queries have their results, without a warning. A busy machine can make an agent
// miss a scrape, so it accepts other results until then.
func (f *fleet) awaitComplete(queries map[string]vector) {
	f.t.Helper()
	f.eventually("complete results of scraped series", func() error {
		var errs []error
		for query, want := range queries {
			got, warnings, err := f.queryNow(query)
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

// checkMissing checks that the sum of all queues is never complete while some nodes have no agent. It waits until the
// warnings name each of these nodes, and the result is the given sum.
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
		for _, n := range missing {
			if !strings.Contains(warnings, n.name) {
				return fmt.Errorf("the warnings %q do not name %s", warnings, n.name)
			}
		}
		if want := (vector{`{}`: sum}); !got.equal(want) {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return nil
	})
}

func (v vector) equal(other vector) bool {
	return maps.EqualFunc(v, other, func(a, b float64) bool { return math.Abs(a-b) <= 1e-9*math.Abs(b) })
}

// queryNow sends an instant query to the aggregator. It identifies each series only by its label pod.
func (f *fleet) queryNow(query string) (_ vector, warnings string, _ error) {
	params := url.Values{"query": {query}, "time": {fmt.Sprint(time.Now().Unix())}}
	request, err := http.NewRequestWithContext(f.t.Context(), http.MethodGet, f.judge.URL+"/api/v1/query?"+params.Encode(), nil)
	f.must(err)
	response, err := f.judge.Client.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	var body struct {
		Error    string
		Warnings []string
		Data     struct{ Result prommodel.Vector }
	}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil {
		return nil, "", err
	}
	if response.StatusCode != http.StatusOK {
		return nil, "", fmt.Errorf("status %d: %s", response.StatusCode, body.Error)
	}
	result := vector{}
	for _, sample := range body.Data.Result {
		maps.DeleteFunc(sample.Metric, func(name prommodel.LabelName, _ prommodel.LabelValue) bool { return name != "pod" })
		result[prommodel.LabelSet(sample.Metric).String()] += float64(sample.Value) // A duplicate gives a wrong value.
	}
	return result, strings.Join(body.Warnings, "; "), nil
}
