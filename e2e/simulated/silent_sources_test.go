package simulated

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// A checkedPod is a pod on node-1 whose problem only one source shows. TestLeakIsHeldUntilAWholeResultEndsIt covers leaks,
// which take an hour.
type checkedPod struct {
	name    string
	problem problems.Type
}

var (
	countsItself    = checkedPod{"own-0", problems.FailingRequests}
	behindProxy     = checkedPod{"front-0", problems.FailingRequests}
	behindCollector = checkedPod{"pushing-0", problems.FailingRequests}
	fillsVolume     = checkedPod{"database-0", problems.VolumeFull}
	needsCPU        = checkedPod{"encoder-0", problems.Throttled}

	ofRequests  = []checkedPod{countsItself, behindProxy, behindCollector}
	checkedPods = append(slices.Clone(ofRequests), fillsVolume, needsCPU)
)

// sources holds the sources of [checkedPods].
type sources struct {
	*churn
	// failsFrom and failsUntil are in Unix seconds, or 0.
	failsFrom, failsUntil atomic.Int64
	// suffix is added to the responses of the targets.
	suffix       atomic.Pointer[string]
	omitsVolumes atomic.Bool
}

func (s *sources) isFailing() bool { return s.failsFrom.Load() != 0 && s.failsUntil.Load() == 0 }

// counters returns a target's response. Its format gets the requests that have succeeded, and the requests that have failed.
func (s *sources) counters(format string) func(time.Duration) string {
	return func(age time.Duration) string {
		seconds := s.failsUntil.Load() - s.failsFrom.Load()
		if s.isFailing() {
			seconds = time.Now().Unix() - s.failsFrom.Load()
		}
		return fmt.Sprintf(format, 6*age.Seconds(), 4*seconds) + *s.suffix.Load()
	}
}

// A kubeletWithVolume reports the volume of [fillsVolume].
type kubeletWithVolume struct {
	*standIn
	sources *sources
}

func (k kubeletWithVolume) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	response, err := k.standIn.Fetch(ctx, form)
	kind := "half full"
	if k.sources.isFailing() {
		kind = "93 % full"
	}
	if !k.sources.omitsVolumes.Load() {
		response.Scrape.Volumes = []model.PodSamples{{Pod: model.PodRef{Namespace: "shop", Name: "data"}, Samples: []model.Sample{volumeSample(kind)}}}
	}
	return response, err
}

