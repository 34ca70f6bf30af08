package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// A story is a series of changes to the objects in testdata/states.yaml. What Rollcall has recorded of it is
// compared with kube-state-metrics, scraped by Prometheus.
type story struct {
	*fleet
	// doomed runs the pods, and no aggregator.
	doomed *cluster.Node
	// prometheus is the URL of the Prometheus that scrapes kube-state-metrics.
	prometheus string
	// start and end bound the changes to the pods. Both are the start of a slot.
	start, end time.Time
	// killed is the pod whose container was killed at each start.
	killed string
	// lost is set once the doomed node is gone.
	lost bool
}

const (
	// referenceAddress is that of kube-state-metrics, in the cluster's sandbox.
	referenceAddress = "127.0.0.1:18080"
	// scrapeInterval is much shorter than a slot, so that Prometheus sees most short-lived states.
	scrapeInterval = 2 * time.Second
	// crashes is the number of restarts after which the killed container is fixed. The next one
	// would follow 40 s later.
	crashes = 3
)

// stateMetricsProgram returns the path of kube-state-metrics.
func stateMetricsProgram(t *testing.T) string {
	t.Helper()
	program := os.Getenv("ROLLCALL_KUBE_STATE_METRICS")
	if program == "" {
		testenv.Missing(t, "set ROLLCALL_KUBE_STATE_METRICS to the path of a kube-state-metrics")
	}
	return program
}

// startStateMetrics runs kube-state-metrics until the test ends.
func (e *env) startStateMetrics(program string, flags ...string) {
	host, port, _ := net.SplitHostPort(referenceAddress)
	e.background(program, append([]string{"--kubeconfig=" + e.c.Kubeconfig, "--host=" + host, "--port=" + port,
		"--telemetry-host=" + host, "--telemetry-port=18081", "--metric-labels-allowlist=*=[*]"}, flags...)...)
}

// background runs a program beside the cluster until the test ends.
func (e *env) background(program string, args ...string) {
	log, err := os.Create(filepath.Join(e.c.Logs, filepath.Base(program)+".log"))
	if err != nil {
		e.Fatal(err)
	}
	defer log.Close()
	cmd := exec.CommandContext(e.Context(), program, args...)
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		e.Fatal(err)
	}
	e.Cleanup(func() { _ = cmd.Wait() }) // The end of the context has killed it.
}

// startReference starts kube-state-metrics and Prometheus.
func (s *story) startReference(program string) {
	s.startStateMetrics(program)
	s.prometheus = promtest.Run(s.T, statesPrometheus, fmt.Sprintf(
		"scrape_configs: [{job_name: kube-state-metrics, scrape_interval: %v, static_configs: [{targets: [%q]}]}]",
		scrapeInterval, referenceAddress)).URL
	s.eventually("Prometheus has scraped kube-state-metrics", func(ctx context.Context) error {
		r, err := queryAt(ctx, s.prometheus, "kube_pod_info and on () kube_node_info and on () kube_daemonset_created", time.Now())
		if err == nil && len(r.Data.Result) == 0 {
			err = errors.New("no series")
		}
		return err
	})
}

// play creates the objects at the start of the story, and changes them.
func (s *story) play() {
	s.kubectl(nil, "label", "node", s.doomed.Name, "doomed=true", "node-role.kubernetes.io/worker=")
	s.sleepUntil(s.start)
	s.kubectl([]byte(s.readFile("testdata/states.yaml")), "apply", "-f", "-")

	s.eventually("the restarts of leak", func(ctx context.Context) error {
		pods, err := s.c.Client.CoreV1().Pods("shop").List(ctx, metav1.ListOptions{LabelSelector: "app=leak"})
		if err != nil {
			return err
		}
		for _, p := range pods.Items {
			if len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].RestartCount >= crashes {
				s.killed = p.Name
				return nil
			}
		}
		return errors.New("too few")
	})
	seen := time.Now().Add(slot + scrapeInterval)

	s.shop("set", "env", "deployment/web", "VERSION=2")
	s.shop("wait", "--for=condition=Ready", "pod/db-0", "--timeout=2m")
	s.shop("patch", "pod/db-0", "--subresource=resize", "--patch",
		`{"spec": {"containers": [{"name": "db", "resources": {"requests": {"cpu": "30m"}, "limits": {"memory": "96Mi"}}}]}}`)
	s.kubectl(nil, "delete", "--wait=false", "namespace/closing", "persistentvolume/kept")
	if err := s.c.Client.CoreV1().Pods("shop").EvictV1(s.Context(), &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: "shared"}}); err != nil {
		s.Fatal(err)
	}
	s.sleepUntil(seen)
	s.shop("set", "resources", "deployment/leak", "--containers=hold", "--limits=memory=128Mi")
	s.shop("wait", "--for=jsonpath={.status.containerStatuses[0].resources.limits.memory}=96Mi", "pod/db-0", "--timeout=2m")
	s.shop("rollout", "status", "deployment/web", "--timeout=2m")
	s.shop("rollout", "status", "deployment/leak", "--timeout=2m")
	changed := time.Now()

	s.eventually("two runs of the CronJob", func(ctx context.Context) error {
		r, err := queryAt(ctx, s.prometheus, `last_over_time(kube_pod_owner{owner_name=~"report-.*"}[1h])`, time.Now())
		if err == nil && len(r.Data.Result) < 2 {
			err = fmt.Errorf("%d runs", len(r.Data.Result))
		}
		return err
	})
	s.shop("patch", "cronjob/report", "--patch", `{"spec": {"suspend": true}}`)
	s.eventually("the CronJob has no pod", func(ctx context.Context) error {
		return s.noPods(ctx, metav1.ListOptions{LabelSelector: "job-name,job-name notin (succeeds,fails)"})
	})
	s.sleepUntil(changed.Add(slot)) // The story ends at the start of a slot, and must include the last rollout.
	s.end = s.awaitWebRates()
	// PromQL reads two slots beyond a period, because a kubelet's measurements arrive late.
	s.sleepUntil(s.end.Add(3 * slot))
}

