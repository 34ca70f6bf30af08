package requests

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// labelsOfTarget returns the labels of a target in a pod of web.
func labelsOfTarget(pod string, port int) string {
	return fmt.Sprintf(`namespace="shop", pod="web-5d8f7c6b9-%s", job="web", instance="%[1]s:%d"`, pod, port)
}

// scrape adds the series up of a target, which is down after some time.
func (m *memory) scrape(target string, until int64) {
	m.add("up{"+target+"}", 0, hour, steady(0))
	points := m.series[len(m.series)-1].Floats
	for i, p := range points {
		if p.T/1000-epoch <= until {
			points[i] = engine.FPoint{T: p.T, F: 1}
		}
	}
}

// serveUntil adds a target that counts 10 requests a second with some status, and then is down.
func (m *memory) serveUntil(target string, status int, until int64) {
	m.scrape(target, until)
	m.add(fmt.Sprintf(`http_requests_total{code="%d", %s}`, status, target), 0, until, steady(10))
}

// proxyUntil adds a pod of ingress-nginx that counts 10 requests a second to a Service with some status, and then is down.
func (m *memory) proxyUntil(job, pod, service string, status int, until int64) {
	target := fmt.Sprintf(`namespace="ingress", job=%q, pod=%q, instance="%[2]s:80"`, job, pod)
	m.scrape(target, until)
	const series = `nginx_ingress_controller_requests{exported_namespace="shop", service=%q, status="%d", %s}`
	m.add(fmt.Sprintf(series, service, status, target), 0, until, steady(10))
}

func TestTargetsThatAreDown(t *testing.T) {
	t.Parallel()
	const unknown = "the requests of shop/web are unknown, because the target of the job web in the pod web-5d8f7c6b9-bbbbb is down"
	const atProxy = "the requests of shop/web are unknown, because a target of ingress-nginx is down"
	inPart := strings.NewReplacer("unknown", "counted only in part").Replace
	first, second := labelsOfTarget("bbbbb", 80), labelsOfTarget("ccccc", 80)
	for name, test := range map[string]struct {
		add           func(*memory)
		rate, warning string
	}{
		"for 3 minutes":  {func(m *memory) { m.serveUntil(first, 200, hour-180) }, "none", unknown},
		"for 30 minutes": {func(m *memory) { m.serveUntil(first, 200, hour/2) }, "none", unknown},
		"one of two": {func(m *memory) {
			m.serveUntil(first, 200, hour/2)
			m.serveUntil(second, 200, hour)
		}, "rate 10,", inPart(unknown)},
		"behind a proxy": {func(m *memory) {
			m.serveUntil(first, 200, hour-180)
			m.atNginx(200, 0, hour, 10)
		}, "rate 10,", ""},
		"a proxy":                {func(m *memory) { m.proxyUntil("nginx", "a", "web", 200, hour-180) }, "none", atProxy},
		"a proxy for 30 minutes": {func(m *memory) { m.proxyUntil("nginx", "a", "web", 200, hour/2) }, "none", atProxy},
		"a proxy beside the pods' metrics": {func(m *memory) {
			m.proxyUntil("nginx", "a", "web", 502, hour-180)
			m.serveUntil(first, 200, hour)
		}, "rate 10, errors ?", inPart(atProxy)},
		"one of two proxies": {func(m *memory) {
			m.proxyUntil("nginx", "a", "web", 200, hour/2)
			m.proxyUntil("nginx", "b", "web", 200, hour)
		}, "rate 10,", inPart(atProxy)},
		"a proxy that is not ready": {func(m *memory) {
			m.proxyUntil("nginx", "uuuuu", "web", 200, hour/2)
			m.proxyUntil("nginx", "b", "web", 200, hour)
		}, "rate 10,", ""},
		"the proxy of other workloads": {func(m *memory) {
			m.proxyUntil("internal", "a", "wiki", 200, hour/2)
			m.proxyUntil("nginx", "b", "web", 200, hour)
		}, "rate 10,", ""},
		"a pod that starts": {func(m *memory) {
			m.scrape(first, -1)
			m.serveUntil(second, 200, hour)
		}, "rate 10,", ""},
		"a pod that ends": {func(m *memory) {
			m.serveUntil(labelsOfTarget("zzzzz", 80), 200, hour/2)
			m.serveUntil(second, 200, hour)
		}, "rate 10,", ""},
		"a port without requests": {func(m *memory) {
			m.scrape(labelsOfTarget("bbbbb", 9100), hour/2)
			m.serveUntil(first, 200, hour)
		}, "rate 10,", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &memory{t: t, objects: behind(serving.ByService, "web")}
			test.add(m)
			check := func(place string, traffic *apiv1.Traffic, warnings []string) {
				if got := figuresOf(traffic); !strings.HasPrefix(got, test.rate) || strings.Join(warnings, "; ") != test.warning {
					t.Errorf("%s has %s and %q, want %s and %q", place, got, warnings, test.rate, test.warning)
				}
			}
			view := m.result(hour, deployment("web"))
			check("the view", view.Workloads[0].Traffic, view.TrafficWarnings)
			list := m.result(hour, deployment("web"), deployment("other"))
			check("the list", list.Workloads[0].Traffic, list.TrafficWarnings)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Unix(epoch+hour, 0)))
				current := NewCurrent(NewChecks(Config{Inputs: m.inputs(), Metrics: m.catalog}), m.inputs())
				for _, cached := range []bool{false, true} {
					rows := []apiv1.WorkloadHealth{{Namespace: "shop", Kind: "Deployment", Name: "web"}}
					warnings := current.Add(t.Context(), "", rows, cached)
					check("the health", rows[0].Traffic, warnings)
					if rows[0].TrafficUnread != (test.warning != "") || rows[0].TrafficOutage != test.warning {
						t.Errorf("got %+v", rows[0])
					}
				}
			})
		})
	}
}

