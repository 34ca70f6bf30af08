package objects

import (
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// quantities returns a list from pairs of a resource and a quantity.
func quantities(pairs ...string) corev1.ResourceList {
	list := corev1.ResourceList{}
	for i := 0; i < len(pairs); i += 2 {
		list[corev1.ResourceName(pairs[i])] = resource.MustParse(pairs[i+1])
	}
	return list
}

func TestResourcesInForce(t *testing.T) {
	type requirements = corev1.ResourceRequirements
	spec := requirements{Requests: quantities("cpu", "700m"), Limits: quantities("memory", "2Gi", "nvidia.com/gpu", "1")}
	gpu := state.Amount{Resource: "nvidia.com/gpu", Value: 1}
	asSpec := state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: .7}}, Limits: state.Amounts{{Resource: "memory", Value: 2 << 30}, gpu}}
	for name, c := range map[string]struct {
		status         *requirements
		container, pod state.Resources
	}{
		"no status":    {nil, asSpec, asSpec},
		"empty status": {&requirements{}, asSpec, asSpec},
		"resize is pending": {
			&requirements{Requests: quantities("cpu", "100m"), Limits: quantities("memory", "1Gi")},
			state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: .1}}, Limits: state.Amounts{{Resource: "memory", Value: 1 << 30}, gpu}},
			state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: .1}}, Limits: state.Amounts{{Resource: "memory", Value: 1 << 30}, gpu}},
		},
		"status lists other resources": {
			&requirements{Requests: quantities("cpu", "700m", "memory", "1Gi")},
			state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: .7}, {Resource: "memory", Value: 1 << 30}}, Limits: state.Amounts{gpu}},
			asSpec,
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := new(converter).spec(&corev1.Pod{
				Spec:   corev1.PodSpec{Resources: &spec, Containers: []corev1.Container{{Name: "app", Resources: spec}}},
				Status: corev1.PodStatus{Resources: c.status, ContainerStatuses: []corev1.ContainerStatus{{Name: "app", Resources: c.status}}},
			})
			if !reflect.DeepEqual(got.Containers[0].Resources, c.container) || !reflect.DeepEqual(got.Resources, c.pod) {
				t.Errorf("container %+v, want %+v; pod %+v, want %+v", got.Containers[0].Resources, c.container, got.Resources, c.pod)
			}
		})
	}
}

func TestStartupProbe(t *testing.T) {
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
	for name, tt := range map[string]struct {
		probe  *corev1.Probe
		status corev1.ContainerStatus
		want   bool
	}{
		"it has not succeeded": {&corev1.Probe{}, corev1.ContainerStatus{State: running, Started: new(false)}, true},
		"it has succeeded":     {&corev1.Probe{}, corev1.ContainerStatus{State: running, Started: new(true)}, false},
		"nothing runs":         {&corev1.Probe{}, corev1.ContainerStatus{Started: new(false)}, false},
		"there is none":        {nil, corev1.ContainerStatus{State: running, Started: new(false)}, false},
	} {
		got := new(converter).pod(&corev1.Pod{
			Spec:   corev1.PodSpec{Containers: []corev1.Container{{StartupProbe: tt.probe}}},
			Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{tt.status}},
		})
		if probing := got.Pod.Containers[0].Probing; probing != tt.want {
			t.Errorf("%s: Probing is %t, want %t", name, probing, tt.want)
		}
	}
}

func TestConvertPod(t *testing.T) {
	at := func(seconds int64) metav1.Time { return metav1.Unix(seconds, 0) }
	got := new(converter).pod(&corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: "etcd-n1", CreationTimestamp: at(10), DeletionTimestamp: new(at(90)), Labels: map[string]string{"b": "2", "a": "1"},
			Annotations:     map[string]string{corev1.MirrorPodAnnotationKey: "31fafec3"},
			OwnerReferences: []metav1.OwnerReference{{Kind: "ConfigMap", Name: "other"}, {Kind: "Node", Name: "n1", Controller: new(true)}},
		},
		Spec: corev1.PodSpec{
			NodeName:       "n1",
			Priority:       new(int32(-10)),
			SchedulerName:  "volcano",
			InitContainers: []corev1.Container{{Name: "migrate"}, {Name: "proxy", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}},
			Containers:     []corev1.Container{{Name: "app", Image: "app:1"}},
			Volumes: []corev1.Volume{
				{Name: "tmp"},
				{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-0", ReadOnly: true}}},
				{Name: "scratch", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}},
			},
		},
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning, StartTime: new(at(11)), QOSClass: corev1.PodQOSBestEffort,
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: "False", LastTransitionTime: at(50)}, {Type: corev1.ContainersReady}, {Type: corev1.PodScheduled, Status: "True"}},
			InitContainerStatuses: []corev1.ContainerStatus{
				{Name: "migrate", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed", FinishedAt: at(12)}}},
				{Name: "proxy", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: at(13)}}},
			},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: "app", RestartCount: 3, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "OOMKilled", ExitCode: 137, StartedAt: at(40), FinishedAt: at(50)}},
			}},
		},
	})
	want := &state.Object{
		Created: 10, Deleting: 90, Labels: state.Labels{{"a", "1"}, {"b", "2"}}, Owners: []state.Owner{{Kind: state.KindNode, Name: "n1"}},
		Pod: &state.Pod{
			Node: "n1", KubeletUID: "31fafec3", Phase: "Running", Started: 11,
			Spec: &state.PodSpec{
				Containers: []state.Container{{Name: "migrate", Role: state.Init}, {Name: "proxy", Role: state.Sidecar}, {Name: "app", Image: "app:1"}},
				Claims:     []state.Claim{{Volume: "data", Name: "data-0", ReadOnly: true}, {Volume: "scratch", Ephemeral: true}}, QOS: "BestEffort",
				LowPriority: true, CustomScheduling: true,
			},
			Conditions: []state.Condition{{Type: "PodScheduled", Status: "True"}, {Type: "Ready", Status: "False", Since: 50}},
			Containers: []state.ContainerStatus{
				{Name: "migrate", Terminated: &state.Termination{Reason: "Completed", Finished: 12}},
				{Name: "proxy", Ready: true, Running: 13},
				{Name: "app", Restarts: 3, Waiting: "CrashLoopBackOff", Last: &state.Termination{Reason: state.OOMKilled, ExitCode: 137, Started: 40, Finished: 50}},
			},
		},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %s\nwant %s", text(got), text(want))
	}
}
