package simulated

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// recordedUntil is the second of the recording. Two blocks are closed by then, and the third is open.
const recordedUntil = 2411

// restartedAt is the second at which the aggregator restarts, and begins a new file of the cluster log.
const restartedAt = 1980

// recordedRules has alerts that are pending, firing, resolved and silenced. The fleet begins at 946684800.
const recordedRules = `groups:
- name: recorded
  rules:
  - alert: NodeBusy
    expr: sum by (node) (node_memory_working_set_bytes{node=~"node-[12]"}) > 0
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.node }} is busy"}
  - alert: NamespaceBusy
    expr: count by (namespace) (container_memory_working_set_bytes{container!="", node="node-1"}) > 0
    for: 1h
  - alert: Brief
    expr: vector(time()) < 946684800 + 2200
    labels: {severity: critical}
  - alert: Exists
    expr: max by (namespace, pod) (kube_pod_info{pod=~"muted-.*"})
    keep_firing_for: 1h
    labels: {severity: info}
`

// fullMonitor sets each field of a target's pool.
const fullMonitor = `{
	"selector": {}, "sampleLimit": 1000, "labelLimit": 30, "labelNameLengthLimit": 100, "labelValueLengthLimit": 200, "bodySizeLimit": "1MB",
	"podMetricsEndpoints": [{
		"port": "http", "interval": "1m", "scrapeTimeout": "5s", "honorLabels": true, "trackTimestampsStaleness": true,
		"authorization": {"credentials": {"name": "secret", "key": "token"}},
		"metricRelabelings": [
			{"sourceLabels": ["__name__", "code"], "separator": "/", "regex": "(.*)/200", "targetLabel": "kind", "replacement": "good", "action": "replace"},
			{"sourceLabels": ["pod"], "targetLabel": "shard", "modulus": 4, "action": "hashmod"}
		]
	}, {
		"port": "http", "scheme": "https", "bearerTokenFile": "/var/run/secrets/kubernetes.io/serviceaccount/token",
		"tlsConfig": {"serverName": "exporter", "insecureSkipVerify": true, "minVersion": "TLS12", "maxVersion": "TLS13", "ca": {"secret": {"name": "secret", "key": "ca"}}}
	}]
}`

// lockedMonitor refers to a key that does not exist, so its targets are refused.
const lockedMonitor = `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "authorization": {"credentials": {"name": "secret", "key": "absent"}}}]}`

// remoteConfig is a ScrapeConfig that sets the fields of a pool that fullMonitor does not. Its argument lists the addresses.
const remoteConfig = `{
	"jobName": "db", "staticConfigs": [{"targets": [%s]}],
	"enableCompression": false, "scrapeProtocols": ["PrometheusText0.0.4"], "fallbackScrapeProtocol": "OpenMetricsText1.0.0"
}`

// recordedSecret has the keys to which fullMonitor refers.
var recordedSecret = map[string]string{"token": "made-up"}

func readRecordedSecret(_ context.Context, ref monitor.KeyRef) (string, error) {
	value, ok := recordedSecret[ref.Key]
	if !ok {
		return "", errors.New("no such key")
	}
	return value, nil
}

// overlongLine is a response that an agent discards, and for which it writes a marker.
func overlongLine(time.Duration) string { return strings.Repeat("a", 20_000) }

// startNodes starts the agents. Only the register needs node-4, which fills each part of its field more.
func (r *recording) startNodes() {
	recordedSecret["ca"] = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.authority.Cert.Raw}))
	for _, name := range []string{"node-1", "node-2", released.Departed} {
		n := r.addNode(name)
		n.entities[0].saying(func(s *model.Sample) {
			measured, _ := s.Get(model.Measured)
			for _, m := range []model.Metric{model.WorkingSet, model.NetworkRx, model.NetworkRxErrors, model.RootFS, model.ImageFS} {
				s.Set(m, (measured-uint64(r.epoch))/60*uint64(m)*mebi+mebi)
			}
		})
		n.start()
		r.listenTo(n)
	}
	n := r.addNode("node-4")
	n.retention = 12 * time.Hour
	n.sources = n.sources[:1]
	n.failing(errDown)
	n.start()
}

func (r *recording) addNode(name string) *node {
	n := r.join(name)
	n.enableSources()
	r.listed.Set(placement.Node{Name: name, Zone: "zone-" + name, Created: time.Now()})
	return n
}

