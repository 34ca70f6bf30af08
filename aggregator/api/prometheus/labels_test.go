package prometheus

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// dataOf decodes the data of a successful response.
func dataOf[T any](t *testing.T, w *httptest.ResponseRecorder) T {
	t.Helper()
	var response struct{ Data T }
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d %.300s: %v", w.Code, w.Body, err)
	}
	return response.Data
}

// fleetWithJob returns two nodes, the first of which also ran the pod jobs/once. That pod has
// samples of its memory only, from the returned time until a minute later.
func fleetWithJob(t *testing.T) (f *fakeFleet, began int64) {
	t.Helper()
	f, began = newFleet(t, 2), model.BlockOf(time.Now().Unix())-2*model.BlockSeconds
	b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "jobs", Name: "once", UID: "uid"}, Block: began, Resolution: resolution})
	for slot := began; slot <= began+60; slot += 15 {
		samples := []model.Sample{{Start: began}, {Name: "main", Start: began}}
		for i := range samples {
			samples[i].Set(model.Measured, uint64(slot))
			samples[i].Set(model.WorkingSet, 1)
			samples[i].Set(model.RSS, 1)
		}
		if err := b.Append(slot, samples); err != nil {
			t.Fatal(err)
		}
	}
	f.replies[0].Chunks = append(f.replies[0].Chunks, b.AppendChunk(nil))
	return f, began
}

func TestListsFollowThePeriod(t *testing.T) {
	still(t, func(t *testing.T) {
		f, began := fleetWithJob(t)
		h := handlerOf(f)
		for _, c := range []struct {
			name       string
			start, end any
			listed     bool
		}{
			{"all time", "", "", true},
			{"the Go client's bounds", minTime, maxTime, true},
			{"the bounds as numbers", "-9223309901257974", "9223309901257974", true},
			{"at the first sample", began - 600, began, true},
			{"at the last sample", began + 60, "", true},
			{"before", began - 600, began - 1, false},
			{"after", began + 61, "", false},
			{"between two samples", began + 1, began + 14, false},
			{"1970", 0, 100, false},
			{"the end first", began + 60, began, false},
		} {
			for path, want := range map[string]string{
				"series": `"pod":"once"`, "labels": `"container"`, "label/pod/values": `["once"]`, "label/U__namespace/values": `["jobs"]`,
				"label/__name__/values": `["container_memory_rss"]`, "label/job/values": `["kubelet"]`, "label/node/values": `["node-1"]`,
			} {
				w := get(h, "/api/v1/"+path, "match[]", "container_memory_rss", "start", fmt.Sprint(c.start), "end", fmt.Sprint(c.end))
				if !c.listed {
					want = `"data":[]`
				}
				if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), want) {
					t.Errorf("%s, %s: %d %.300s, want %s", c.name, path, w.Code, w.Body, want)
				}
			}
		}
		if n := f.pulled.Load(); n > 0 {
			t.Errorf("%d requests for samples", n)
		}
		if got := dataOf[[]string](t, get(h, "/api/v1/label/namespace/values")); !slices.Equal(got, []string{"batch", "jobs", "shop"}) {
			t.Errorf("namespaces of all series: %v", got)
		}
	})
}

// The routes list the series that queries return, for every metric.
func TestListsEqualQueries(t *testing.T) {
	still(t, func(t *testing.T) {
		f, _ := fleetWithJob(t)
		h := handlerOf(f, func(c *promql.Config) { c.Objects = cluster{} })
		period := []string{"start", fmt.Sprint(time.Now().Unix() - 3000), "end", fmt.Sprint(time.Now().Unix())}
		values := map[string]map[string]bool{}
		for name := range catalog.Metadata() {
			var want []string
			for _, s := range dataOf[struct {
				Result []struct{ Metric labels.Labels }
			}](t, get(h, "/api/v1/query", "query", `{__name__="`+name+`"}[3000s]`)).Result {
				want = append(want, s.Metric.String())
				s.Metric.Range(func(l labels.Label) {
					if values[l.Name] == nil {
						values[l.Name] = map[string]bool{}
					}
					values[l.Name][l.Value] = true
				})
			}
			var got []string
			for _, s := range dataOf[[]labels.Labels](t, get(h, "/api/v1/series", append(period, "match[]", name)...)) {
				got = append(got, s.String())
			}
			slices.Sort(want)
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("series of %s:\n%v, want\n%v", name, got, want)
			}
		}
		if got, want := dataOf[[]string](t, get(h, "/api/v1/labels", period...)), slices.Sorted(maps.Keys(values)); !slices.Equal(got, want) {
			t.Errorf("labels: %v, want %v", got, want)
		}
		for name, set := range values {
			if got, want := dataOf[[]string](t, get(h, "/api/v1/label/"+name+"/values", period...)), slices.Sorted(maps.Keys(set)); !slices.Equal(got, want) {
				t.Errorf("values of %s: %v, want %v", name, got, want)
			}
		}
	})
}

func TestListsReportMissingNodes(t *testing.T) {
	f := newFleet(t, 1)
	f.missing = []coverage.Missing{{Node: "node-9", Outcome: coverage.Dead}}
	h := handlerOf(f)
	for _, path := range []string{"series", "labels", "label/pod/values", "label/__name__/values"} {
		for prefix, status := range map[string]int{"": http.StatusOK, strictPath: http.StatusServiceUnavailable} {
			if w := get(h, prefix+"/api/v1/"+path, "match[]", "container_memory_working_set_bytes"); w.Code != status || !strings.Contains(w.Body.String(), "node-9") {
				t.Errorf("%s/%s: %d %.300s", prefix, path, w.Code, w.Body)
			}
		}
	}
}

func TestSeriesLimit(t *testing.T) {
	h := handlerOf(newFleet(t, 2), func(c *promql.Config) { c.MaxSamples = 100 })
	const selector = "container_memory_working_set_bytes"
	if w := get(h, "/api/v1/series", "match[]", selector); w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), "more than 10 series match") {
		t.Errorf("without a limit: %d %.300s", w.Code, w.Body)
	}
	w := get(h, "/api/v1/series", "match[]", selector, "limit", "10")
	if got := dataOf[[]labels.Labels](t, w); len(got) != 10 || !strings.Contains(w.Body.String(), promql.ErrTruncated.Error()) {
		t.Errorf("with a limit: %s", w.Body)
	}
}
