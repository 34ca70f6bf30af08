package kubemetrics

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// examples returns a node and two pods, which together have a series of every family of these kinds.
func examples() state.Log {
	resources := state.Resources{
		Requests: state.Amounts{{Resource: "cpu", Value: 0.25}, {Resource: "memory", Value: 1000.5}, {Resource: "nvidia.com/gpu", Value: 1}},
		Limits:   state.Amounts{{Resource: "cpu", Value: 2}, {Resource: "hugepages-2Mi", Value: 1 << 21}, {Resource: "kubernetes.io/batch", Value: 1}, {Resource: "memory", Value: 2000}},
	}
	oom := &state.Termination{Reason: state.OOMKilled, ExitCode: 137, Started: 20, Finished: 30}
	done := &state.Termination{Reason: "Completed", Started: 11, Finished: 12}
	running := &state.Object{
		Created: 5, Deleting: 90, Owners: []state.Owner{{Kind: state.KindJob, Name: "report-1"}, {Kind: state.KindCronJob, Name: "report"}},
		Labels: state.LabelsOf(map[string]string{"app.kubernetes.io/name": "report", "teamName": "a", "team-name": "b", "team_name_conflict1": "c", "empty": "", "k8sAPI": "d"}),
		Pod: &state.Pod{
			Node: "a", Phase: "Running", Reason: "Unheard", IP: "10.1.0.2", HostIP: "10.0.0.1", Started: 10,
			Spec: &state.PodSpec{
				PriorityClass: "low", RestartPolicy: "OnFailure", QOS: "Burstable",
				Claims: []state.Claim{{Volume: "data", Name: "reports", ReadOnly: true}, {Volume: "scratch", Ephemeral: true}},
				Containers: []state.Container{
					{Name: "setup", Role: state.Init, Image: "setup"}, {Name: "proxy", Role: state.Sidecar, Image: "proxy", Resources: resources},
					{Name: "app", Image: "app", Resources: resources}, {Name: "late", Image: "late"}, {Name: "once", Image: "once"}, {Name: "unreported"},
				},
			},
			Conditions: []state.Condition{
				{Type: "PodScheduled", Status: "True", Since: 6}, {Type: "Ready", Status: "True", Since: 40}, {Type: "DisruptionTarget", Status: "True", Reason: "PreemptionByScheduler"},
			},
			Containers: []state.ContainerStatus{
				{Name: "app", ID: "containerd://1", Image: "docker.io/app:latest", ImageID: "sha256:2", Ready: true, Restarts: 1, Running: 31, Last: oom},
				{Name: "debugger", Running: 50}, {Name: "late", Waiting: "ImagePullBackOff"}, {Name: "once", Terminated: done},
				{Name: "proxy", Restarts: 7, Waiting: "CrashLoopBackOff", Last: oom}, {Name: "setup", Ready: true, Terminated: done},
			},
		},
	}
	pending := pod("", "Pending", 0)
	pending.Pod.Conditions = []state.Condition{{Type: "PodScheduled", Status: "False", Reason: "SchedulingGated", Since: 7}}
	amounts := state.Amounts{{Resource: "attachable-volumes-aws-ebs", Value: 25}, {Resource: "cpu", Value: 3.9}, {Resource: "ephemeral-storage", Value: 4000}, {Resource: "pods", Value: 110}}
	node := &state.Object{Created: 1, Deleting: 95, Labels: state.Labels{{"node-role.kubernetes.io/worker", ""}, {"zone", "west"}}, Node: &state.Node{
		OS: "Debian", Kernel: "6.1", Runtime: "containerd://2", Kubelet: "v1.34.3", Address: "10.0.0.1", PodCIDR: "10.1.0.0/24", ProviderID: "aws:///i-1", SystemUUID: "u",
		Unschedulable: true, Taints: []state.Taint{{Key: "gpu", Value: "yes", Effect: "NoSchedule"}}, Capacity: amounts, Allocatable: amounts[1:2],
		Conditions: []state.Condition{{Type: "Ready", Status: "Unknown"}},
	}}
	return state.Log{Watched: period.Set{{From: 100, To: 101}}, Histories: []state.History{
		history(state.Ref{Kind: state.KindNode, Name: "a", UID: "0"}, map[int64]*state.Object{100: node}),
		history(podRef("bare", "1"), map[int64]*state.Object{100: pending}),
		history(podRef("report-1-x", "2"), map[int64]*state.Object{100: running}),
	}}
}

