package main

import (
	"iter"
	"maps"
	"regexp"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
)

// objects are a fleet's pods and nodes as an API server would have them: what the stand-in
// kubelets serve, with owners by the names of pods, and made-up requests and limits.
type objects struct{ *Fleet }

// nodeCores and nodeMemory are what nodes have for pods. The recorded node had two cores,
// which its pods used up now and then.
const nodeCores, nodeMemory = 1.93, 15 << 29

// Nodes implements [kubestate.Source], as Pods does.
func (o objects) Nodes() iter.Seq[*kubestate.Node] {
	return func(yield func(*kubestate.Node) bool) {
		for _, n := range o.present() {
			has := func(cores, memory float64) []kubestate.Amount {
				return []kubestate.Amount{{Resource: "cpu", Value: cores}, {Resource: "memory", Value: memory}, {Resource: "pods", Value: 110}}
			}
			node := &kubestate.Node{
				Name: n.name, Labels: maps.All(map[string]string{"kubernetes.io/hostname": n.name, "topology.kubernetes.io/zone": n.facts.Zone}),
				System: "Linux", Kernel: "6.12.0", OS: "Stand-in", Arch: "amd64", Runtime: "containerd://2.1.0", Kubelet: "v1.36.0",
				Address: n.addr.String(), Capacity: has(2, 8<<30), Allocatable: has(nodeCores, nodeMemory),
			}
			for _, c := range []string{"MemoryPressure", "DiskPressure", "PIDPressure", "Ready"} {
				status := "False"
				if c == "Ready" {
					status = "True"
				}
				node.Conditions = append(node.Conditions, kubestate.Condition{Type: c, Status: status})
			}
			if !yield(node) {
				return
			}
		}
	}
}

func (objects) PodsUnknown() error { return nil }

func (o objects) Pods(namespace string) iter.Seq[*kubestate.Pod] {
	return func(yield func(*kubestate.Pod) bool) {
		for _, n := range o.present() {
			now := time.Now()
			slots := n.kubelet.Truth(now.Add(-2*o.cfg.Resolution).Unix(), now.Unix()).Slots
			if len(slots) == 0 {
				continue
			}
			var pod *kubestate.Pod
			for _, e := range slots[len(slots)-1].Entities { // a pod, then its containers
				switch {
				case e.Pod == "" || namespace != "" && e.Namespace != namespace:
				case e.Container == "":
					if pod != nil && !yield(pod) {
						return
					}
					pod = podOf(n.name, e)
				default:
					addContainer(pod, e.Container)
				}
			}
			if pod != nil && !yield(pod) {
				return
			}
		}
	}
}

// ofDeployment are the names of a Deployment's pods: its own, that of the template, and
// theirs.
var ofDeployment = regexp.MustCompile(`^(.+)-([0-9a-f]{8,10})-[0-9a-z]{5}$`)

func podOf(node string, e standin.TruthEntity) *kubestate.Pod {
	p := &kubestate.Pod{
		Namespace: e.Namespace, Name: e.Pod, UID: e.UID, Node: node, Phase: "Running", Start: e.Start,
		Labels: map[string]string{}, Spec: &kubestate.Spec{QOS: "Burstable"},
	}
	if m := ofDeployment.FindStringSubmatch(e.Pod); m != nil {
		p.Labels["app"], p.Labels["pod-template-hash"] = m[1], m[2]
		p.Spec.Owner = kubestate.Owner{Kind: "ReplicaSet", Name: m[1] + "-" + m[2]}
	} else if m := regexp.MustCompile(`^(.+)-[0-9]+$`).FindStringSubmatch(e.Pod); m != nil {
		p.Labels["app"] = m[1]
		p.Spec.Owner = kubestate.Owner{Kind: "StatefulSet", Name: m[1]}
	}
	return p
}

func addContainer(p *kubestate.Pod, name string) {
	p.Spec.Containers = append(p.Spec.Containers, kubestate.Container{
		Name: name, Image: "registry.example.com/" + name + ":v1",
		Requests: []kubestate.Amount{{Resource: "cpu", Value: .1}, {Resource: "memory", Value: 64 << 20}},
		Limits:   []kubestate.Amount{{Resource: "cpu", Value: 1}, {Resource: "memory", Value: 512 << 20}},
	})
	p.Containers = append(p.Containers, kubestate.ContainerState{Name: name, Ready: true, Running: true})
}
