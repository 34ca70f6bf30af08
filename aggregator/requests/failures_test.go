package requests

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// onset is when the errors of these tests begin, in seconds since the epoch.
const onset = 600

func (m *memory) batch(ctx context.Context, queries []promql.Query) (all []promql.BatchResult) {
	for _, q := range queries {
		matrix, _, err := m.Range(ctx, q.Text, Span{From: q.Time.Unix() - 1, To: q.Time.Unix()}, 1)
		var vector engine.Vector
		for _, s := range matrix {
			vector = append(vector, engine.Sample{Metric: s.Metric, F: s.Floats[0].F})
		}
		all = append(all, promql.BatchResult{Result: &promql.Result{Value: vector}, Err: err})
	}
	return all
}

func (m *memory) catalog(accepts func(string) bool) map[string][]string {
	all := map[string][]string{}
	for _, s := range m.series {
		namespace, name := s.Metric.Get(model.NamespaceLabel), s.Metric.Get(model.NameLabel)
		if accepts(name) && !slices.Contains(all[namespace], name) {
			all[namespace] = append(all[namespace], name)
		}
	}
	return all
}

// checks returns the periodic checks, which do not run.
func (m *memory) checks() *Checks {
	return NewChecks(Config{Inputs: m.inputs(), Search: search.Env{Batch: m.batch}, Metrics: m.catalog, Log: slog.New(slog.DiscardHandler)})
}

// checkNow searches, and examines the suspects.
func (s *Failures) checkNow(t *testing.T) *failureReport {
	found, err := s.Get(t.Context(), time.Now().Add(time.Minute), false)
	if err != nil {
		t.Fatal(err)
	}
	return s.check(t.Context(), found)
}

// watch checks the requests once a minute for 10 minutes, and calls each with the minutes since the onset.
func (m *memory) watch(t *testing.T, each func(minute int, found problems.RequestFindings)) {
	synctest.Test(t, func(t *testing.T) {
		checks := m.checks()
		checks.Rollouts.report.Store(&rolloutReport{})
		for minute := -2; minute < 8; minute++ {
			time.Sleep(time.Until(time.Unix(epoch+onset+60*int64(minute)+10, 0)))
			checks.Failures.report.Store(checks.Failures.checkNow(t))
			each(minute, checks.Findings(t.Context()))
		}
	})
}

// responds adds a counter of web's requests with some labels, between two times.
func (m *memory) responds(labels string, from, to int64, perSecond float64) {
	m.add("http_requests_total{"+labels+", "+ofWeb+"}", 0, hour, during(from, to, perSecond))
}

// pushes adds the requests of web with the labels of the Collector's recipe. They change once a minute, at some second of it.
// Each second, 8 requests succeed.
func (m *memory) pushes(second int64, failures func(int64) float64) {
	const labels = `namespace="shop", pod="web-5d8f7c6b9-x7k2p", k8s_namespace_name="shop", k8s_pod_name="web-5d8f7c6b9-x7k2p", job="shop/store"`
	for status, increase := range map[int]func(int64) float64{200: steady(8), 500: failures} {
		var unsent float64
		name := fmt.Sprintf(`http_server_request_duration_seconds_count{http_response_status_code="%d", %s}`, status, labels)
		m.add(name, 0, hour, func(at int64) float64 {
			unsent += increase(at)
			if at%60 != second {
				return 0
			}
			sent := unsent
			unsent = 0
			return sent
		})
	}
}

