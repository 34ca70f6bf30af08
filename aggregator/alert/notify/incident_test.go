package notify

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const pagerURL = "pagerduty+http://pd.localhost/integration/" + routingKey + "/enqueue"

// podOf returns the alert of a pod of a Deployment in the namespace shop.
func podOf(workload, pod string) alert.Alert {
	a := firing("shop", workload+"-"+pod)
	a.Annotations = labels.FromStrings(alert.WorkloadAnnotation, "Deployment/"+workload)
	a.Builtin = true
	return a
}

// ownedPods has the Deployment of each existing pod, or "".
type ownedPods map[string]string

func (p ownedPods) Latest(_ state.Kind, _, name string) *state.Object {
	owner, exists := p[name]
	switch {
	case !exists:
		return nil
	case owner == "":
		return &state.Object{}
	}
	return &state.Object{Owners: []state.Owner{{Kind: state.KindReplicaSet, Name: owner + "-abc"}, {Kind: state.KindDeployment, Name: owner}}}
}

func (p ownedPods) Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool) {
	o := p.Latest(kind, namespace, name)
	return state.Ref{}, o, o != nil
}

// setPods must be called while the replicas are idle.
func (c *cluster) setPods(pods Pods) {
	for _, r := range c.replicas {
		r.pods = pods
	}
}

// A pager has the incidents that the events of a cluster have opened.
type pager struct {
	*cluster
	// open has the workload of each open incident by its key, or "shared".
	open  map[string]string
	pages int
	// sharedSummary is the summary with which the last shared incident was opened.
	sharedSummary string
}

func (p *pager) expect(pages int, open ...string) {
	p.t.Helper()
	for _, r := range p.take() {
		e := decode[pagerDutyEvent](p.t, r)
		switch {
		case e.Action == "resolve":
			delete(p.open, e.DedupKey)
		case p.open[e.DedupKey] == "":
			p.pages++
			p.open[e.DedupKey] = "shared"
			if _, name, found := strings.Cut(e.Payload.Summary, "workload=Deployment/"); found {
				p.open[e.DedupKey] = strings.TrimSuffix(name, ")")
			}
			if p.open[e.DedupKey] == "shared" {
				p.sharedSummary = e.Payload.Summary
			}
		}
	}
	got := slices.Sorted(maps.Values(p.open))
	if p.pages != pages || !slices.Equal(got, open) {
		p.t.Fatalf("got %d pages and the incidents %q, want %d and %q", p.pages, got, pages, open)
	}
}

