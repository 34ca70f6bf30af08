package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

const (
	// marketNamespace has the objects of testdata/autoscaling.yaml.
	marketNamespace = "market"
	customGroup     = "custom.metrics.k8s.io"
	marketAPI       = "/apis/" + customGroup + "/v1beta2/namespaces/" + marketNamespace

	externalGroup     = "external.metrics.k8s.io"
	externalAPI       = "/apis/" + externalGroup + "/v1beta1"
	marketExternalAPI = externalAPI + "/namespaces/" + marketNamespace

	// customWindow holds four scrapes. The recording rule has the same window.
	customWindow = time.Minute

	// The loads of a pod are in percent of its autoscaler's target. A pod starts with lowLoad.
	//
	// A pod with each load makes 160%, which needs two replicas. One replica is enough once the higher value has
	// fallen to 3/5. A rate falls that far about 30 s after its last sample, which is later than a scrape is overdue.
	lowLoad, highLoad = 10, 150
	// loadTolerance allows for the jitter of scrapes.
	loadTolerance = 5
)

// A scaler is an autoscaler and the Deployment of the same name.
type scaler struct {
	name string
	// request is the path and the query that the controller requests.
	request string
}

func podScalers() []scaler {
	return []scaler{
		{"counter", marketAPI + "/pods/*/web_requests?labelSelector=app%3Dcounter&metricLabelSelector=handler%3Dcheckout"},
		gaugeScaler(),
		{"quantile", marketAPI + "/pods/*/pod:web_request_duration_seconds:p50?labelSelector=app%3Dquantile"},
	}
}

func gaugeScaler() scaler {
	return scaler{"gauge", marketAPI + "/pods/*/web_queue_length?labelSelector=app%3Dgauge"}
}

func objectScaler() scaler {
	return scaler{"object", marketAPI + "/services/front/web_requests_per_second?metricLabelSelector=handler%3Dcheckout"}
}

// workerScaler reads the length of the queue that the Deployment broker exports.
func workerScaler() scaler {
	return scaler{"worker", marketExternalAPI + "/web_queue_length?labelSelector=queue%3Dorders"}
}

// overloadedScaler reads the rate of a Service with at least two pods.
func overloadedScaler() scaler {
	return scaler{"overloaded", marketAPI + "/services/overloaded/web_requests_per_second?metricLabelSelector=handler%3Dcheckout"}
}

// allScalers returns the scalers whose loads change together.
func allScalers() []scaler { return append(podScalers(), objectScaler()) }

// A market has Deployments that the real controller scales on custom and external metrics. Their pods and the
// aggregators run on the first node.
type market struct {
	*usage
	// firstPods has an original pod of each Deployment. The pods that autoscalers add never get a high load.
	firstPods map[string]corev1.Pod
}

// autoscaling checks custom.metrics.k8s.io and external.metrics.k8s.io. It installs Rollcall if no earlier step has.
func (u *usage) autoscaling() {
	m := &market{usage: u, firstPods: map[string]corev1.Pod{}}
	if !m.subtest("enable", m.enable) {
		return
	}
	if !m.subtest("up while a node dies", m.scaleUpWhileNodeDies) {
		return
	}
	stepOf := func(name string, check func(*market)) step {
		return step{name, func(f *fleet) { check(&market{newUsage(f.T, f.c), m.firstPods}) }}
	}
	m.together(
		stepOf("missing data", (*market).checkMissingData),
		stepOf("up from zero on an external metric", (*market).scaleUpFromZero),
		stepOf("up while a pod fails its scrapes", (*market).scaleUpWhileScrapesFail),
		stepOf("misspelt metric", (*market).checkMisspeltMetric),
		stepOf("discovery", (*market).checkDiscovery),
		stepOf("rights", (*market).checkRights),
	)
	m.subtest("down during an upgrade", m.scaleDownDuringUpgrade)
}

func (m *market) enable() {
	m.createNamespace(marketNamespace, "testdata/autoscaling.yaml")
	m.helmUpgrade("--install --create-namespace --reuse-values --set image.registry=rollcall.test,image.tag=" + oldTag +
		" --set alerts.enabled=true,alerts.prometheusRules=true" +
		fmt.Sprintf(" --set customMetrics.enabled=true,externalMetrics.enabled=true,customMetrics.window=%.0fs", customWindow.Seconds()) +
		` --set 'aggregator.nodeSelector.kubernetes\.io/hostname=` + m.c.Nodes[0].Name + "'")
	m.awaitRollout()
	m.awaitScale(allScalers(), 1, lowLoad)
	m.awaitReplicas(workerScaler(), 0) // The queue is empty.
	m.recordFirstPods()
	m.checkComparison()
}