func TestFailingRequests(t *testing.T) {
	t.Parallel()
	const passed, failed = `code="200", path="/"`, `code="500", path="/pay"`
	failsOften := func(m *memory) {
		m.responds(passed, 0, hour, 8)
		m.responds(failed, onset, hour, 2)
	}
	for name, test := range map[string]struct {
		add func(*memory)
		// minutes has the first and the last minute with a problem.
		minutes, detail string
	}{
		"a failed dependency": {failsOften, "3-7", "20.0 % of its 10.0 requests a second fail. Most errors have the status 500, and most are at /pay."},
		"a recovery": {func(m *memory) {
			m.responds(passed, 0, hour, 1)
			m.responds(failed, onset, onset+300, 9)
		}, "3-6", ""},
		"scrapes once a minute": {func(m *memory) {
			failsOften(m)
			for i := range m.series {
				m.series[i].Floats = slices.DeleteFunc(m.series[i].Floats, func(p engine.FPoint) bool { return (p.T/1000-epoch)%60 != 0 })
			}
		}, "4-7", ""},
		"a crash behind a proxy": {func(m *memory) {
			m.add("http_requests_total{"+passed+", "+ofWeb+"}", 0, onset, steady(10))
			m.atNginx(200, 0, onset, 10)
			m.atNginx(503, onset, hour, 10)
		}, "3-7", "100.0 % of its 10.0 requests a second fail at ingress-nginx. Most errors have the status 503."},
		"behind a collector": {func(m *memory) {
			m.collect(`namespace="ingress", pod="otel-0"`, `job="store/web"`, false)
			m.objects["web"] = serving.Workload{OldestPod: epoch, ErrorThreshold: 0.05}
		}, "-2-7", "10.0 % of its 10.0 requests a second fail. Most errors have the status 500, and most are at /a."},
		"pushes once a minute":    {func(m *memory) { m.pushes(0, during(onset, hour, 2)) }, "4-7", "20.0 % of its"},
		"pushes in another phase": {func(m *memory) { m.pushes(interval, during(onset, hour, 2)) }, "4-7", "20.0 % of its"},
		"a pushed burst":          {func(m *memory) { m.pushes(0, during(onset+35, onset+95, 100)) }, "", ""},
		"a burst of a minute": {func(m *memory) {
			m.responds(passed, 0, hour, 10)
			m.responds(failed, onset+5, onset+65, 100)
		}, "", ""},
		"little traffic": {func(m *memory) { m.responds(failed, 0, hour, 0.05) }, "", ""},
		"few errors": {func(m *memory) {
			m.responds(passed, 0, hour, 93)
			m.responds(failed, 0, hour, 7)
		}, "", ""},
		"errors of clients": {func(m *memory) { m.responds(`code="404"`, 0, hour, 10) }, "", ""},
		"failing probes":    {func(m *memory) { m.responds(`code="503", path="/readyz"`, 0, hour, 1) }, "", ""},
		"scaled to zero": {func(m *memory) {
			m.atNginx(503, 0, hour, 10)
			m.objects["web"] = serving.Workload{Backends: m.objects["web"].Backends}
		}, "", ""},
		"a higher threshold": {func(m *memory) {
			failsOften(m)
			m.objects["web"] = serving.Workload{OldestPod: epoch, ErrorThreshold: 0.3}
		}, "", ""},
		"the pods of a proxy": {func(m *memory) {
			m.add(`traefik_service_requests_total{protocol="http", code="500", service="blog-blog-80@kubernetes", `+ofWeb+"}", 0, hour, steady(10))
		}, "", ""},
		"a forged proxy": {func(m *memory) {
			m.add(`nginx_ingress_controller_requests{namespace="tenant", status="500", `+nginx().common+"}", 0, hour, steady(10))
		}, "", ""},
		"a start from zero": {func(m *memory) {
			m.atNginx(503, 0, onset+100, 10)
			m.atNginx(200, onset+100, hour, 10)
			m.objects["web"] = serving.Workload{OldestPod: epoch + onset + 100, Backends: m.objects["web"].Backends}
		}, "", ""},
		"many pods that are scraped once a minute": {func(m *memory) {
			for i := range 12 {
				name := fmt.Sprintf(`http_requests_total{code="500", namespace="shop", pod="web-5d8f7c6b9-x7k%02d"}`, i)
				m.add(name, int64(5*i), hour, during(onset, hour, 1))
				m.series[i].Floats = slices.DeleteFunc(m.series[i].Floats, func(p engine.FPoint) bool { return (p.T/1000-epoch)%60 >= interval != (i >= 6) })
			}
		}, "3-7", "100.0 % of its 12.0 requests"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &memory{t: t, objects: behind(serving.ByService, "web")}
			test.add(m)
			var minutes []int
			var detail string
			m.watch(t, func(minute int, found problems.RequestFindings) {
				isUnattributed := name == "a forged proxy" || name == "the pods of a proxy"
				if (len(found.Lacks) > 0) != isUnattributed {
					t.Errorf("in minute %d, the lacks are %v", minute, found.Lacks)
				}
				for _, f := range found.Failures {
					minutes = append(minutes, minute)
					detail = f.Detail
				}
			})
			var got string
			if len(minutes) > 0 {
				got = fmt.Sprint(minutes[0], "-", minutes[0]+len(minutes)-1)
			}
			if got != test.minutes || !strings.HasPrefix(detail, test.detail) {
				t.Errorf("got a problem in the minutes %v with %q, want %q and %q", minutes, detail, test.minutes, test.detail)
			}
		})
	}
}

func TestFailureOutlastsFailedQueries(t *testing.T) {
	t.Parallel()
	m := &memory{t: t, objects: objects{"web": {OldestPod: epoch}}}
	m.responds(`code="500"`, onset, hour, 10)
	m.watch(t, func(minute int, found problems.RequestFindings) {
		isHeld := len(found.Failures) == 1 && found.Failures[0].Held
		if isHeld != (minute > 5) || isHeld != (len(found.Lacks) > 0) {
			t.Errorf("in minute %d, got %+v, want a held failure and a lack from minute 6 on", minute, found)
		}
		if minute == 5 {
			m.err = errors.New("timeout")
		}
	})
}

func TestFailedQueryConcernsOneWorkload(t *testing.T) {
	t.Parallel()
	m := &memory{t: t, objects: objects{"web": {OldestPod: epoch}, "api": {OldestPod: epoch}}, failsOn: "increase(api_http_requests_total"}
	m.responds(`code="500"`, 0, hour, 10)
	m.add(`api_http_requests_total{code="500", namespace="shop", pod="api-5d8f7c6b9-x7k2p"}`, 0, hour, steady(10))
	m.watch(t, func(minute int, found problems.RequestFindings) {
		hasFailure := len(found.Failures) == 1 && found.Failures[0].Workload.Name == "web"
		hasLack := len(found.Lacks) == 1 && found.Lacks[0].Workload == "api"
		if !hasFailure || !hasLack {
			t.Errorf("in minute %d, got %+v", minute, found)
		}
	})
}

func TestTenantCannotDisplaceMetrics(t *testing.T) {
	t.Parallel()
	metrics := map[string][]string{"shop": {"shop_http_requests_total"}}
	for i := range 2 * maxPrefixed {
		metrics["greedy"] = append(metrics["greedy"], fmt.Sprintf("a%d_http_requests_total", i))
	}
	s := newSearchReport(time.Now(), metrics)
	if len(s.conventions) != maxPrefixedPerNamespace+1 || !slices.Equal(s.omitted, []string{"greedy"}) {
		t.Errorf("got %d queries, and omitted %q", len(s.conventions), s.omitted)
	}
}