func TestIncidents(t *testing.T) {
	for name, test := range map[string]func(*pager){
		"each workload has its own": func(p *pager) {
			cart, bare := podOf("cart", "1"), firing("shop", "bare")
			pay := withLabel(withLabel(firing("shop", ""), "workload_kind", "Deployment"), "workload", "pay")
			p.evaluate(2, cart)
			p.expect(1, "cart")
			p.restart(0, 1)
			p.evaluate(2, cart, pay, bare)
			p.expect(3, "cart", "pay", "shared")
			bare = resolved(bare)
			p.evaluate(2, cart, pay, bare)
			p.expect(3, "cart", "pay")
			p.evaluate(2, resolved(cart), pay, bare)
			p.expect(3, "pay")
			p.evaluate(10) // The alert vanishes.
			p.expect(3)
		},
		"it outlasts the pods": func(p *pager) {
			first := podOf("cart", "1")
			p.evaluate(2, first)
			second := podOf("cart", "2")
			p.evaluate(2, resolved(first), second)
			p.expect(1, "cart")
			second.Annotations = labels.EmptyLabels()
			p.evaluate(2, resolved(second))
			p.expect(1)
		},
		// Without the annotation, the ledger is as release 0.6 writes it.
		"the incident of an earlier release closes with its own alerts": func(p *pager) {
			p.evaluate(2, firing("shop", "cart-1"))
			cart, pay := podOf("cart", "1"), podOf("pay", "1")
			p.evaluate(2, cart)
			p.expect(1, "shared")
			p.evaluate(2, cart, pay)
			p.expect(2, "pay", "shared")
			p.evaluate(2, resolved(cart), pay)
			p.expect(2, "pay")
		},
		"a burst in another namespace takes none away": func(p *pager) {
			var alerts []alert.Alert
			want := []string{"cart", "pay"}
			for i := range maxBurst {
				name := fmt.Sprintf("w%03d", i)
				alerts = append(alerts, withLabel(podOf(name, "1"), "namespace", "preview"))
				want = append(want, name)
			}
			p.evaluate(2, alerts...)
			p.evaluate(2, append(alerts, podOf("cart", "1"), podOf("pay", "1"))...)
			p.expect(maxBurst+2, want...)
		},
		"the annotation of a user's rule names no workload": func(p *pager) {
			a := podOf("cart", "1")
			a.Builtin = false
			p.evaluate(2, a)
			p.expect(1, "shared")
		},
		"any rule's alerts about pods follow their owners": func(p *pager) {
			p.setPods(Pods{Objects: ownedPods{"cart-1": "cart", "cart-2": "cart", "pay-1": "pay", "bare": ""}})
			alerts := []alert.Alert{firing("shop", "cart-1"), firing("shop", "cart-2"), firing("shop", "pay-1"), firing("shop", "bare")}
			p.evaluate(2, alerts...)
			p.expect(3, "cart", "pay", "shared")
			if p.sharedSummary != oneFiring {
				p.t.Errorf("the incident of a bare pod has the summary %q", p.sharedSummary)
			}
			p.setPods(Pods{Objects: ownedPods{}})
			p.evaluate(2, resolved(alerts[0]), resolved(alerts[1]), alerts[2], resolved(alerts[3]))
			p.expect(3, "pay")
		},
		"an open incident about a pod closes when its owner becomes known": func(p *pager) {
			a := firing("shop", "cart-1")
			p.evaluate(2, a)
			p.setPods(Pods{Objects: ownedPods{"cart-1": "cart"}})
			p.evaluate(2, a)
			p.expect(1, "shared")
			p.evaluate(2, resolved(a))
			p.expect(1)
		},
		"a burst shares one, and a later workload has its own": func(p *pager) {
			var alerts []alert.Alert
			want := []string{"shared"}
			for i := range 1000 {
				name := fmt.Sprintf("w%03d", i)
				alerts = append(alerts, podOf(name, "1"))
				if i < maxBurst {
					want = append(want, name)
				}
			}
			p.evaluate(int(burstWindow.Minutes())+1, alerts...)
			p.expect(maxBurst+1, want...)
			if !strings.Contains(p.sharedSummary, "shared incident") {
				p.t.Errorf("the shared incident has the summary %q", p.sharedSummary)
			}
			alerts = append(alerts, podOf("x", "1"))
			p.evaluate(1, alerts...)
			p.expect(maxBurst+2, append(want, "x")...)
			for i, a := range alerts {
				alerts[i] = resolved(a)
			}
			p.evaluate(2, alerts...)
			p.expect(maxBurst + 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, pagerURL, func(c *cluster) { test(&pager{cluster: c, open: map[string]string{}}) })
		})
	}
}

func TestOtherReceiversGetOneMessageForSeveralWorkloads(t *testing.T) {
	inCluster(t, pagerURL+"\n"+hookURL, func(c *cluster) {
		c.evaluate(2, podOf("cart", "1"), podOf("pay", "1"))
		if got, want := c.titlesByHost(), "hook: [FIRING:2] Crash in shop; pd: ; pd: "; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestSummaryOfAnIncidentHasTheCause(t *testing.T) {
	inCluster(t, pagerURL, func(c *cluster) {
		a := podOf("cart", "1")
		a.Annotations = labels.NewBuilder(a.Annotations).Set("description", "The image\nis missing. "+strings.Repeat("x", 2000)).Labels()
		c.evaluate(2, a)
		got := decode[pagerDutyEvent](t, c.take()[0]).Payload.Summary
		if !strings.HasPrefix(got, oneFiring+" (workload=Deployment/cart): The image is missing.") || len(got) > maxSummary {
			t.Errorf("got %q", got)
		}
	})
}