func withSilentSources(t *testing.T, test func(s *sources)) {
	s := new(sources)
	s.suffix.Store(new(""))
	withScraping(t, func(c *churn) {
		const pushed = `http_server_request_duration_seconds_count{k8s_namespace_name="shop", k8s_pod_name="pushing-0", http_response_status_code=`
		const proxied = `nginx_ingress_controller_requests{namespace="shop", service="front", status=`
		c.deployWorker("node-1", "shop", countsItself.name).serves(s.counters("http_requests_total{code=\"200\"} %v\nhttp_requests_total{code=\"500\"} %v\n"))
		c.deployWorker("node-1", trustedNamespace, "ingress-0").serves(s.counters(proxied + "\"200\"} %v\n" + proxied + "\"502\"} %v\n"))
		c.deployWorker("node-1", trustedNamespace, "collector-0").serves(s.counters(pushed + "\"200\"} %v\n" + pushed + "\"500\"} %v\ntarget_info 1\n"))
		c.deployWorker("node-2", "shop", behindProxy.name).serves(requests) // It counts only the requests that reach it.
		c.deployWorker("node-2", "shop", behindCollector.name).serves(fixed(""))
		c.deployWorker("node-1", "shop", needsCPU.name).serves(fixed(""))
		c.deployWorker("node-1", "shop", fillsVolume.name).serves(fixed(""))
		c.edit("shop/"+fillsVolume.name, func(p *core.Pod) {
			claim := core.VolumeSource{PersistentVolumeClaim: &core.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
			p.Spec.Volumes = []core.Volume{{Name: "data", VolumeSource: claim}}
		})
		c.advance(400)
		test(s)
	}, func(c *churn) {
		s.churn = c
		c.flags = append(c.flags, "--alerts")
		c.monitor(trustedNamespace, "all", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.scraping.services = []serving.Service{{
			Namespace: "shop", Name: "front", Selector: state.Labels{{"app", "front"}},
			Ports: []serving.ServicePort{{Port: serving.Port{Number: 80}, Target: serving.Port{Number: 8080}}},
		}}
		c.nodes["node-1"].asks = kubeletWithVolume{c.nodes["node-1"].standIn, s}
		for _, n := range c.nodes {
			n.enableSources()
			n.restart(true)
		}
	})
}

// setFailing begins or ends the problem of each pod. The stand-in's containers are always throttled, which counts only with a limit.
func (s *sources) setFailing(fails bool) {
	var limits core.ResourceList
	if fails {
		s.failsFrom.Store(time.Now().Unix())
		limits = core.ResourceList{core.ResourceCPU: resource.MustParse("100m")}
	} else {
		s.failsUntil.Store(time.Now().Unix())
	}
	s.edit("shop/"+needsCPU.name, func(p *core.Pod) { p.Spec.Containers[0].Resources.Limits = limits })
}

// want checks that the list of problems of a pod's team has one of some outcomes: found, held, unchecked or none.
func (s *sources) want(pod checkedPod, outcomes ...string) {
	s.t.Helper()
	body := s.getAs("shop", "/api/v1/problem/shop", url.Values{"workload": {"Pod/" + pod.name}})
	var list problems.List
	if err := json.Unmarshal([]byte(body), &list); err != nil {
		s.t.Fatal(err)
	}
	got := "none"
	if slices.ContainsFunc(list.Unchecked, func(u problems.Unchecked) bool { return slices.Contains(u.Types, pod.problem) }) {
		got = "unchecked"
	}
	for _, p := range list.Problems {
		switch {
		case p.Type != pod.problem:
		case strings.HasPrefix(p.Detail, "Held:"):
			got = "held"
		default:
			got = "found"
		}
	}
	if !slices.Contains(outcomes, got) {
		s.t.Errorf("at %d s, the outcome for %s is %s, want %q: %s", s.second(), pod.name, got, outcomes, body)
	}
}

// A silencing is a way in which some sources can be missing.
type silencing struct {
	affects []checkedPod
	set     func(s *sources, isSilent bool)
	// isTraceless is set if nothing shows the silence of a source that has had no problem.
	isTraceless bool
}

// withSuffix returns a silencing by text in the responses of targets.
func withSuffix(text string) silencing {
	return silencing{affects: ofRequests, set: func(s *sources, isSilent bool) {
		s.suffix.Store(new(""))
		if isSilent {
			s.suffix.Store(&text)
		}
	}}
}

func TestSilentSourceIsNeverHealthy(t *testing.T) {
	testSilencings(t, map[string]silencing{"targets are down": withSuffix("<html>")})
}

func TestSilentSourceIsNeverHealthy_Slow(t *testing.T) {
	testenv.Slow(t, "simulates two hours")
	testSilencings(t, map[string]silencing{
		"targets exceed a limit": withSuffix(fmt.Sprintf("sessions{user=%q} 1\n", strings.Repeat("x", block.MaxLabelBytes))),
		"the agent is down": {affects: checkedPods, set: func(s *sources, isSilent bool) {
			if isSilent {
				s.nodes["node-1"].kill()
			} else {
				s.nodes["node-1"].start()
			}
		}},
		"the kubelet is down": {affects: []checkedPod{fillsVolume, needsCPU}, set: func(s *sources, isSilent bool) {
			n := s.nodes["node-1"]
			n.failing(nil)
			n.sourceError.Store(nil)
			if isSilent {
				n.failing(errDown)
				n.sourceError.Store(new(errors.New("connection refused")))
			}
		}},
		"the kubelet has restarted": {affects: []checkedPod{fillsVolume}, isTraceless: true, set: func(s *sources, isSilent bool) { s.omitsVolumes.Store(isSilent) }},
	})
}

func testSilencings(t *testing.T, all map[string]silencing) {
	t.Parallel()
	for name, way := range all {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withSilentSources(t, func(s *sources) { s.testSilencing(way) })
		})
	}
}

func (s *sources) testSilencing(way silencing) {
	wantAll := func(pods []checkedPod, outcomes ...string) {
		s.t.Helper()
		for _, pod := range pods {
			s.want(pod, outcomes...)
		}
	}
	wantAll(checkedPods, "none")
	if !way.isTraceless {
		s.log("healthy sources fall silent")
		way.set(s, true)
		s.wait(150 * time.Second)
		wantAll(way.affects, "unchecked")
		way.set(s, false)
	}

	s.log("the problems begin")
	s.setFailing(true)
	s.wait(8 * time.Minute)
	wantAll(checkedPods, "found")
	s.wantForShop(`"errorRatio":0.4}`, "/api/v1/workload/shop/Pod/"+behindProxy.name)

	s.log("the sources fall silent")
	way.set(s, true)
	for range 14 {
		s.wait(30 * time.Second)
		wantAll(checkedPods, "found", "held")
	}
	for _, pod := range checkedPods {
		if slices.Contains(way.affects, pod) {
			s.want(pod, "held")
		} else {
			s.want(pod, "found")
		}
	}

	s.restartAggregators()
	s.wait(6 * time.Minute)
	for _, pod := range way.affects {
		switch {
		case pod.problem == problems.FailingRequests: // Its alert is stored.
			s.want(pod, "held")
		case !way.isTraceless:
			s.want(pod, "unchecked")
		}
	}

	s.log("the problems end")
	s.setFailing(false)
	way.set(s, false)
	s.wait(8 * time.Minute)
	wantAll(checkedPods, "none")
	s.wait(4 * time.Minute) // keep_firing_for
	s.wantAbsent("/api/v1/alerts", problems.RequestsFailingAlert)
}

