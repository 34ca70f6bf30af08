package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// newPod returns the command that shows the containers, the state and the events of a pod.
func newPod(o *options) *cobra.Command {
	var p period
	c := &cobra.Command{Use: "pod NAME", Short: "Show a pod's containers, restarts and events", Args: one("pod"), ValidArgsFunction: o.completePods,
		Long:    "Show a pod's containers, restarts and events. For a pod that has ended or was\ndeleted, the period ends with it, unless you set --at.",
		Example: "  kubectl rollcall pod cart-7d9f -n shop --since 4h",
		RunE: func(c *cobra.Command, args []string) error {
			if err := p.parse(o.now()); err != nil {
				return err
			}
			namespace, name, err := parsePod(args[0])
			if err == nil && namespace == "" {
				namespace, err = o.connection.namespace()
			}
			if err != nil {
				return err
			}
			return o.showPeriod(c.Context(), &p, func(ctx context.Context, c *client.Client) (report, error) {
				return o.describePod(ctx, c, namespace, name, p)
			})
		}}
	p.addFlags(c, time.Hour)
	return c
}

// A podReport describes a pod. Its items are its containers.
type podReport struct {
	*usages
	// State is nil if none is recorded.
	State *podState `json:"state,omitempty"`
	happened
	collected
	growing

	name string
	// moved is set if the period ends with the pod.
	moved bool
}

// A podState is the state of a pod at the end of the period, or its last one.
type podState struct {
	apiv1.PodState
	Node       string            `json:"node,omitempty"`
	Containers []apiv1.Container `json:"containers"`
}

// onlyNodeSince returns the pod's node, or "" if another pod of its name may have run elsewhere since a time. s may be nil.
func (s *podState) onlyNodeSince(start time.Time) string {
	if s == nil {
		return ""
	}
	withRandomNames := []state.Kind{state.KindDeployment, state.KindReplicaSet, state.KindDaemonSet, state.KindJob, state.KindCronJob}
	existedThroughout := s.Created != 0 && s.Created <= start.Unix() && s.Ended == 0
	if existedThroughout || slices.Contains(withRandomNames, s.Workload.Kind) {
		return s.Node
	}
	return ""
}

// mayBeThrottled reports whether the pod or one of its containers may have a CPU limit. s may be nil.
func (s *podState) mayBeThrottled() bool {
	if s == nil || s.Limits.CPU > 0 {
		return true
	}
	return slices.ContainsFunc(s.Containers, func(c apiv1.Container) bool { return c.Limits.CPU > 0 })
}

// findPod returns a response with the state of a pod, and the period to show.
func findPod(ctx context.Context, c *client.Client, path string, p period) (*client.Response, period, error) {
	get := func(p period) (*client.Response, error) {
		return c.Get(ctx, path, p.query("unsampled", "true", "step", seconds(max(coarse, p.since/1000/coarse*coarse)), "exact", "true"))
	}
	resp, err := get(p)
	if !p.end.IsZero() || err != nil && !notFound(err) {
		return resp, p, err
	}
	if err != nil || len(resp.Pods) == 0 {
		if resp, err = get(period{since: lookBack}); err != nil || len(resp.Pods) == 0 {
			return resp, p, err
		}
	}
	pod := resp.Pods[0]
	end := pod.Ended
	if pod.Phase == "" { // without a state, only the samples show when it ended
		resp, err := c.Get(ctx, "top/pods", period{since: lookBack}.query("namespace", pod.Namespace, "q", pod.Namespace+"/"+pod.Name, "sort", "name", "limit", "1"))
		if err != nil {
			return nil, p, err
		}
		if len(resp.Items) > 0 && resp.Items[0].Name == pod.Name && resp.Items[0].Gone {
			end = resp.Items[0].Last
		}
	}
	if end != 0 {
		p.end = time.Unix(end, 0)
	}
	return resp, p, nil
}