func (m *market) recordFirstPods() {
	var pods corev1.PodList
	m.env.decode(&pods, "get", "pods", "--namespace", marketNamespace)
	for _, p := range pods.Items {
		m.firstPods[p.Labels["app"]] = p
	}
}

// checkComparison runs the plugin's comparison. Rollcall is the registered provider, so only its own values exist.
func (m *market) checkComparison() {
	const compare = "kubectl rollcall autoscalers --namespace " + marketNamespace
	m.prints(compare, "is Rollcall itself", "did you mean", "error: 0 of")
	// The second field is the autoscaler, and the tenth is Rollcall's value.
	const withValues = compare + ` --output csv | awk -F, '$10 != "" {print $2 " has a value"}'`
	m.prints(withValues, "counter has a value", "quantile has a value", "object has a value", "worker has a value")
}

// awaitRollout waits until Rollcall's pods are up to date, and the APIServices are available.
func (m *market) awaitRollout() {
	m.kubectl(nil, "rollout", "status", "--namespace", rollcall, "daemonset/rollcall-agent", "--timeout=5m")
	m.rolledOut()
	for _, name := range []string{"v1beta1." + customGroup, "v1beta2." + customGroup, "v1beta1." + externalGroup} {
		m.prints("kubectl get apiservice "+name+` --output 'jsonpath={.status.conditions[?(@.type=="Available")]}'`, `"status":"True"`)
	}
}

func (m *market) scaleUpWhileNodeDies() {
	doomed := m.c.Nodes[1]
	stop := m.pollSteadyPod()
	defer stop()
	if err := doomed.PowerOff(); err != nil {
		m.Fatal(err)
	}
	m.setFirstPods("/load", highLoad)
	m.eventually("Kubernetes reports "+doomed.Name, func(ctx context.Context) error {
		node, err := m.c.Client.CoreV1().Nodes().Get(ctx, doomed.Name, metav1.GetOptions{})
		if err == nil && cluster.Ready(node) {
			return errors.New("it is ready")
		}
		return err
	})
	m.awaitScale(allScalers(), 2, (lowLoad+highLoad)/2)
	if served, refused := stop(); refused > 0 {
		m.Errorf("%d of %d requests failed while an unrelated node died", refused, served+refused)
	}
	if err := doomed.PowerOn(m.Context()); err != nil {
		m.Fatal(err)
	}
}

// checkMissingData makes the scrapes of the pods with the high load fail. The pods stay ready.
func (m *market) checkMissingData() {
	// Each change of the replicas increases the generation, so polling misses none.
	generations := func() string {
		return m.kubectl(nil, "get", "deployments", "--namespace", marketNamespace, "counter", "gauge", "quantile", "object", "misspelt",
			"--output=custom-columns=NAME:.metadata.name,GENERATION:.metadata.generation,REPLICAS:.spec.replicas")
	}
	before := generations()
	checkUnscaled := func() {
		after := generations()
		if after == before {
			return
		}
		for _, s := range allScalers() {
			m.Log(m.describe(m.Context(), s))
		}
		m.Fatalf("Deployments were scaled from\n%sto\n%s", before, after)
	}

	m.setFirstPods("/status", http.StatusInternalServerError)
	// A rate decays until its last sample has left the window.
	for end := time.Now().Add(customWindow); time.Now().Before(end); time.Sleep(maxPause) {
		checkUnscaled()
	}
	// The controller reports the average of the pods that have a value.
	m.awaitScale(podScalers(), 2, lowLoad)
	m.awaitInactive(objectScaler(), m.firstPods["object"].Name+" is down")
	checkUnscaled()
}

// scaleUpFromZero fills the queue of a Deployment that its autoscaler has scaled to zero.
func (m *market) scaleUpFromZero() {
	m.setPod(m.firstPods["broker"], "/load", highLoad)
	m.awaitScale([]scaler{workerScaler()}, 2, highLoad/2)
}