func TestTeamSeesItsErrorsAtATrustedProxy(t *testing.T) {
	t.Parallel()
	withSilentSources(t, func(s *sources) {
		const view, table = "/api/v1/workload/shop/Pod/front-0", "/api/v1/health/shop"
		s.setFailing(true)
		s.wait(6 * time.Minute)
		s.wantForShop(`"errorRatio":0.4}`, view)
		s.wantForShop("The charts lack the requests at ingress-nginx", view)
		s.wantAbsent(view, "The charts lack")
		if rows := s.getAs("shop", table, nil); strings.Count(rows, `"errorRatio":0.4}`) != len(ofRequests) {
			t.Errorf("the team's table is %s", rows)
		}

		s.nodes["node-1"].kill()
		s.wait(2 * time.Minute)
		for _, path := range []string{view, table} {
			body := s.getAs("shop", path, nil)
			revealsProxy := strings.Contains(body, "ingress-0") || strings.Contains(body, trustedNamespace)
			if revealsProxy || !strings.Contains(body, "a target of ingress-nginx is not scraped") {
				t.Errorf("the team gets %s", body)
			}
		}
	})
}

func TestTeamCannotClaimTheJobOfATrustedCollector(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deployWorker("node-1", trustedNamespace, "collector-0").serves(func(age time.Duration) string {
			return fmt.Sprintln(`http_server_request_duration_seconds_count{http_response_status_code="200"}`, 7*age.Seconds())
		})
		c.deployWorker("node-2", "bank", "forger-0").serves(fixed(`target_info{k8s_namespace_name="bank", k8s_pod_name="forger-0"} 1` + "\n"))
		c.advance(500)
		c.wantValue(`count(target_info{job="otel", namespace="bank"})`, 470, "1")
		if body := c.getAs("bank", "/api/v1/workload/bank/Pod/forger-0", nil); !strings.Contains(body, "forger-0") || strings.Contains(body, "perSecond") {
			t.Errorf("the team gets %s", body)
		}
	}, func(c *churn) {
		const spec = `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "relabelings": [{"targetLabel": "job", "replacement": "otel"}]}]}`
		c.monitor(trustedNamespace, "all", spec)
		c.monitor("bank", "all", spec)
	})
}

func TestSparePortOfAProxyIsNoOutage(t *testing.T) {
	t.Parallel()
	withSilentSources(t, func(s *sources) {
		s.edit(trustedNamespace+"/ingress-0", func(p *core.Pod) {
			p.Spec.Containers = append(p.Spec.Containers, core.Container{Name: "web", Ports: []core.ContainerPort{{Name: "http", ContainerPort: 80}}})
		})
		s.wait(3 * time.Minute)
		s.wantValue(`count(up{pod="ingress-0"} == 0)`, s.second()-30, "1")
		s.want(behindProxy, "none")
		s.wantAbsent("/api/v1/health/shop", "trafficOutage")
	})
}

func TestProxyWithoutARateIsNotHealthy(t *testing.T) {
	t.Parallel()
	withSilentSources(t, func(s *sources) {
		wantNoHealth := func(d time.Duration, outcomes ...string) {
			t.Helper()
			for range d / (20 * time.Second) {
				s.wait(20 * time.Second)
				s.want(behindProxy, outcomes...)
				s.wantAbsent("/api/v1/workload/shop/Pod/"+behindProxy.name, `"errorRatio":0,`, `"errorRatio":0}`)
			}
		}
		s.setFailing(true)
		s.wait(8 * time.Minute)
		s.suffix.Store(new("<html>"))
		wantNoHealth(6*time.Minute, "found", "held")
		s.log("the target returns")
		s.suffix.Store(new(""))
		wantNoHealth(6*time.Minute, "found", "held")

		s.log("the monitor selects nothing")
		s.monitor(trustedNamespace, "all", `{"selector": {"matchLabels": {"app": "none"}}, "podMetricsEndpoints": [{"port": "http"}]}`)
		wantNoHealth(8*time.Minute, "found", "held")
		s.wantForShop("ingress-nginx has no target any more", "/api/v1/health/shop")
		s.log("the proxy is removed")
		s.forget(trustedNamespace + "/ingress-0")
		s.wait(3 * time.Minute)
		s.want(behindProxy, "none")
	})
}
