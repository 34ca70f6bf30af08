package standin

// A Pod is a pod as the API server would have it. It exists even while the kubelet omits it.
type Pod struct {
	Namespace, Name, UID string
	Start                int64 // Unix seconds
	Containers           []Container
}

// A Container is the current run of a container.
type Container struct {
	Name  string
	Start int64 // Unix seconds
}

// Pods returns the pods in a slot, whether or not the kubelet has served it.
func (k *Kubelet) Pods(slot int64) []Pod {
	s, turn := k.stage, floorTo(slot, k.resolution)/k.resolution
	pods := make([]Pod, len(s.actors))
	for i, a := range s.actors {
		l := a.life(&s.reel, turn)
		pods[i] = Pod{Namespace: a.trace.namespace, Name: a.name(l), UID: l.uid(), Start: l.start}
		for c := range a.trace.containers {
			_, start := a.container(&s.reel, turn, l, c)
			pods[i].Containers = append(pods[i].Containers, Container{a.trace.containers[c].name, start})
		}
	}
	return pods
}

func (l life) uid() string { return l.dice.of(14).uuid() }
