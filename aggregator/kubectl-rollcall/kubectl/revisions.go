package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// revisions is a report of one workload, with its revisions and its recommendation.
type revisions struct {
	*workloads
	// Rule states how the recommendations are computed.
	Rule string `json:"recommendationRule"`
	// Health is the current state of the workload. It is nil for a period in the past.
	Health *apiv1.WorkloadHealth `json:"health,omitempty"`
	// byRevision gives CSV a line for each container of each revision.
	byRevision bool
}

// workloadKinds returns the kinds of the workloads that have a name.
func workloadKinds(ctx context.Context, c *client.Client, namespace, name string, p period) (kinds []state.Kind, _ error) {
	resp, err := c.Get(ctx, "top/workloads", p.query("namespace", namespace, "q", namespace+"/"+name, "limit", "0"))
	if err != nil {
		return nil, err
	}
	for _, item := range resp.Items {
		if item.Name == name && item.Kind != "" {
			kinds = append(kinds, item.Kind)
		}
	}
	return kinds, nil
}

// splitNamespace returns the namespace and the name in NAMESPACE/NAME. It returns any other text with the selected namespace. A
// prefix that is no built-in kind may be a custom one, so only the existing workloads can tell.
func (o *options) splitNamespace(ctx context.Context, c *client.Client, selected, text string, p period) (namespace, name string, _ error) {
	prefix, name, hasPrefix := strings.Cut(text, "/")
	flag := o.connection.overrides.Context.Namespace
	mayBeNamespace := len(validation.IsDNS1123Label(prefix)) == 0 && (flag == "" || flag == prefix)
	if !hasPrefix || !mayBeNamespace || isKnown(parseKind(prefix)) {
		return selected, text, nil
	}
	kinds, err := workloadKinds(ctx, c, selected, name, p)
	if err != nil && !isForbidden(err) {
		return "", "", err
	}
	if slices.ContainsFunc(kinds, func(kind state.Kind) bool { return strings.EqualFold(string(kind), prefix) }) {
		return selected, text, nil
	}
	kinds, err = workloadKinds(ctx, c, prefix, name, p)
	if err == nil && len(kinds) == 0 {
		kinds, err = currentKinds(ctx, c, prefix, name)
	}
	if err != nil && !isForbidden(err) {
		return "", "", err
	}
	if len(kinds) == 0 {
		return selected, text, nil
	}
	return prefix, name, nil
}

func isForbidden(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Status == http.StatusForbidden
}

// findWorkload returns the workload that a text names. Its name needs no kind if it is unique. An autoscaler stands for its target.
func findWorkload(ctx context.Context, c *client.Client, namespace, name string, p period) (none state.Owner, _ error) {
	if !strings.Contains(name, "/") {
		kinds, err := workloadKinds(ctx, c, namespace, name, p)
		if err == nil && len(kinds) == 0 {
			kinds, err = currentKinds(ctx, c, namespace, name)
		}
		if err != nil {
			return none, err
		}
		var found []string
		for _, kind := range kinds {
			found = append(found, reference(kind, name))
		}
		switch len(found) {
		case 0:
			return none, absentError(fmt.Sprintf("no workload %s is known in the namespace %s in that period; omit the name to list all", name, namespace))
		case 1:
			name = found[0]
		default:
			return none, fmt.Errorf("%s is ambiguous: name one of %s", name, strings.Join(found, ", "))
		}
	}
	w, err := parseObject(name)
	if err != nil {
		return none, err
	}
	if w.Kind == state.KindAutoscaler {
		return scaledWorkload(ctx, c, namespace, w.Name)
	}
	return w, checkOwner(ctx, c, namespace, w, p)
}

func workloadPath(namespace string, w state.Owner) string {
	return below("workload", namespace) + "/" + url.PathEscape(string(w.Kind)) + "/" + url.PathEscape(w.Name)
}

// checkOwner returns an error if the pods of a ReplicaSet or a Job count for its owner. Their names begin with its own.
func checkOwner(ctx context.Context, c *client.Client, namespace string, w state.Owner, p period) error {
	if w.Kind != "ReplicaSet" && w.Kind != "Job" {
		return nil
	}
	resp, err := c.Get(ctx, "top/pods", p.query("namespace", namespace, "q", namespace+"/"+w.Name+"-", "limit", "0"))
	if err != nil {
		return err
	}
	if slices.ContainsFunc(resp.Items, func(pod top.Item) bool { return pod.Workload == w }) {
		return nil
	}
	for _, pod := range resp.Items {
		if owner := pod.Workload; strings.HasPrefix(w.Name, owner.Name+"-") {
			return fmt.Errorf("%s belongs to %s; see kubectl rollcall workload %[2]s -n %s", reference(w.Kind, w.Name), reference(owner.Kind, owner.Name), namespace)
		}
	}
	return nil
}

// isWithoutHistory reports whether the workload exists, but none of its pods is known in the period.
func (r *revisions) isWithoutHistory() bool { return len(r.Items) == 0 && r.Health != nil }