// scaleUpWhileScrapesFail makes the scrapes of one of a Service's two pods fail, and then overloads the other pod. Both
// pods stay ready.
func (m *market) scaleUpWhileScrapesFail() {
	// With this load, the rate of one pod exceeds the target of two pods within a quarter of the window.
	const overload = 1000
	s := overloadedScaler()
	m.awaitScale([]scaler{s}, 2, lowLoad)
	var pods corev1.PodList
	m.env.decode(&pods, "get", "pods", "--namespace", marketNamespace, "--selector=app="+s.name)
	if len(pods.Items) != 2 {
		m.Fatalf("%s has %d pods, want 2", s.name, len(pods.Items))
	}
	failing := pods.Items[0]
	healthy := pods.Items[1]

	m.setPod(failing, "/status", http.StatusInternalServerError)
	// The autoscaler is at its minimum, so it gets the partial sum. Half of the average shows that the failing pod no longer counts.
	m.eventually(s.name+" gets the rate of one pod", func(ctx context.Context) error {
		h, err := m.autoscaler(ctx, s)
		if err != nil {
			return err
		}
		if active(h) != nil || averageLoad(h) > lowLoad*0.55 {
			return errors.New(m.describe(ctx, s))
		}
		return nil
	})
	m.setPod(healthy, "/load", overload)
	m.awaitReplicas(s, 3)
}

func (m *market) checkMisspeltMetric() {
	misspelt := scaler{"misspelt", marketAPI + "/pods/*/web_queue_lengh?labelSelector=app%3Dmisspelt"}
	m.awaitInactive(misspelt, "did you mean", "web_queue_length")
}

func (m *market) checkDiscovery() {
	for _, version := range []string{"v1beta1", "v1beta2"} {
		m.prints("kubectl get --raw /apis/"+customGroup+"/"+version, `"pods/web_requests"`, `"pods/web_queue_length"`)
	}
	m.prints("kubectl get --raw "+externalAPI, `"APIResourceList"`, externalGroup+"/v1beta1")
}

// checkRights sends requests as a user who has the role view in one namespace.
func (m *market) checkRights() {
	m.kubectl(nil, "create", "rolebinding", "viewer", "--namespace", marketNamespace, "--clusterrole=view", "--user=viewer")
	const get = "kubectl --as=viewer get --raw '/apis/" + customGroup + "/%s/namespaces/%s/pods/*/%s'"
	for _, version := range []string{"v1beta1", "v1beta2"} {
		m.prints(fmt.Sprintf(get, version, marketNamespace, "web_queue_length"), "MetricValueList", customGroup+"/"+version, m.firstPods["misspelt"].Name)
		m.prints(fmt.Sprintf(get, version, "shop", "shop_requests_in_flight"), "Forbidden")
	}
	m.prints("kubectl --as=viewer get --raw '"+workerScaler().request+"'", "ExternalMetricValueList", `"value"`)
	m.prints("kubectl --as=viewer get --raw "+externalAPI+"/namespaces/shop/shop_requests_in_flight", "Forbidden")
}

func (m *market) scaleDownDuringUpgrade() {
	m.believed(m.c.Nodes...)
	m.setFirstPods("/load", lowLoad)
	m.setFirstPods("/status", http.StatusOK)
	stop := m.pollSteadyPod()
	defer stop()
	m.helmUpgrade("--reuse-values --set image.tag=" + newTag)
	m.awaitRollout()
	// A request may fail while the pod's own agent restarts.
	if served, _ := stop(); served == 0 {
		m.Error("all requests failed during the upgrade")
	}
	m.awaitScale(allScalers(), 1, lowLoad)
}

// setFirstPods changes a setting of each scaler's original pod.
func (m *market) setFirstPods(path string, value int) {
	m.Helper()
	for _, s := range allScalers() {
		m.setPod(m.firstPods[s.name], path, value)
	}
}