// playStory runs the fleet until recordedUntil.
func (r *recording) playStory() {
	r.all[1].close()
	nodes := []string{"node-1", "node-2", released.Departed}
	r.create(&apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web"}})
	r.create(&apps.ReplicaSet{ObjectMeta: ownedBy("web-1", "Deployment", "web")})
	early := map[string]*application{}
	late := map[string]*application{}
	discarded := map[string]*application{}
	for _, node := range nodes {
		r.launch(node, ownedBy("web-"+node, "ReplicaSet", "web-1"), "64Mi")
		early[node] = r.deploy(node, "shop", "early-"+node)
		late[node] = r.deploy(node, "shop", "late-"+node)
		discarded[node] = r.deploy(node, "shop", "discarded-"+node)
	}
	r.startDatabases()
	r.set(&core.Pod{ObjectMeta: ownedBy("unschedulable", "ReplicaSet", "web-1"), Status: core.PodStatus{Phase: core.PodPending}})
	r.troubleNode4()

	for _, node := range nodes { // These markers begin and end in a closed block.
		discarded[node].serves(overlongLine)
	}
	r.advance(1400)
	for _, node := range nodes {
		discarded[node].serves(requests)
	}
	r.advance(1500) // These stale markers are in a closed block.
	for _, node := range nodes {
		r.undeploy(early[node])
		r.crash(node, "web-"+node)
	}
	r.advance(1600)                 // This closes a block of changes, and stores the final batch of a scraper.
	r.nodes["node-2"].powerLosses++ // It is released.Rebooted.
	r.nodes["node-2"].restart(true)
	r.listenTo(r.nodes["node-2"])
	r.monitor("bank", "locked", lockedMonitor)
	r.deploy("node-1", "bank", "refused")
	r.troubleAutoscaler()

	muted := &apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "muted", UID: "muted"}}
	muted.Annotations = r.annotate(state.KindDeployment, "muted",
		silence.Silence{ID: "leak", Alert: "Exists", Reason: "a known leak", Until: time.Unix(r.epoch+7200, 0)},
		silence.Silence{ID: "wide", Alert: "Other", Reason: "it is noisy", Scope: silence.OfNamespace})
	r.create(muted)
	deleted := r.launch("node-1", ownedBy("muted-deleted", "Deployment", "muted"), "64Mi")
	r.launch("node-2", ownedBy("muted-later", "ReplicaSet", "web-1"), "64Mi")
	r.launch("node-2", ownedBy("muted-briefly", "ReplicaSet", "web-1"), "64Mi")
	r.advance(1850)
	deleted.end()
	r.forget("shop/muted-deleted")

	r.advance(1900) // These markers and stale markers are in an open block.
	for _, node := range nodes {
		discarded[node].serves(overlongLine)
		late[node].serves(func(age time.Duration) string { return fmt.Sprintln(`http_requests_total{code="500"}`, age.Seconds()) })
		r.crash(node, "web-"+node)
	}
	r.advance(restartedAt)
	r.all[0].restart()
	r.advance(2040)
	r.edit("shop/muted-later", func(p *core.Pod) {
		p.Annotations = r.annotate(state.KindPod, p.Name, silence.Silence{ID: "always", Reason: "it is expected"})
	})
	r.edit("shop/muted-briefly", func(p *core.Pod) {
		brief := silence.Silence{ID: "brief", Reason: "it ends before the recording", Until: time.Unix(r.epoch+2340, 0)}
		key, text := brief.Annotation()
		p.Annotations = map[string]string{key: text}
	})
	r.advance(2130)
	r.powerOff(released.Departed) // Its remote targets move to the other nodes.
	r.wait(reportAfter)
	r.setReady(released.Departed, core.ConditionUnknown)
	r.advance(2220)
	r.remove(released.Departed)
	r.forget("shop/unschedulable")
	r.monitor(trustedNamespace, "full", fullMonitor)
	r.deploy("node-1", trustedNamespace, "exporter")
	r.advance(recordedUntil)
}

// startDatabases starts so many remote targets that each node gets some.
func (r *recording) startDatabases() {
	var addresses []string
	for range databases {
		db := r.startExporter()
		db.serves(func(age time.Duration) string {
			return fmt.Sprintf("db_open 1\ndb_queries_total %v\n", 2*age.Seconds())
		})
		addresses = append(addresses, strconv.Quote(db.address.String()))
	}
	spec := fmt.Sprintf(remoteConfig, strings.Join(addresses, ","))
	r.setMonitor(&monitor.Object{Kind: monitor.ScrapeConfig, Namespace: trustedNamespace, Name: "db", Spec: spec})
}