// awaitWebRates waits until the old and the new pod of web have each had a rate at the start of a slot. It returns the
// start of the current slot.
func (s *story) awaitWebRates() (end time.Time) {
	server := "http://" + s.aggregator().Status.PodIP + ":8000"
	s.eventually("both pods of web have had a rate", func(ctx context.Context) error {
		end = time.Now().Truncate(slot)
		query := fmt.Sprintf("count by (pod) (last_over_time(%s[%v:%v]))", webRates, end.Sub(s.start), slot)
		r, err := queryAt(ctx, server, query, end)
		if err == nil && len(r.Data.Result) < 2 {
			err = fmt.Errorf("%d pods; warnings %q", len(r.Data.Result), r.Warnings)
		}
		return err
	})
	return end
}

// awaitNotReady waits until Kubernetes has reported that the doomed node is down, and returns the time of that report. The
// state then lasts for a slot.
func (s *story) awaitNotReady() time.Time {
	s.kubectl(nil, "cordon", s.doomed.Name)
	s.kubectl(nil, "wait", "--for=condition=Ready=Unknown", "node/"+s.doomed.Name, "--timeout=3m")
	since := s.kubectl(nil, "get", "node", s.doomed.Name, `--output=jsonpath={.status.conditions[?(@.type=="Ready")].lastTransitionTime}`)
	reported, err := time.Parse(time.RFC3339, since)
	if err != nil {
		s.Fatal(err)
	}
	s.sleepUntil(time.Now().Add(slot))
	return reported
}

// deleteNode deletes the doomed node.
func (s *story) deleteNode() {
	s.kubectl(nil, "delete", "node", s.doomed.Name)
	s.lost = true
}

// awaitPodsDeleted waits until Kubernetes has deleted the pods of the deleted node.
func (s *story) awaitPodsDeleted() {
	s.eventually("the pods of "+s.doomed.Name+" are deleted", func(ctx context.Context) error {
		return s.noPods(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + s.doomed.Name})
	})
}

// noPods returns an error if any pod matches.
func (s *story) noPods(ctx context.Context, selectors metav1.ListOptions) error {
	pods, err := s.c.Client.CoreV1().Pods(corev1.NamespaceAll).List(ctx, selectors)
	if err == nil && len(pods.Items) > 0 {
		err = fmt.Errorf("%s is left", pods.Items[0].Name)
	}
	return err
}

// sleepUntil lets a state last, so that it has samples.
func (s *story) sleepUntil(t time.Time) { time.Sleep(time.Until(t)) }

// check runs all checks against each aggregator. A failure ends only its own subtest.
func (s *story) check() {
	pods, err := s.pods(s.Context(), aggregators)
	if err != nil || len(pods) != 2 {
		s.Fatalf("%d aggregators, %v", len(pods), err)
	}
	for i, pod := range pods {
		for _, c := range []struct {
			name string
			run  func(*witness)
		}{
			{"coverage", (*witness).awaitCoverage},
			{"series", (*witness).compareSeries},
			{"mean CPU", (*witness).meanCPU},
			{"restarts", (*witness).restarts},
			{"killed at start-up", (*witness).killedAtStart},
			{"pods of workloads", (*witness).podsOfWorkloads},
			{"CronJob", (*witness).cronJob},
			{"events", (*witness).events},
			{"tenants", (*witness).tenants},
		} {
			s.Run(fmt.Sprintf("aggregator %d/%s", i+1, c.name), func(t *testing.T) {
				own := *s
				own.fleet = &fleet{&env{T: t, c: s.c}, s.service}
				c.run(&witness{story: &own, ip: pod.Status.PodIP, url: "http://" + pod.Status.PodIP + ":8000"})
			})
		}
	}
}

// A witness is an aggregator that is queried about a story.
type witness struct {
	*story
	ip, url string
}
