package apiserver

import (
	"cmp"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
)

// serveWorkloads serves the Deployments, and empty lists of the other kinds that an aggregator records.
func (s *Server) serveWorkloads(cfg Config) {
	cfg.Deployments = slices.DeleteFunc(slices.Clone(cfg.Deployments), func(d virtual.Deployment) bool { return d.DaemonSet })
	deployments := newResource(func() runtime.Object { return &appsv1.DeploymentList{} }, func() object { return &appsv1.Deployment{} })
	deployments.set(len(cfg.Deployments), func(i int) object { return deployment(cfg, i) })
	s.mux.Handle("GET /apis/apps/v1/deployments", deployments)
	for _, kind := range []struct {
		path string
		list runtime.Object
		item object
	}{
		{"/apis/apps/v1/replicasets", &appsv1.ReplicaSetList{}, &appsv1.ReplicaSet{}},
		{"/apis/apps/v1/statefulsets", &appsv1.StatefulSetList{}, &appsv1.StatefulSet{}},
		{"/apis/apps/v1/daemonsets", &appsv1.DaemonSetList{}, &appsv1.DaemonSet{}},
		{"/apis/batch/v1/jobs", &batchv1.JobList{}, &batchv1.Job{}},
		{"/apis/batch/v1/cronjobs", &batchv1.CronJobList{}, &batchv1.CronJob{}},
		{"/apis/autoscaling/v2/horizontalpodautoscalers", &autoscalingv2.HorizontalPodAutoscalerList{}, &autoscalingv2.HorizontalPodAutoscaler{}},
		{"/apis/policy/v1/poddisruptionbudgets", &policyv1.PodDisruptionBudgetList{}, &policyv1.PodDisruptionBudget{}},
		{"/api/v1/resourcequotas", &corev1.ResourceQuotaList{}, &corev1.ResourceQuota{}},
		{"/api/v1/persistentvolumes", &corev1.PersistentVolumeList{}, &corev1.PersistentVolume{}},
		{"/api/v1/persistentvolumeclaims", &corev1.PersistentVolumeClaimList{}, &corev1.PersistentVolumeClaim{}},
		{"/api/v1/namespaces", &corev1.NamespaceList{}, &corev1.Namespace{}},
		{"/api/v1/events", &corev1.EventList{}, &corev1.Event{}},
	} {
		empty := newResource(kind.list.DeepCopyObject, func() object { return kind.item.DeepCopyObject().(object) })
		empty.set(0, nil)
		s.mux.Handle("GET "+kind.path, empty)
	}
}

// deployment returns the i-th Deployment, whose rollout is complete.
func deployment(cfg Config, i int) *appsv1.Deployment {
	name, _ := splitHash(cfg.Deployments[i].Name)
	replicas := int32(cmp.Or(len(cfg.Deployments[i].Nodes), cfg.PodsPerDeployment))
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cfg.Deployments[i].Namespace, Name: name, UID: types.UID(fmt.Sprintf("%08x-6d2f-4c1e-9d53-0123456789ad", i)),
			ResourceVersion: "42", Generation: 1, CreationTimestamp: created,
		},
		Spec: appsv1.DeploymentSpec{Replicas: &replicas},
		Status: appsv1.DeploymentStatus{
			ObservedGeneration: 1, Replicas: replicas, UpdatedReplicas: replicas, ReadyReplicas: replicas, AvailableReplicas: replicas,
			Conditions: []appsv1.DeploymentCondition{
				{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionTrue, Reason: "MinimumReplicasAvailable"},
				{Type: appsv1.DeploymentProgressing, Status: corev1.ConditionTrue, Reason: "NewReplicaSetAvailable"},
			},
		},
	}
}