func (r *revisions) tables() []table {
	if r.isWithoutHistory() {
		return workloadState(&client.Workload{Kind: string(r.Health.Kind), Name: r.Health.Name, Readiness: r.Health.Readiness}, r.Health, r.now)
	}
	if len(r.Items) == 0 {
		return nil
	}
	w := r.Items[0]
	several := slices.ContainsFunc(w.Revisions, func(v client.Revision) bool { return len(v.Containers) > 1 })
	past := table{title: fmt.Sprintf("The revisions of %s %s. * is current.", reference(state.Kind(w.Kind), w.Name), r.period.text(r.now)), columns: []column{
		{title: "REVISION"}, {title: "CONTAINER", rank: when(several, 0)}, {title: "TAG", rank: 2}, {title: "FROM", rank: 1}, {title: "PODS", rank: 6},
		{title: "CPU MEAN"}, {title: "CPU P95", rank: 4}, {title: "CPU MAX", rank: 7}, {title: "MEM MEAN"}, {title: "MEM MAX", rank: 5},
		{title: "RESTARTS", rank: 3}, {title: "OOM KILLS", rank: 8}, {title: "IMAGE", rank: onlyWide},
	}}
	for _, v := range w.Revisions {
		for _, c := range v.Containers {
			past.rows = append(past.rows, []string{
				revisionName(v), c.Name, tag(c.Image), clock(v.First, r.now), strconv.Itoa(v.Pods),
				millicores(c.Mean.CPU), millicores(c.P95.CPU), millicores(c.Max.CPU), mebibytes(c.Mean.Memory), mebibytes(c.Max.Memory),
				strconv.Itoa(c.Restarts), strconv.Itoa(c.OOMKills), c.Image,
			})
		}
	}
	advice := table{columns: []column{
		{title: "CONTAINER"}, {title: "RESOURCE"}, {title: "REQUEST"}, {title: "NEW REQUEST"}, {title: "LIMIT"}, {title: "NEW LIMIT"}, {title: "OOM KILLS", rank: 1},
	}}
	for _, c := range w.Containers {
		to := c.Recommended
		advice.rows = append(advice.rows,
			[]string{c.Name, "cpu", millicores(c.Requests.CPU), millicores(to.Requests.CPU), millicores(c.Limits.CPU), millicores(to.Limits.CPU), "-"},
			[]string{c.Name, "memory", mebibytes(c.Requests.Memory), mebibytes(to.Requests.Memory), mebibytes(c.Limits.Memory), mebibytes(to.Limits.Memory), strconv.Itoa(c.OOMKills)})
	}
	return append(workloadState(&w, r.Health, r.now), past, revisionTraffic(w), table{title: strings.Join(w.TrafficNotes, " ")}, table{title: unlistedVerdict(w.Verdict, r.Health)}, advice)
}

func revisionName(v client.Revision) string {
	name := cmp.Or(v.Name, "unknown")
	if v.Current {
		return name + "*"
	}
	return name
}

func (r *revisions) records() [][]string {
	if !r.byRevision {
		return r.workloads.records()
	}
	rows := [][]string{{
		"revision", "current", "first", "last", "pods", "container", "image", "restarts", "oomKills",
		"cpuMean", "cpuP95", "cpuHighest", "memoryMean", "memoryP95", "memoryHighest",
		"requestsPerSecond", "errorRatio", "latencyMean", "latencyP95", "latencyP95Bound", "cpuPerRequest",
	}}
	for _, w := range r.Items {
		for _, v := range w.Revisions {
			served := make([]string, 6)
			if t := v.Traffic; t != nil {
				served = []string{decimal(&t.PerSecond), decimal(t.ErrorRatio), decimal(t.Mean), decimal(t.P95), t.P95Bound, decimal(t.CPUPerRequest)}
			}
			for _, c := range v.Containers {
				rows = append(rows, append([]string{
					v.Name, strconv.FormatBool(v.Current), plain(&v.First), plain(&v.Last), strconv.Itoa(v.Pods),
					c.Name, c.Image, strconv.Itoa(c.Restarts), strconv.Itoa(c.OOMKills),
					plain(c.Mean.CPU), plain(c.P95.CPU), plain(c.Max.CPU), plain(c.Mean.Memory), plain(c.P95.Memory), plain(c.Max.Memory),
				}, served...))
			}
		}
	}
	return rows
}

// tag returns the tag of an image, or else the start of its digest.
func tag(image string) string {
	name, digest, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], "@")
	_, tag, _ := strings.Cut(name, ":")
	return cmp.Or(tag, digest[:min(len(digest), len("sha256:")+7)], "-")
}

func (r *revisions) remarks() (lines []string) {
	if r.isWithoutHistory() {
		text := fmt.Sprintf("No pod of %s is known on any node %s.", reference(r.Health.Kind, r.Health.Name), r.period.text(r.now))
		return append([]string{text}, r.coverage.remarks(r.now.Location())...)
	}
	for _, w := range r.Items {
		if w.RevisionsNotListed > 0 {
			lines = append(lines, fmt.Sprintf("%d earlier revisions are not listed.", w.RevisionsNotListed))
		}
		lines = append(lines, w.Notes...)
		for _, c := range w.Containers {
			if c.Recommended == (client.Recommendation{}) {
				lines = append(lines, fmt.Sprintf("There is too little data for a recommendation for %s.", c.Name))
			}
		}
	}
	return append(lines, r.caveats()...)
}

// patch returns the recommendation as YAML for kubectl patch.
func (r *revisions) patch() ([]byte, error) {
	for _, w := range r.Items {
		switch {
		case w.Patch != "":
			return []byte(w.Patch), nil
		case w.PodSpec != "":
			return nil, fmt.Errorf("a %s has no pod template that kubectl patch can merge; omit -o patch to see the recommendation", w.Kind)
		}
	}
	if r.Sum == nil {
		return nil, errOutdated
	}
	return nil, fmt.Errorf("there is no recommendation for a patch; it needs an hour of usage with the current image within the period of %s", r.Since)
}
