package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	outageLength = 5 * time.Minute
	// queueIsLong is in testdata/outage.yaml.
	queueIsLong, outageAlert = "QueueIsLong", "APIServerDown"
)

// outage stops the API server, and kills an aggregator and an agent halfway. By then, the kubelets reject the agents.
// Both aggregators must go on serving that agent's scrapes. An alert ends during the outage, and fires again after it.
func (d *drill) outage() {
	// Both need the API server.
	d.nextKill = time.Now().Add(time.Hour)
	d.nextChange = d.nextKill
	for _, w := range d.hooks {
		w.take()
	}
	d.createNamespace(marketNamespace, "testdata/outage.yaml")
	d.await(firing, queueIsLong)
	d.awaitAggregators()
	var queue corev1.Pod
	d.env.decode(&queue, "get", "pod", "queue", "--namespace", marketNamespace)
	agent := d.agent(d.nodeOf(queue))
	both, err := d.pods(d.Context(), aggregators)
	if err != nil {
		d.Fatal(err)
	}
	d.awaitEmptyOutbox(both)

	stopped := time.Now()
	d.c.StopAPIServer()
	d.setLoad(queue, lowLoad)
	d.await(resolved, queueIsLong)
	d.pass(time.Until(stopped.Add(outageLength / 2)))
	d.kill(both[0])
	d.kill(agent)
	killed := time.Now()
	const newLoad = lowLoad + 1 // Only the new agent can have scraped it.
	d.setLoad(queue, newLoad)
	d.awaitStrict(both, fmt.Sprint("web_queue_length == ", newLoad))
	d.Logf("both aggregators serve new scrapes %v after the kills", time.Since(killed).Round(time.Second))
	d.await(firing, outageAlert)
	d.Logf("%s has arrived %v after the stop", outageAlert, d.hooks[0].named(outageAlert)[0].arrived.Sub(stopped).Round(time.Second))
	d.pass(time.Until(stopped.Add(outageLength)))

	if err := d.c.StartAPIServer(d.Context()); err != nil {
		d.Fatal(err)
	}
	d.awaitRecovery(both)
	d.setLoad(queue, highLoad)
	d.await(resolved, outageAlert)
	for _, w := range d.hooks {
		d.eventually(w.name+" has "+queueIsLong+" again", func(context.Context) error {
			if got := w.changes(queueIsLong); len(got) < 3 {
				return fmt.Errorf("it has %q", got)
			}
			return nil
		})
	}
	d.pass(killInterval) // A wrong message would arrive in this time.
	d.checkMessagesOfOutage()
}

// awaitEmptyOutbox waits until some aggregators have read that all messages are sent. Each would otherwise repeat the last message
// in the outage.
func (d *drill) awaitEmptyOutbox(at []corev1.Pod) {
	d.Helper()
	type destination struct{ Waiting int }
	for _, p := range at {
		d.eventually(p.Name+" has no waiting message", func(context.Context) error {
			body, err := d.debug(p, "/debug/notifications")
			if err != nil {
				return err
			}
			var page struct{ Destinations []destination }
			if err := json.Unmarshal([]byte(body), &page); err != nil {
				return err
			}
			if slices.ContainsFunc(page.Destinations, func(to destination) bool { return to.Waiting > 0 }) {
				return errors.New(body)
			}
			return nil
		})
	}
}

func (d *drill) setLoad(p corev1.Pod, load int) {
	d.Helper()
	d.eventually("set the load of "+p.Name, func(ctx context.Context) error { return d.put(ctx, p.Status.PodIP, "/load", load) })
}

// awaitStrict waits until a strict query has a result at each of some aggregators. It needs no API server.
func (d *drill) awaitStrict(at []corev1.Pod, query string) {
	d.Helper()
	for _, p := range at {
		d.eventually(p.Name+" has "+query, func(ctx context.Context) error {
			body, err := d.get(ctx, d.nodeOf(p), "http://"+p.Status.PodIP+":8000/strict/api/v1/query?query="+url.QueryEscape(query))
			if err == nil && !strings.Contains(body, `"value"`) {
				return errors.New(body)
			}
			return err
		})
	}
}

// awaitRecovery waits until strict queries and the APIs of autoscalers work, and logs how long that has taken.
func (d *drill) awaitRecovery(at []corev1.Pod) {
	started := time.Now()
	nodes := len(d.c.Nodes)
	for _, query := range []string{
		"web_queue_length",
		`kube_pod_info{pod="queue"}`,
		fmt.Sprint("count(kube_node_info) == ", nodes),
		fmt.Sprint("count(node_memory_working_set_bytes) == ", nodes),
	} {
		d.awaitStrict(at, query)
		d.Logf("%v after the API server's return, both aggregators have %s", time.Since(started).Round(time.Second), query)
	}
	for _, path := range []string{
		marketAPI + "/pods/*/web_queue_length?labelSelector=app%3Dgauge",
		"/apis/metrics.k8s.io/v1beta1/namespaces/" + marketNamespace + "/pods",
	} {
		d.eventually(path+" has the pod", func(ctx context.Context) error {
			body, err := d.c.Client.CoreV1().RESTClient().Get().RequestURI(path).SetHeader("Accept", "application/json").MaxRetries(0).DoRaw(ctx)
			if err != nil || !strings.Contains(string(body), `"queue"`) {
				return errors.Join(err, errors.New(string(body)))
			}
			return nil
		})
		d.Logf("%v after the API server's return, it serves %s", time.Since(started).Round(time.Second), path)
	}
}

// changes returns the statuses of a rule's notices without repetitions. Without their ConfigMap, both aggregators send each message.
func (w *webhook) changes(name string) (statuses []string) {
	for _, n := range w.named(name) {
		statuses = append(statuses, n.Status)
	}
	return slices.Compact(statuses)
}

func (d *drill) checkMessagesOfOutage() {
	want := map[string][]string{queueIsLong: {firing, resolved, firing}, outageAlert: {firing, resolved}}
	for _, w := range d.hooks {
		for name, statuses := range want {
			if got := w.changes(name); !slices.Equal(got, statuses) {
				d.Errorf("%s: the messages about %s are %q, want %q", w.name, name, got, statuses)
			}
		}
		for _, n := range w.all() {
			if n.name() == queueIsLong && n.Labels["pod"] != "queue" {
				d.Errorf("%s: %v lacks its subject", w.name, n.Labels)
			}
			if want[n.name()] == nil && !n.isAboutSeesNodes() {
				d.Errorf("%s: the outage does not explain that %v is %s: %v", w.name, n.Labels, n.Status, n.Annotations)
			}
		}
	}
}