// setPod changes a setting of a pod. It skips a pod that a wrong scale-down has deleted.
func (m *market) setPod(pod corev1.Pod, path string, value int) {
	m.Helper()
	m.eventually("set "+path+" of "+pod.Name, func(ctx context.Context) error {
		_, err := m.c.Client.CoreV1().Pods(marketNamespace).Get(ctx, pod.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return m.put(ctx, pod.Status.PodIP, path, value)
	})
}

// awaitReplicas waits until a scaler has a number of replicas, whatever their load.
func (m *market) awaitReplicas(s scaler, replicas int32) {
	m.Helper()
	m.eventually(fmt.Sprintf("%s has %d replicas", s.name, replicas), func(ctx context.Context) error {
		if err := m.compareReplicas(ctx, s, replicas); err != nil {
			return fmt.Errorf("%w\n%s", err, m.describe(ctx, s))
		}
		return nil
	})
	m.Log(m.describe(m.Context(), s))
}

// awaitScale waits until all scalers have a number of replicas, and report an average load.
func (m *market) awaitScale(scalers []scaler, replicas int32, load float64) {
	m.Helper()
	m.eventually(fmt.Sprintf("%d replicas with a load of %g%%", replicas, load), func(ctx context.Context) error {
		var failures []error
		for _, s := range scalers {
			if err := m.compareScale(ctx, s, replicas, load); err != nil {
				failures = append(failures, fmt.Errorf("%s: %w\n%s", s.name, err, m.describe(ctx, s)))
			}
		}
		return errors.Join(failures...)
	})
	for _, s := range scalers {
		m.Log(m.describe(m.Context(), s))
	}
}

// compareReplicas returns an error unless a scaler has this number of replicas, and all are ready.
func (m *market) compareReplicas(ctx context.Context, s scaler, replicas int32) error {
	d, err := m.c.Client.AppsV1().Deployments(marketNamespace).Get(ctx, s.name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	if *d.Spec.Replicas != replicas || d.Status.ReadyReplicas != replicas {
		return fmt.Errorf("%d of %d replicas are ready", d.Status.ReadyReplicas, *d.Spec.Replicas)
	}
	return nil
}

// compareScale returns an error unless a scaler has these replicas and this average load.
func (m *market) compareScale(ctx context.Context, s scaler, replicas int32, load float64) error {
	if err := m.compareReplicas(ctx, s, replicas); err != nil {
		return err
	}
	h, err := m.autoscaler(ctx, s)
	if err != nil {
		return err
	}
	if active(h) != nil {
		return errors.New("the autoscaler is not active")
	}
	if got := averageLoad(h); math.Abs(got-load) > loadTolerance {
		return fmt.Errorf("the load is %.1f%%", got)
	}
	// The autoscaler's status may be older than the last change to Rollcall.
	_, err = m.fetch(ctx, s)
	return err
}

// averageLoad returns the value of an active autoscaler in percent of its target, or 0 if it has none.
func averageLoad(h *autoscalingv2.HorizontalPodAutoscaler) float64 {
	percent := func(current autoscalingv2.MetricValueStatus, target autoscalingv2.MetricTarget) float64 {
		return 100 * current.AverageValue.AsApproximateFloat64() / target.AverageValue.AsApproximateFloat64()
	}
	spec := h.Spec.Metrics[0]
	status := h.Status.CurrentMetrics[0]
	switch {
	case status.Pods != nil:
		return percent(status.Pods.Current, spec.Pods.Target)
	case status.Object != nil:
		return percent(status.Object.Current, spec.Object.Target)
	case status.External != nil:
		return percent(status.External.Current, spec.External.Target)
	}
	return 0
}

// awaitInactive waits until an autoscaler's condition ScalingActive is false, with some texts in its message.
func (m *market) awaitInactive(s scaler, texts ...string) {
	m.Helper()
	m.eventually(s.name+" reports why it has no value", func(ctx context.Context) error {
		h, err := m.autoscaler(ctx, s)
		if err != nil {
			return err
		}
		var message string
		for _, c := range h.Status.Conditions {
			if c.Type == autoscalingv2.ScalingActive && c.Status == corev1.ConditionFalse {
				message = c.Message
			}
		}
		for _, text := range texts {
			if !strings.Contains(message, text) {
				return fmt.Errorf("ScalingActive lacks %q\n%s", text, m.describe(ctx, s))
			}
		}
		return nil
	})
	m.Log(m.describe(m.Context(), s))
}

func (m *market) autoscaler(ctx context.Context, s scaler) (*autoscalingv2.HorizontalPodAutoscaler, error) {
	return m.c.Client.AutoscalingV2().HorizontalPodAutoscalers(marketNamespace).Get(ctx, s.name, metav1.GetOptions{})
}

// fetch sends a scaler's request. It also returns the body of a response with an error.
func (m *market) fetch(ctx context.Context, s scaler) ([]byte, error) {
	request := m.c.Client.CoreV1().RESTClient().Get().RequestURI(s.request)
	return request.SetHeader("Accept", "application/json").MaxRetries(0).DoRaw(ctx)
}

// describe returns an autoscaler's conditions, and the API's response to its request.
func (m *market) describe(ctx context.Context, s scaler) string {
	h, err := m.autoscaler(ctx, s)
	if err != nil {
		return err.Error()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s has %d desired replicas, and last scaled at %v\n", s.name, h.Status.DesiredReplicas, h.Status.LastScaleTime)
	for _, c := range h.Status.Conditions {
		fmt.Fprintf(&b, "  %s=%s since %s: %s\n", c.Type, c.Status, c.LastTransitionTime.Format(time.TimeOnly), c.Message)
	}
	body, err := m.fetch(ctx, s)
	fmt.Fprintf(&b, "  GET %s: %s", s.request, body)
	if err != nil {
		fmt.Fprintf(&b, "  %v", err)
	}
	return b.String()
}