func (o *options) describePod(ctx context.Context, c *client.Client, namespace, name string, asked period) (report, error) {
	found, p, err := findPod(ctx, c, "pod/"+url.PathEscape(namespace)+"/"+url.PathEscape(name), asked)
	if err != nil {
		return nil, err
	}
	list, err := o.rank(ctx, c, top.Containers, p, order{top.Name, top.Last}, p.query("namespace", namespace, "q", namespace+"/"+name))
	if err != nil {
		return nil, err
	}
	list.Items = slices.DeleteFunc(list.Items, func(e entity) bool { return e.Pod != name })
	for i := range list.Items {
		e := &list.Items[i]
		e.Namespace, e.Pod, e.Node = "", "", ""
	}
	list.where, list.StatesError = "the pod "+namespace+"/"+name, cmp.Or(found.StateError, list.StatesError)
	r := &podReport{usages: list, name: namespace + "/" + name, moved: p.end != asked.end}
	if len(found.Pods) > 0 && found.Pods[0].Phase != "" {
		pod := found.Pods[0]
		r.State = &podState{PodState: pod.PodState, Node: pod.Node}
		for _, container := range pod.Containers {
			r.State.Containers = append(r.State.Containers, container.Container)
		}
	}
	node := r.State.onlyNodeSince(p.until(o.now()).Add(-p.since))
	r.readContainers(ctx, c, namespace, name, node, p)
	if r.State.mayBeThrottled() {
		r.noteIfEmpty("No data on CPU throttling or disk I/O in this period from the source cadvisor (Helm value sources.kubeletMetrics).")
	}
	growth := r.readGrowth(ctx, c, r.name, p)
	events := o.readEvents(ctx, c, &r.happened, "event/"+url.PathEscape(namespace), p, "pod", name)
	covered := list.coverage.merge(coverage{history: found.Coverage}).merge(events).merge(growth)
	if node != "" {
		covered = covered.ofNodes([]string{node})
	}
	list.cover(covered)
	return r, nil
}

// title describes the state of the pod.
func (r *podReport) title() (text string) {
	if s := r.State; s != nil {
		text = "The pod " + r.name
		if s.Workload.Name != "" && s.Workload.Kind != "Pod" {
			text += " of " + reference(s.Workload.Kind, s.Workload.Name)
		}
		if s.Node != "" {
			text += " on " + s.Node
		}
		switch {
		case s.Ended != 0:
			text += fmt.Sprintf(" ended at %s: %s.", moment(s.Ended, r.now.Location()), s.EndReason)
		case r.period.end.IsZero():
			text += " is " + s.Phase + podReadiness(s.Ready) + "."
		default:
			text += " was " + s.Phase + podReadiness(s.Ready) + "."
		}
	} else if r.moved {
		text = fmt.Sprintf("The last known sample of %s is from %s.", r.name, moment(r.period.end.Unix(), r.now.Location()))
	}
	if r.moved {
		text += " The period ends then."
	}
	return text
}

func (r *podReport) tables() []table {
	usage := r.table()
	states := table{columns: []column{
		{title: "NAME"}, {title: "STATE"}, {title: "RESTARTS"}, {title: "OOM KILLS, " + r.Since},
		{title: "MEMORY LIMIT", rank: 2}, {title: "LAST TERMINATION", rank: 1}, {title: "IMAGE", rank: 3},
	}}
	if r.State != nil {
		if !slices.ContainsFunc(r.Items, func(e entity) bool { return e.CPU.Mean != nil || e.Memory.Mean != nil }) {
			usage.rows = nil
		}
		for i, c := range usage.columns {
			if c.rank == rankKills {
				usage.columns[i].rank = never // the states have them
			}
		}
		for _, c := range r.State.Containers {
			kills, limit, last, status := 0, "-", "-", cmp.Or(c.Reason, c.State, "-")
			if i := slices.IndexFunc(r.Items, func(e entity) bool { return e.Name == c.Name }); i >= 0 {
				kills = r.Items[i].OOMKills
			}
			if c.Limits.Memory > 0 {
				limit = mebibytes(new(int64(c.Limits.Memory)))
			}
			if c.LastTermination != "" {
				last = c.LastTermination + " " + clock(c.LastTerminationTime, r.now)
			}
			if r.State.isUnreadyIn(&c) {
				status += ", not ready"
			}
			if r.State.Ended != 0 && c.State != "terminated" {
				status = "was " + status
			}
			states.rows = append(states.rows, []string{c.Name, status, strconv.Itoa(c.Restarts), strconv.Itoa(kills), limit, last, c.Image})
		}
	}
	return []table{{title: r.title()}, usage, r.collectedTable("NAME", r.Since), states, {title: r.growthText(r.period, r.now)}, eventTable(r.Events, r.now, false, false)}
}

func (r *podReport) remarks() []string {
	return slices.Concat(r.collectedNotes(), r.growthNotes(), r.notes(), r.usages.remarks())
}