func TestFailureOutlastsItsTarget(t *testing.T) {
	t.Parallel()
	m := &memory{t: t, objects: objects{"web": {OldestPod: epoch}}}
	m.serveUntil(labelsOfTarget("bbbbb", 80), 500, onset)
	m.watch(t, func(minute int, found problems.RequestFindings) {
		namesTarget := len(found.Lacks) == 1 && strings.HasSuffix(found.Lacks[0].Why, "web-5d8f7c6b9-bbbbb is down")
		if len(found.Failures) != 1 || namesTarget != (minute > 0) {
			t.Errorf("in minute %d, got %+v", minute, found)
		}
	})
}

func TestFailureEndsDespiteAnUnreadyPod(t *testing.T) {
	t.Parallel()
	for pod, isHeld := range map[string]bool{"bbbbb": true, "uuuuu": false} {
		m := &memory{t: t, objects: objects{"web": {OldestPod: epoch}}}
		m.serveUntil(labelsOfTarget(pod, 80), 500, onset)
		m.serveUntil(labelsOfTarget("ccccc", 80), 200, hour)
		m.watch(t, func(minute int, found problems.RequestFindings) {
			if minute == 7 && (len(found.Failures) == 1) != isHeld {
				t.Errorf("with the target of %s down, got %+v", pod, found)
			}
		})
	}
}

func TestOlderErrorsKeepTheirStart(t *testing.T) {
	t.Parallel()
	const began = hour / 3
	m := &memory{t: t, objects: objects{"web": {OldestPod: epoch}}}
	m.responds(`code="200"`, 0, hour, 5)
	m.responds(`code="500"`, began, hour, 5)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Unix(epoch+hour, 0)))
		report := m.checks().Failures.checkNow(t)
		if len(report.failing) != 1 {
			t.Fatalf("got %+v", report)
		}
		for _, f := range report.failing {
			if late := f.Value.Since - epoch - began; late < 0 || late > minLength {
				t.Errorf("the start is %d s after the first errors", late)
			}
		}
	})
}

func TestWarningsAreFolded(t *testing.T) {
	t.Parallel()
	got := warningsOf([]string{"a", "b", "c", "d", "e"}, []string{"job a at 10:00: it restarted", "node-1 is missing", "job b at 10:01: it restarted"})
	want := []string{"a", "b", "c", "the same applies to 2 other workloads", "job a at 10:00: it restarted (and 1 similar gap)", "node-1 is missing"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
