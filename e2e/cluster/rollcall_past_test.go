package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// A past is a period, with the results that all later queries must return for it.
type past struct {
	*fleet
	// client is the node from which queries are sent. It stays up.
	client     *cluster.Node
	start, end time.Time
	// cores is the CPU usage of the namespace shop in the period.
	cores float64
	// points are samples of nodes that have been served, by the node's name.
	points map[string][]point
	// objects has the events and series of a period that includes the loss of a node, by path.
	objects map[string]string
	// queries makes each query unique, so that no cache has its result.
	queries int
}

// A getter decodes an aggregator's response. Any status but 200 is an error.
type getter func(path string, response any) error

// onBoth calls check for each aggregator.
func (p *past) onBoth(ctx context.Context, check func(getter) error) error {
	pods, err := p.pods(ctx, aggregators)
	if err != nil {
		return err
	}
	if len(pods) != 2 {
		return fmt.Errorf("%d aggregators", len(pods))
	}
	for _, pod := range pods {
		err = errors.Join(err, check(func(path string, response any) error {
			body, err := p.get(ctx, p.client, "http://"+pod.Status.PodIP+":8000"+path)
			if err != nil {
				return fmt.Errorf("%s: %w", pod.Name, err)
			}
			return json.Unmarshal([]byte(body), response)
		}))
	}
	return err
}

// promQL returns the only value of a query at the end of the period, below /strict.
func (p *past) promQL(get getter, query string) (float64, error) {
	var r struct {
		Data struct {
			Result []struct{ Values [][2]any }
		}
		Warnings []string
	}
	// Unlike an instant query, a range query fails there if history is lost.
	if err := get(fmt.Sprintf("/strict/api/v1/query_range?start=%[1]d&end=%[1]d&step=15&query=%s", p.end.Unix(), url.QueryEscape(query)), &r); err != nil {
		return 0, err
	}
	if len(r.Data.Result) != 1 || len(r.Data.Result[0].Values) != 1 || len(r.Warnings) > 0 {
		return 0, fmt.Errorf("%s: %+v", query, r)
	}
	return strconv.ParseFloat(fmt.Sprint(r.Data.Result[0].Values[0][1]), 64)
}

// rates is the query for the CPU usage of the containers in the period. Each variant has the
// same result.
func (p *past) rates(variant int) string {
	return fmt.Sprintf(`rate(container_cpu_usage_seconds_total{namespace="shop",container="burn",pod!="%d"}[%s])`, variant, p.end.Sub(p.start))
}

// record waits until a period has passed in which each node has samples of its pod.
func (p *past) record() {
	p.client = p.nodeOf(p.aggregator())
	p.kubectl(nil, "rollout", "status", "--namespace", "shop", "daemonset/cart", "--timeout=5m")
	p.start = time.Now().Add(-slot).Truncate(slot)
	p.points = map[string][]point{}
	p.eventually("a rate of the pod on each node", func(ctx context.Context) error {
		// PromQL reads two slots beyond the period, because a kubelet's measurements arrive late.
		// Those slots must be over.
		p.end = time.Now().Add(-3 * slot).Truncate(slot)
		if !p.end.After(p.start) {
			return errors.New("the period is empty")
		}
		return p.onBoth(ctx, func(get getter) error {
			pods, err := p.promQL(get, "count("+p.rates(0)+" > 0)")
			if err != nil || int(pods) != len(p.c.Nodes) {
				return fmt.Errorf("%v pods, %v", pods, err)
			}
			p.cores, err = p.promQL(get, "sum("+p.rates(0)+")")
			return err
		})
	})
	for _, n := range p.c.Nodes {
		p.points[n.Name] = p.served(n, p.start, 2)
	}
}

