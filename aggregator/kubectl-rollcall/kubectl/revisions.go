package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// revisions is a report of one workload, with its revisions and its recommendation.
type revisions struct {
	*workloads
	// Rule states how the recommendations are computed.
	Rule string `json:"recommendationRule"`
}

// findWorkload returns the path of a workload. Its name needs no kind if it is unique.
func findWorkload(ctx context.Context, c *client.Client, namespace, name string, p period) (string, error) {
	if !strings.Contains(name, "/") {
		resp, err := c.Get(ctx, "top/workloads", p.query("namespace", namespace, "q", namespace+"/"+name, "limit", "0"))
		if err != nil {
			return "", err
		}
		var found []string
		for _, item := range resp.Items {
			if item.Name == name && item.Kind != "" {
				found = append(found, reference(item.Kind, name))
			}
		}
		switch len(found) {
		case 0:
			return "", fmt.Errorf("no workload %s is known in the namespace %s in that period; omit the name to list all", name, namespace)
		case 1:
			name = found[0]
		default:
			return "", fmt.Errorf("%s is ambiguous: name one of %s", name, strings.Join(found, ", "))
		}
	}
	w, err := parseObject(name)
	return below("workload", namespace) + "/" + url.PathEscape(string(w.Kind)) + "/" + url.PathEscape(w.Name), err
}

func (r *revisions) tables() []table {
	if len(r.Items) == 0 {
		return nil
	}
	w := r.Items[0]
	several := slices.ContainsFunc(w.Revisions, func(v client.Revision) bool { return len(v.Containers) > 1 })
	past := table{title: fmt.Sprintf("The revisions of %s %s. * is current.", reference(state.Kind(w.Kind), w.Name), r.period.text(r.now)), columns: []column{
		{title: "REVISION", name: true}, {title: "CONTAINER", rank: when(several, 0), name: true}, {title: "TAG", rank: 2}, {title: "FROM", rank: 1}, {title: "PODS", rank: 6},
		{title: "CPU MEAN"}, {title: "P95", rank: 4}, {title: "HIGHEST", rank: 7}, {title: "MEM MEAN"}, {title: "HIGHEST", rank: 5},
		{title: "RESTARTS", rank: 3}, {title: "OOM KILLS", rank: 8}, {title: "IMAGE", rank: onlyWide},
	}}
	for _, v := range w.Revisions {
		name := cmp.Or(v.Name, "unknown")
		if v.Current {
			name += "*"
		}
		for _, c := range v.Containers {
			past.rows = append(past.rows, []string{
				name, c.Name, tag(c.Image), clock(v.First, r.now), strconv.Itoa(v.Pods),
				millicores(c.Mean.CPU), millicores(c.P95.CPU), millicores(c.Max.CPU), mebibytes(c.Mean.Memory), mebibytes(c.Max.Memory),
				strconv.Itoa(c.Restarts), strconv.Itoa(c.OOMKills), c.Image,
			})
		}
	}
	advice := table{columns: []column{
		{title: "CONTAINER", name: true}, {title: "RESOURCE"}, {title: "REQUEST"}, {title: "RECOMMENDED"}, {title: "LIMIT"}, {title: "RECOMMENDED"}, {title: "OOM KILLS", rank: 1},
	}}
	for _, c := range w.Containers {
		to := c.Recommended
		advice.rows = append(advice.rows,
			[]string{c.Name, "cpu", millicores(c.Requests.CPU), millicores(to.Requests.CPU), millicores(c.Limits.CPU), millicores(to.Limits.CPU), "-"},
			[]string{c.Name, "memory", mebibytes(c.Requests.Memory), mebibytes(to.Requests.Memory), mebibytes(c.Limits.Memory), mebibytes(to.Limits.Memory), strconv.Itoa(c.OOMKills)})
	}
	return []table{past, advice}
}

// tag returns the tag of an image, or else the start of its digest.
func tag(image string) string {
	name, digest, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], "@")
	_, tag, _ := strings.Cut(name, ":")
	return cmp.Or(tag, digest[:min(len(digest), len("sha256:")+7)], "-")
}

func (r *revisions) remarks() (lines []string) {
	for _, w := range r.Items {
		if w.RevisionsNotListed > 0 {
			lines = append(lines, fmt.Sprintf("%d earlier revisions are not listed.", w.RevisionsNotListed))
		}
		for _, c := range w.Containers {
			if c.Recommended == (client.Recommendation{}) {
				lines = append(lines, fmt.Sprintf("There is too little data for a recommendation for %s.", c.Name))
			}
		}
	}
	return append(lines, r.workloads.remarks()...)
}

// A patchSpec is the spec of a workload or a pod in a strategic merge patch.
type patchSpec struct {
	JobTemplate    *patchObject     `json:"jobTemplate,omitempty"`
	Template       *patchObject     `json:"template,omitempty"`
	InitContainers []patchContainer `json:"initContainers,omitempty"`
	Containers     []patchContainer `json:"containers,omitempty"`
}

type patchObject struct {
	Spec patchSpec `json:"spec"`
}

type patchContainer struct {
	Name      string `json:"name"`
	Resources struct {
		Requests map[string]string `json:"requests,omitempty"`
		Limits   map[string]string `json:"limits,omitempty"`
	} `json:"resources"`
}

// patch returns the recommendation as YAML for kubectl patch.
func (r *revisions) patch() ([]byte, error) {
	var pod patchObject
	var kind string
	for _, w := range r.Items {
		kind = w.Kind
		for _, c := range w.Containers {
			p := patchContainer{Name: c.Name}
			p.Resources.Requests, p.Resources.Limits = quantities(c.Recommended.Requests), quantities(c.Recommended.Limits)
			switch {
			case c.Recommended == (client.Recommendation{}):
			case c.Role != "":
				pod.Spec.InitContainers = append(pod.Spec.InitContainers, p)
			default:
				pod.Spec.Containers = append(pod.Spec.Containers, p)
			}
		}
	}
	if len(pod.Spec.Containers)+len(pod.Spec.InitContainers) == 0 {
		return nil, fmt.Errorf("there is no recommendation for a patch; try a period longer than %s", r.Since)
	}
	owner := patchObject{patchSpec{Template: &pod}}
	switch kind {
	case "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController":
		return yaml.Marshal(owner)
	case "CronJob":
		return yaml.Marshal(patchObject{patchSpec{JobTemplate: &owner}})
	}
	return nil, fmt.Errorf("a %s has no pod template that kubectl patch can merge; omit -o patch to see the recommendation", kind)
}

// quantities returns resources in the notation of Kubernetes.
func quantities(r client.Resources) map[string]string {
	all := map[string]string{}
	if r.CPU != nil {
		all["cpu"] = millicores(r.CPU)
	}
	if r.Memory != nil {
		all["memory"] = resource.NewQuantity(*r.Memory, resource.BinarySI).String()
	}
	return all
}