func TestFamiliesOfPodsAndNodes(t *testing.T) {
	log := examples()
	var got strings.Builder
	for _, f := range Families() {
		if f.Kind != state.KindPod && f.Kind != state.KindNode {
			continue
		}
		unused := slices.Clone(f.Labels)
		err := (&Selection{Families: []string{f.Name}}).Each(&log, func(s Series) error {
			fmt.Fprintln(&got, f.Name+format(s.Labels, nameLabel, jobLabel), s.Spans[0].Value)
			for _, l := range s.Labels {
				name := l[0]
				if strings.HasPrefix(name, labelPrefix) {
					name = ObjectLabels
				}
				if !slices.Contains(f.Labels, name) && l != [2]string{nameLabel, f.Name} && l != [2]string{jobLabel, f.Job} {
					return fmt.Errorf("the label %s is not listed", l)
				}
				unused = slices.DeleteFunc(unused, func(listed string) bool { return listed == name })
			}
			return nil
		})
		if f.Name == "kube_pod_init_container_info" { // Only the main container has an ID.
			unused = slices.DeleteFunc(unused, func(name string) bool { return slices.Contains([]string{"container_id", "image", "image_id"}, name) })
		}
		if err != nil || len(unused) > 0 {
			t.Errorf("%s: %v; no series has the labels %v", f.Name, err, unused)
		}
	}
	golden.Compare(t, "series.txt", got.String())
}

const referenceIntro = `# Metrics of kube-state-metrics

Rollcall offers %d of the %d metrics of kube-state-metrics v2.20.0, with the same names and labels.
[PromQL's metrics](promql.md) describes them.

## Differences

- The ` + "`_labels`" + ` metrics have all labels of an object, as with ` + "`--metric-labels-allowlist=*=[*]`" + `.
- The ` + "`_owner`" + ` metrics name only the controller, not an object's other owners.
- During an in-place resize, requests and limits are those in force, not those in the pod's specification.
- The last state of a Job lasts at least a second, even if the Job is deleted sooner.
- A time that Kubernetes does not report has no series.
- An init container has the label ` + "`restart_policy`" + ` only if it is a sidecar.
- The label ` + "`storageclass`" + ` of a claim ignores the deprecated annotation for it.

## Not offered

Rollcall does not store annotations, and does not watch kinds such as Services, Ingresses and Secrets.
A [kube-state-metrics beside it](../other-targets.md#keep-kube-state-metrics) can supply these metrics.

`

// The list holds the metric names in the source of kube-state-metrics. A test with the real program checks it.
func TestReferenceStateMetrics(t *testing.T) {
	list, err := os.ReadFile("testdata/kube-state-metrics.txt")
	if err != nil {
		t.Fatal(err)
	}
	theirs := strings.Fields(string(list))
	for i, f := range Families() {
		if !strings.Contains(f.Name, ":") && !slices.Contains(theirs, f.Name) || i > 0 && Families()[i-1].Name == f.Name {
			t.Errorf("%s is repeated, or kube-state-metrics lacks it", f.Name)
		}
	}
	var kinds []string
	missing, offered := map[string][]string{}, 0
	for _, name := range theirs {
		if IsOmitted(name) != (Lookup(name) == nil) {
			t.Errorf("IsOmitted(%q) is %t", name, IsOmitted(name))
		}
		if Lookup(name) != nil {
			offered++
			continue
		}
		kind := strings.Split(name, "_")[1]
		if missing[kind] == nil {
			kinds = append(kinds, kind)
		}
		missing[kind] = append(missing[kind], name)
	}
	page := fmt.Sprintf(referenceIntro, offered, len(theirs)) + golden.Header("kind", "metrics")
	for _, kind := range kinds {
		page += golden.Row(kind, golden.Code(missing[kind]...))
	}
	golden.Reference(t, "kube-state-metrics.md", page)
}