// same checks that both aggregators return the recorded results, and report them as complete. An
// error or an incomplete result is retried. A different result that claims to be complete fails.
func (p *past) same(when string) {
	p.Helper()
	began, logged := time.Now(), ""
	p.eventually(when, func(ctx context.Context) error {
		err := p.onBoth(ctx, func(get getter) error {
			p.queries++
			for _, variant := range []int{0, p.queries} {
				cores, err := p.promQL(get, "sum("+p.rates(variant)+")")
				if err != nil {
					return err
				}
				if math.Abs(cores-p.cores) > 1e-9 { // the order of additions may differ
					p.Fatalf("%s: the sum is %v cores, and was %v", when, cores, p.cores)
				}
			}
			return errors.Join(p.samePoints(when, get), p.sameObjects(when, get))
		})
		if err != nil && err.Error() != logged {
			logged = err.Error()
			p.Logf("%s: %s", when, logged)
		}
		return err
	})
	p.Logf("%s: %.0fm from both aggregators, complete, within %v", when, p.cores*1000, time.Since(began).Round(100*time.Millisecond))
}

// samePoints checks the route from which the page draws a node.
func (p *past) samePoints(when string, get getter) error {
	for node, want := range p.points {
		var a answer
		if err := get(fmt.Sprintf("/api/v1/node/%s?start=%d&end=%d", node, want[0].Timestamp, want[len(want)-1].Timestamp), &a); err != nil {
			return err
		}
		if !a.Coverage.Complete {
			return fmt.Errorf("%s: coverage %+v", node, a.Coverage)
		}
		if got := a.node(node); !slices.Equal(got, want) {
			p.Fatalf("%s: %s has %v, and had %v", when, node, got, want)
		}
	}
	return nil
}

// recordLastSlots records the samples of a node up to the slot before the current one.
func (p *past) recordLastSlots(n *cluster.Node) {
	before := time.Now().Add(-slot).Truncate(slot).Unix()
	p.eventually("the last slots of "+n.Name, func(ctx context.Context) error {
		a, err := p.ask(ctx, p.client, fmt.Sprintf("/node/%s?start=%d&partial=deny", n.Name, p.start.Unix()))
		if err != nil {
			return err
		}
		points := a.node(n.Name)
		if len(points) == 0 || points[len(points)-1].Timestamp < before {
			return fmt.Errorf("no sample since %d: %v", before, points)
		}
		p.points[n.Name] = slices.DeleteFunc(points, func(s point) bool { return s.Timestamp > before })
		return nil
	})
}

// checkLastSlots checks the samples of recordLastSlots after the node has lost power.
func (p *past) checkLastSlots(n *cluster.Node) {
	// The page's period ends now, so the node is missing. Its last minute is there all the same.
	p.eventually("the last minute of "+n.Name, func(ctx context.Context) error {
		return p.onBoth(ctx, func(get getter) error {
			var a answer
			if err := get("/api/v1/node/"+n.Name+"?window=15m", &a); err != nil {
				return err
			}
			p.kept(p.points[n.Name], a.node(n.Name))
			return nil
		})
	})
}

// awaitDeletion waits until both aggregators list the deletion of a node, which has happened after since.
func (p *past) awaitDeletion(n *cluster.Node, since time.Time) {
	p.eventually("the deletion of "+n.Name, func(ctx context.Context) error {
		return p.onBoth(ctx, func(get getter) error {
			var list struct{ Events []struct{ Name string } }
			if err := get(fmt.Sprintf("/api/v1/event?type=node_deleted&start=%d", since.Add(-slot).Unix()), &list); err != nil {
				return err
			}
			if len(list.Events) != 1 || list.Events[0].Name != n.Name {
				return fmt.Errorf("the deleted nodes are %v", list.Events)
			}
			return nil
		})
	})
}

// filler is a user's pod, with its node and its memory request.
const filler = `
apiVersion: v1
kind: Pod
metadata: {name: %s, namespace: shop}
spec:
  nodeSelector: {kubernetes.io/hostname: %s}
  terminationGracePeriodSeconds: 1
  containers:
  - {name: idle, image: rollcall.test/workload:test, imagePullPolicy: Never, args: [pause], resources: {requests: {memory: %s}}}
`

