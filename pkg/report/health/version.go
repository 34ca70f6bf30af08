package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Version describes what the pods of a workload run.
type Version struct {
	// Image is the image of the main container. During an update, it is from the pods that are not updated.
	Image string `json:"image"`
	// Update is nil if all pods are updated.
	Update *Update `json:"update,omitempty"`
}

// An Update is a rollout that has not reached all pods. It may be blocked, paused, or wait for their deletion.
type Update struct {
	// Image is empty if it is unknown, or has the version that the old pods run.
	Image string `json:"image,omitempty"`
	// Updated counts the updated pods, and Pods all pods that exist.
	Updated int `json:"updated"`
	Pods    int `json:"pods"`
}

// Version returns what the pods run, or nil if there are none.
//
// Revisions decide whether a pod is updated, wherever they are known. Images cannot, because admission may rewrite them.
func (w *Workload) Version() *Version {
	if len(w.Pods) == 0 {
		return nil
	}
	var template string
	if w.Controller != nil && len(w.Controller.Resource.Images) > 0 {
		template = w.Controller.Resource.Images[0]
	}
	pods := make([]runningPod, len(w.Pods))
	for i, o := range w.Pods {
		pods[i] = runningPod{o, mainImage(o, template)}
	}
	slices.SortFunc(pods, func(a, b runningPod) int {
		return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.image, b.image))
	})
	newest := pods[len(pods)-1].image

	target := template
	var old []runningPod
	switch {
	case w.Controller != nil:
		old = w.behindTemplate(pods, template)
	case w.isOfReplicaSets():
		old, target = w.behindReplicaSet(pods)
	case IsCountedByPods(w.Kind):
		target = newest
		old = withOtherTag(pods, newest)
	}
	if len(old) == 0 {
		return &Version{Image: newest}
	}
	v := &Version{Image: old[0].image, Update: &Update{Updated: len(pods) - len(old), Pods: len(pods)}}
	if !isSameVersion(v.Image, target) {
		v.Update.Image = target
	}
	return v
}

// A runningPod is a pod with the image of its main container.
type runningPod struct {
	*state.Object
	image string
}

// behindTemplate returns the pods that lack the controller's template. pods has the oldest first.
func (w *Workload) behindTemplate(pods []runningPod, template string) []runningPod {
	r := w.Controller.Resource
	names := metricsOf(w.Kind)
	observedMetric, updatedMetric := progressMetricsOf(w.Kind)
	observed, isKnown := r.Lookup(observedMetric)
	if isKnown && observed < r.Value(names.generation) { // The status describes an earlier template.
		if old := withOtherTag(pods, template); len(old) > 0 {
			return old
		}
	}
	if w.Kind == state.KindStatefulSet { // Its status counts a pod that is being deleted as not updated.
		return selected(pods, func(pod runningPod) bool {
			revision, _ := pod.Labels.Get("controller-revision-hash")
			return revision != "" && r.Revision != "" && revision != r.Revision
		})
	}
	updated, isKnown := r.Lookup(updatedMetric)
	count := int(r.Value(names.existing) - updated)
	if !isKnown || count <= 0 {
		return nil
	}
	// The status does not name the pods. After a rollback, the old revision has the newer pods.
	isOther := func(pod runningPod) bool { return !isSameVersion(pod.image, template) }
	isSame := func(pod runningPod) bool { return !isOther(pod) }
	likely := append(selected(pods, isOther), selected(pods, isSame)...)
	return likely[:min(count, len(likely))]
}

// progressMetricsOf returns the samples with the generation that a controller has processed, and with its updated pods.
func progressMetricsOf(kind state.Kind) (observed, updated string) {
	switch kind {
	case state.KindDeployment:
		return "kube_deployment_status_observed_generation", "kube_deployment_status_replicas_updated"
	case state.KindStatefulSet:
		return "kube_statefulset_status_observed_generation", "kube_statefulset_status_replicas_updated"
	default:
		return "kube_daemonset_status_observed_generation", "kube_daemonset_status_updated_number_scheduled"
	}
}

// behindReplicaSet returns the pods that are not of the newest ReplicaSet. target is empty if that has no pod.
func (w *Workload) behindReplicaSet(pods []runningPod) (old []runningPod, target string) {
	newest := slices.MaxFunc(w.ReplicaSets, func(a, b *state.History) int {
		return cmp.Or(cmp.Compare(a.Last().Created, b.Last().Created), cmp.Compare(a.Name, b.Name))
	})
	for _, pod := range pods {
		if replicaSetOf(pod.Object) == newest.Name {
			target = pod.image
		} else {
			old = append(old, pod)
		}
	}
	return old, target
}

// withOtherTag returns the pods that run an image with the same name, but another tag.
func withOtherTag(pods []runningPod, image string) []runningPod {
	name, tag, _ := splitImage(image)
	return selected(pods, func(pod runningPod) bool {
		ownName, ownTag, _ := splitImage(pod.image)
		haveTags := tag != "" && ownTag != ""
		return haveTags && ownName == name && ownTag != tag
	})
}

func selected(pods []runningPod, is func(runningPod) bool) []runningPod {
	return slices.DeleteFunc(slices.Clone(pods), func(pod runningPod) bool { return !is(pod) })
}

// mainImage returns the image of the container that stems from the template's first image, which may be empty.
func mainImage(pod *state.Object, template string) string {
	wanted, _, _ := splitImage(template)
	var first, proxy string
	for _, c := range pod.Pod.Spec.Containers {
		name, _, _ := splitImage(c.Image)
		switch {
		case c.Role != state.Main:
		case name == wanted:
			return c.Image
		case c.Name == "istio-proxy", c.Name == "linkerd-proxy": // These meshes may inject their container as the first.
			proxy = c.Image
		case first == "":
			first = c.Image
		}
	}
	return cmp.Or(first, proxy)
}

// isSameVersion compares the tags of two images, or their digests if they have no tags.
func isSameVersion(a, b string) bool {
	_, tagA, digestA := splitImage(a)
	_, tagB, digestB := splitImage(b)
	return cmp.Or(tagA, digestA) == cmp.Or(tagB, digestB)
}

// splitImage returns the parts of an image. name omits the registry and the path, which mirrors change.
func splitImage(image string) (name, tag, digest string) {
	name, digest, _ = strings.Cut(image[strings.LastIndex(image, "/")+1:], "@")
	name, tag, _ = strings.Cut(name, ":")
	return name, tag, digest
}
