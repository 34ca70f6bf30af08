package monitors

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

func runningPod(namespace string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web", UID: "uid", Labels: map[string]string{"app": "web"}},
		Spec:       corev1.PodSpec{NodeName: "node-1", Containers: []corev1.Container{{Name: "app"}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "10.0.0.1"},
	}
}

// Another pod may have the address of one that has finished.
func TestPodsThatCannotBeScraped(t *testing.T) {
	for name, change := range map[string]func(*corev1.Pod){
		"succeeded":  func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded },
		"failed":     func(p *corev1.Pod) { p.Status.Phase = corev1.PodFailed },
		"no address": func(p *corev1.Pod) { p.Status.PodIP = "" },
		"no node":    func(p *corev1.Pod) { p.Spec.NodeName = "" },
	} {
		p := runningPod("shop")
		change(p)
		if got := convertPod(p); got != nil {
			t.Errorf("%s: got %+v, want nil", name, got)
		}
	}
}

func TestStaticPodHasTheUIDOfTheKubelet(t *testing.T) {
	p := runningPod("kube-system")
	p.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "hash"}
	if got := convertPod(p).KubeletUID; got != "hash" {
		t.Errorf("got %q, want hash", got)
	}
}

func TestLoopback(t *testing.T) {
	for arg, want := range map[string]bool{
		"--bind-address=127.0.0.1":                                         true,
		"--bind-address=0.0.0.0":                                           false,
		"--listen-metrics-urls=http://127.0.0.1:2381":                      true,
		"--listen-metrics-urls=http://127.0.0.1:2381,http://10.0.0.1:2381": false,
	} {
		p := runningPod("kube-system")
		p.Spec.Containers[0].Command = []string{"component", arg}
		if got := convertPod(p).Loopback; got != want {
			t.Errorf("%s: got %v, want %v", arg, got, want)
		}
	}
}

func TestLargeAnnotationsDoNotDisplaceThoseOfPrometheus(t *testing.T) {
	p := runningPod("shop")
	p.Annotations = map[string]string{"prometheus.io/scrape": "true", "document": strings.Repeat("x", monitor.MaxAnnotation+1)}
	for i := range 1000 {
		p.Annotations[fmt.Sprint("a", i)] = strings.Repeat("x", 100)
	}
	got := convertPod(p).Annotations
	if got.Get("prometheus.io/scrape") != "true" || got.Get("document") != monitor.LongValue || got.Get("a0") == "" || got.Get("a999") != "" {
		t.Errorf("got %v", got)
	}
}

func TestRoutesOfAnIngress(t *testing.T) {
	paths := networkingv1.IngressRuleValue{HTTP: &networkingv1.HTTPIngressRuleValue{Paths: []networkingv1.HTTPIngressPath{{}, {Path: "/cart"}}}}
	got := routesOf(&networkingv1.IngressSpec{
		TLS:   []networkingv1.IngressTLS{{Hosts: []string{"*.shop.example", "bank.example"}}},
		Rules: []networkingv1.IngressRule{{Host: "a.shop.example", IngressRuleValue: paths}, {Host: "b.a.shop.example"}, {Host: "bank.example"}},
	})
	const want = "[{https a.shop.example /} {https a.shop.example /cart} {http b.a.shop.example /} {https bank.example /}]"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestServiceWithoutEndpointsIsExplainedByItsType(t *testing.T) {
	m := monitor.New(&monitor.Config{}, &monitor.Object{Kind: monitor.ServiceMonitor, Namespace: "shop", Spec: `{"endpoints": [{"interval": "1m"}]}`})
	for serviceType, want := range map[corev1.ServiceType]string{
		corev1.ServiceTypeExternalName: "list its host in a ScrapeConfig",
		corev1.ServiceTypeClusterIP:    "no EndpointSlice",
	} {
		service := convertService(&corev1.Service{Spec: corev1.ServiceSpec{Type: serviceType}})
		if got := m.WhyNoPods(service).Error(); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", serviceType, got, want)
		}
	}
}