// fillNode gives all free memory of a node without an aggregator to a user's pod.
func (p *past) fillNode() {
	var nodes corev1.NodeList
	var pods corev1.PodList
	p.decode(&nodes, "get", "nodes")
	p.decode(&pods, "get", "pods", "--all-namespaces")
	ofAggregators, err := p.pods(p.Context(), aggregators)
	if err != nil {
		p.Fatal(err)
	}
	full := nodes.Items[slices.IndexFunc(nodes.Items, func(n corev1.Node) bool {
		return !slices.ContainsFunc(ofAggregators, func(a corev1.Pod) bool { return a.Spec.NodeName == n.Name })
	})]
	free := full.Status.Allocatable.Memory()
	for _, pod := range pods.Items {
		for _, c := range pod.Spec.Containers {
			if pod.Spec.NodeName == full.Name {
				free.Sub(*c.Resources.Requests.Memory())
			}
		}
	}
	p.kubectl(fmt.Appendf(nil, filler, "filler", full.Name, free), "apply", "-f", "-")
	p.kubectl(nil, "wait", "--namespace", "shop", "--for=condition=Ready", "pod/filler", "--timeout=2m")
	// A second agent would not fit.
	p.kubectl(fmt.Appendf(nil, filler, "surplus", full.Name, "1Mi"), "apply", "-f", "-")
	p.kubectl(nil, "wait", "--namespace", "shop", `--for=jsonpath={.status.conditions[0].reason}=Unschedulable`, "pod/surplus", "--timeout=2m")
	p.kubectl(nil, "delete", "--namespace", "shop", "pod/surplus")
}

// update applies manifests that change the agents' images and volume. It must lose no sample, and must not
// evict the pod of fillNode.
func (p *past) update(m cluster.Manifests) {
	var nodes corev1.NodeList
	p.decode(&nodes, "get", "nodes")
	last := map[string]point{}
	for _, n := range nodes.Items {
		points := p.wholeHistory(n.Name)
		p.kept(p.points[n.Name], points)
		last[n.Name] = points[len(points)-1]
		p.points[n.Name] = withoutCurrentSlot(points)
	}
	p.apply(m)
	pod, err := p.c.Client.CoreV1().Pods("shop").Get(p.Context(), "filler", metav1.GetOptions{})
	if err != nil {
		p.Fatalf("the update evicted the user's pod: %v", err)
	}
	if pod.DeletionTimestamp != nil || pod.Status.Phase != corev1.PodRunning {
		p.Errorf("the update evicted the user's pod: %+v", pod.Status)
	}
	p.eventually("nothing is lost up to now", func(ctx context.Context) error {
		return p.onBoth(ctx, func(get getter) error {
			var a answer
			if err := get(fmt.Sprintf("/api/v1/node?start=%d", p.start.Unix()), &a); err != nil {
				return err
			}
			if !a.Coverage.Complete {
				return fmt.Errorf("coverage %+v", a.Coverage)
			}
			p.Logf("slots of %s without a sample: %v", pod.Spec.NodeName, gaps(a.node(pod.Spec.NodeName)))
			return nil
		})
	})
	for node, before := range last {
		p.keptSlot(before, p.wholeHistory(node))
	}
}

// wholeHistory returns the points of a node since the start of the period. It fails the test if there are none.
func (p *past) wholeHistory(node string) (points []point) {
	p.Helper()
	p.eventually("the history of "+node, func(ctx context.Context) error {
		a, err := p.ask(ctx, p.client, fmt.Sprintf("/node/%s?start=%d&partial=deny", node, p.start.Unix()))
		if err == nil {
			points = a.node(node)
		}
		return err
	})
	if len(points) == 0 {
		p.Fatalf("%s has no points", node)
	}
	return points
}

// decode decodes the output of kubectl.
func (e *env) decode(object any, args ...string) {
	e.Helper()
	if err := json.Unmarshal([]byte(e.kubectl(nil, append(args, "--output=json")...)), object); err != nil {
		e.Fatal(err)
	}
}
