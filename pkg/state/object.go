package state

import (
	"cmp"
	"slices"
	"strings"
)

// A Kind is the kind of a Kubernetes object.
type Kind string

// The kinds that are recorded, which [Kinds] must list. An [Owner] or an [Event] may name any other.
const (
	KindPod         Kind = "Pod"
	KindNode        Kind = "Node"
	KindDeployment  Kind = "Deployment"
	KindReplicaSet  Kind = "ReplicaSet"
	KindStatefulSet Kind = "StatefulSet"
	KindDaemonSet   Kind = "DaemonSet"
	KindJob         Kind = "Job"
	KindCronJob     Kind = "CronJob"
	KindAutoscaler  Kind = "HorizontalPodAutoscaler"
	KindBudget      Kind = "PodDisruptionBudget"
	KindQuota       Kind = "ResourceQuota"
	KindVolume      Kind = "PersistentVolume"
	KindClaim       Kind = "PersistentVolumeClaim"
	KindNamespace   Kind = "Namespace"
	// KindEvent has no histories. It selects [Log.Events].
	KindEvent Kind = "Event"
)

// Kinds returns the kinds that are recorded.
func Kinds() []Kind {
	return []Kind{
		KindPod, KindNode, KindDeployment, KindReplicaSet, KindStatefulSet, KindDaemonSet, KindJob, KindCronJob,
		KindAutoscaler, KindBudget, KindQuota, KindVolume, KindClaim, KindNamespace, KindEvent,
	}
}

// KindStaticPod is the kind of the workload that static pods from one manifest form.
const KindStaticPod Kind = "StaticPod"

// The kinds of the Prometheus operator that Rollcall reads. They are not recorded, but can have alerts and silences.
const (
	KindServiceMonitor Kind = "ServiceMonitor"
	KindPodMonitor     Kind = "PodMonitor"
	KindProbe          Kind = "Probe"
	KindScrapeConfig   Kind = "ScrapeConfig"
	KindPrometheusRule Kind = "PrometheusRule"
)

// IsOfOperator reports whether the kind is that of a monitor or a PrometheusRule.
func (k Kind) IsOfOperator() bool {
	return slices.Contains([]Kind{KindServiceMonitor, KindPodMonitor, KindProbe, KindScrapeConfig, KindPrometheusRule}, k)
}

// A Ref identifies an object.
type Ref struct {
	Kind      Kind   `json:"kind"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	UID       string `json:"uid,omitempty"`
}

// Compare orders by kind, namespace, name and UID.
func (r Ref) Compare(o Ref) int {
	return cmp.Or(cmp.Compare(r.Kind, o.Kind), cmp.Compare(r.Namespace, o.Namespace), cmp.Compare(r.Name, o.Name), cmp.Compare(r.UID, o.UID))
}

// Within reports whether the object is in one of the namespaces, or is cluster-scoped. A Namespace counts as
// being in itself. An empty list stands for all namespaces.
func (r Ref) Within(namespaces []string) bool {
	namespace := r.Namespace
	if r.Kind == KindNamespace {
		namespace = r.Name
	}
	return namespace == "" || len(namespaces) == 0 || slices.Contains(namespaces, namespace)
}

// An Object is the state of an object between two changes. One of Pod, Node and Resource is set.
type Object struct {
	Created int64 `json:"created,omitempty"`
	// Deleting is the deletion timestamp, or 0.
	Deleting int64  `json:"deleting,omitempty"`
	Labels   Labels `json:"labels,omitempty"`
	// Owners is the object's controller, then that one's controller, and so on.
	Owners []Owner `json:"owners,omitempty"`

	Pod      *Pod      `json:"pod,omitempty"`
	Node     *Node     `json:"node,omitempty"`
	Resource *Resource `json:"resource,omitempty"`
	// Unscraped is set for [KindUnscraped].
	Unscraped *Unscraped `json:"unscraped,omitempty"`
	// Alert is set for [KindAlert].
	Alert *Alert `json:"alert,omitempty"`
}

// An Owner is a controller in the namespace of its object.
type Owner struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
}

// Workload returns the workload of a pod with that name: a Deployment instead of its ReplicaSet, and
// a CronJob instead of its Job. A pod without a controller is its own workload.
func (o *Object) Workload(pod string) Owner {
	if len(o.Owners) == 0 {
		return Owner{KindPod, pod}
	}
	switch first := o.Owners[0]; {
	case first.Kind == KindNode:
		return Owner{KindStaticPod, strings.TrimSuffix(pod, "-"+first.Name)}
	case len(o.Owners) > 1 && (first.Kind == KindReplicaSet || first.Kind == KindJob):
		return o.Owners[1]
	default:
		return first
	}
}

// Labels are pairs of a name and a value, sorted by name.
type Labels [][2]string

// LabelsOf converts a map.
func LabelsOf(m map[string]string) Labels {
	if len(m) == 0 {
		return nil
	}
	l := make(Labels, 0, len(m))
	for name, value := range m {
		l = append(l, [2]string{name, value})
	}
	slices.SortFunc(l, func(a, b [2]string) int { return cmp.Compare(a[0], b[0]) })
	return l
}

// Get returns the value of a label, and whether it is present.
func (l Labels) Get(name string) (value string, ok bool) {
	for _, pair := range l {
		if pair[0] == name {
			return pair[1], true
		}
	}
	return "", false
}

// An Amount is a quantity of a resource, in cores, bytes or units.
type Amount struct {
	Resource string  `json:"resource"`
	Value    float64 `json:"value"`
}

// Amounts are sorted by resource.
type Amounts []Amount

// Of returns the amount of a resource, or 0 if it is not listed.
func (all Amounts) Of(resource string) float64 {
	for _, a := range all {
		if a.Resource == resource {
			return a.Value
		}
	}
	return 0
}

// A Condition is a condition of a pod, a node or an autoscaler, such as Ready.
type Condition struct {
	Type   string `json:"type"`
	Status string `json:"status"` // True, False or Unknown
	Reason string `json:"reason,omitempty"`
	Since  int64  `json:"since,omitempty"`
}

// ConditionOf returns the condition of a type. It returns the zero Condition if there is none.
func ConditionOf(all []Condition, conditionType string) Condition {
	for _, c := range all {
		if c.Type == conditionType {
			return c
		}
	}
	return Condition{}
}

// A Resource is the state of an object other than a pod or a node.
type Resource struct {
	// Revision identifies the pod template of a Deployment, StatefulSet or DaemonSet. Images are
	// those of the template's containers.
	Revision string   `json:"revision,omitempty"`
	Images   []string `json:"images,omitempty"`
	// ProgressDeadline is that of a Deployment in seconds, if it is longer than the default. Releases up to 0.6 drop this field.
	ProgressDeadline int32 `json:"progressDeadline,omitempty"`
	// Samples are the object's series in kube-state-metrics, except those that follow from the
	// fields of [Object].
	Samples []Sample `json:"samples,omitempty"`
	// Conditions holds the conditions of an autoscaler that report a fault or a limit. Release 9bb9f453 and earlier ones
	// drop this field, so it only adds to Samples.
	Conditions []Condition `json:"conditions,omitempty"`
}

// A Sample is the value of one series of a [Resource]. Its labels omit those that name the object.
type Sample struct {
	Metric string  `json:"metric"`
	Labels Labels  `json:"labels,omitempty"`
	Value  float64 `json:"value"`
}