// troubleNode4 gives the node a time without samples, a wrong clock, a power loss, a longer retention, and a second machine.
func (r *recording) troubleNode4() {
	n := r.nodes["node-4"]
	r.advance(150)
	n.failing(nil)
	r.advance(300)
	n.enableSources()
	n.shift(600)
	n.restart(true)
	r.advance(450)
	n.shift(-600)
	n.retention = 0
	n.restart(true)
	r.advance(700)
	n.powerLosses++
	n.restart(true)
	r.advance(1000)
	r.destroy(n.name)
	r.advance(1100)
	r.cores = 16
	r.addNode(n.name).start()
	r.advance(1300)
	r.destroy(n.name)
}

// troubleAutoscaler adds an autoscaler that has a fault and is at its limit.
func (r *recording) troubleAutoscaler() {
	a := &autoscaling.HorizontalPodAutoscaler{ObjectMeta: r.oldInShop("web")}
	a.Spec.ScaleTargetRef = autoscaling.CrossVersionObjectReference{Kind: "Deployment", Name: "web"}
	a.Spec.MaxReplicas = 3
	a.Status.Conditions = []autoscaling.HorizontalPodAutoscalerCondition{
		{Type: autoscaling.ScalingActive, Status: core.ConditionFalse, Reason: "FailedGetResourceMetric", LastTransitionTime: metav1.Now()},
		{Type: autoscaling.ScalingLimited, Status: core.ConditionTrue, Reason: "TooManyReplicas", LastTransitionTime: metav1.Now()},
	}
	r.create(a)
}

// crash restarts the container of a pod, with a warning.
func (r *recording) crash(node, pod string) {
	r.edit("shop/"+pod, func(p *core.Pod) {
		s := &p.Status.ContainerStatuses[0]
		s.LastTerminationState.Terminated = &core.ContainerStateTerminated{Reason: state.OOMKilled, ExitCode: 137, StartedAt: s.State.Running.StartedAt, FinishedAt: metav1.Now()}
		s.RestartCount++
		s.State.Running.StartedAt = metav1.Now()
	})
	name := fmt.Sprint(pod, "-", r.second())
	r.create(&core.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name)}, Type: "Warning", Reason: "BackOff", Message: "Back-off restarting", Count: 1,
		InvolvedObject: core.ObjectReference{Kind: "Pod", Namespace: "shop", Name: pod, UID: types.UID(pod)},
		Source:         core.EventSource{Component: "kubelet", Host: node}, FirstTimestamp: metav1.Now(), LastTimestamp: metav1.Now(),
	})
}

// annotate returns the annotations with the silences of an object in shop, and records them.
func (r *recording) annotate(kind state.Kind, name string, silences ...silence.Silence) map[string]string {
	annotations := map[string]string{}
	for _, s := range silences {
		key, text := s.Annotation()
		annotations[key] = text
	}
	r.annotated = append(r.annotated, map[string]any{"object": state.Ref{Kind: kind, Namespace: "shop", Name: name}, "annotations": annotations})
	return annotations
}

// recordedQueries are sent with the period of the whole history.
var recordedQueries = []string{
	"node?step=5m", "pod?step=10m&agg=max", "pod?sum=true&step=10m", "namespace?step=10m",
	"top/pods?", "top/workloads?", "top/containers?", "event?", "workload?", "workload/shop/Deployment/web?",
	"series?match[]=node_cpu_seconds_total", "series?match[]=http_requests_total",
}

// recordedExpressions are evaluated as range queries. Those without an aggregation return stale markers.
var recordedExpressions = []string{
	`sum by (namespace) (rate(container_cpu_usage_seconds_total{container!=""}[5m]))`,
	`kube_pod_info`, `kube_node_status_capacity`, `kube_pod_container_status_restarts_total`,
	`node_load1`, `sum by (mode) (rate(node_cpu_seconds_total[5m]))`, `container_cpu_cfs_throttled_periods_total`,
	`http_requests_total`, `up{namespace=~".+"}`, `count by (code) (http_requests_total)`, `sum by (pod) (rate(http_requests_total[5m]))`,
	`histogram_quantile(0.9, sum by (le) (rate(http_request_duration_seconds_bucket[5m])))`,
	`db_open`, `sum(rate(db_queries_total[5m]))`, `quantile_over_time(0.5, node_load1[5m])`,
}
