package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// sorts are the values of --sort. Without a metric, max, mean and change are those of CPU.
var sorts = []string{"cpu", "memory", "max", "max-memory", "mean", "mean-memory", "change", "change-memory", "name"}

const sortUsage = "sort by cpu or memory (current usage), max, mean or change (of CPU), max-memory, mean-memory, change-memory or name"

// An order is a parsed value of --sort.
type order struct {
	metric top.Sort
	by     top.Statistic
}

func parseOrder(sort string) order {
	statistic, metric, _ := strings.Cut(sort, "-")
	by, ok := map[string]top.Statistic{"max": top.Peak, "mean": top.Mean, "change": top.Change}[statistic]
	if !ok {
		return order{top.Sort(sort), top.Last}
	}
	return order{cmp.Or(top.Sort(metric), top.CPU), by}
}

// ranking holds the flags of the top commands.
type ranking struct {
	*options
	period
	sort                      string
	selector, search          string
	node, workload            string
	limit                     uint
	allNamespaces, containers bool
	// kind, if not empty, restricts a list of workloads.
	kind state.Kind
	// hasLimit is set if the user has given --limit, even as 0.
	hasLimit bool
	// clusterNodes is the number of nodes, or 0 until it is needed.
	clusterNodes int
}

func newTop(o *options) *cobra.Command {
	c := &cobra.Command{Use: "top", Short: "List nodes, namespaces, workloads or pods by resource usage",
		Long: "List nodes, namespaces, workloads or pods by resource usage, with the history\nthat kubectl top lacks.",
		Args: cobra.NoArgs, RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
	c.AddCommand(newTopOf(o, top.Nodes, "no"), newTopOf(o, top.Namespaces, "ns"), newTopOf(o, top.Workloads, workloadKindNames()...), newTopOf(o, top.Pods, "po"))
	return c
}

// workloadKindNames returns the names that kubectl accepts for the built-in kinds of workloads.
func workloadKindNames() (names []string) {
	for _, short := range []string{"deploy", "sts", "ds", "cj", "job"} {
		long := strings.ToLower(string(shortKinds[short]))
		names = append(names, short, long, long+"s")
	}
	return slices.Compact(names)
}

func singular(of top.Level) string { return strings.TrimSuffix(string(of), "s") }

func newTopOf(o *options, of top.Level, aliases ...string) *cobra.Command {
	r := &ranking{options: o}
	c := &cobra.Command{Use: string(of) + " [NAME…]", Aliases: append([]string{singular(of)}, aliases...), Short: "List " + string(of) + " by resource usage",
		Example: fmt.Sprintf("  kubectl rollcall top %[1]s --since 4h --sort max\n  kubectl rollcall top %[1]s --at 03:12 -o csv", of),
		RunE: func(c *cobra.Command, names []string) error {
			if err := cmp.Or(oneOf("sort", r.sort, sorts), r.parse(o.now())); err != nil {
				return err
			}
			if r.limit > 0 && (len(names) > 0 || of == top.Nodes && r.selector != "") {
				return errors.New("--limit cannot be combined with names, or with a selector of nodes")
			}
			r.hasLimit = c.Flags().Changed("limit")
			r.search = strings.ToLower(r.search)
			if slices.Contains(workloadKindNames(), c.CalledAs()) {
				r.kind = parseKind(c.CalledAs())
			}
			if err := r.parseNames(of, names); err != nil {
				return err
			}
			return o.showPeriod(c.Context(), &r.period, func(ctx context.Context, c *client.Client) (report, error) { return r.run(ctx, c, of, names) })
		}}
	r.addFlags(c, time.Hour)
	addSort(c, &r.sort, sorts, sortUsage)
	fs := c.Flags()
	fs.StringVarP(&r.selector, "selector", "l", "", "count only the pods with these labels, such as app=cart")
	fs.StringVar(&r.search, "search", "", "list only the names that contain this text")
	fs.UintVar(&r.limit, "limit", 0, "list only this many; 0 means all")
	fs.Lookup("limit").Usage += fmt.Sprintf("; above %d nodes, a table of the whole cluster has %d by default", manyNodes, largeClusterRows)
	if of != top.Nodes {
		fs.StringVar(&r.node, "node", "", "count only the pods on this node")
		complete(c, "node", o.completeNodes)
	}
	if of == top.Pods || of == top.Workloads {
		fs.BoolVarP(&r.allNamespaces, "all-namespaces", "A", false, "list the "+string(of)+" of all namespaces")
	}
	switch of {
	case top.Nodes:
		fs.Lookup("selector").Usage = "list only the current nodes with these labels; needs the right to list nodes"
		c.ValidArgsFunction = o.completeNodes
	case top.Namespaces:
		c.ValidArgsFunction = o.completeNamespaces
	case top.Pods:
		fs.StringVar(&r.workload, "workload", "", "list only the pods of this workload, such as deployment/cart")
		fs.BoolVar(&r.containers, "containers", false, "list each container")
		complete(c, "workload", o.completeWorkloads)
		c.ValidArgsFunction = o.completePods
	case top.Workloads:
		c.ValidArgsFunction = o.completeWorkloads
	}
	return c
}

// parseNames removes the kinds from the names of nodes, namespaces and pods. A pod's namespace selects that one, or all if there are several.
func (r *ranking) parseNames(of top.Level, names []string) error {
	r.node = withoutKind(state.KindNode, r.node)
	for i, text := range names {
		switch of {
		case top.Nodes:
			names[i] = withoutKind(state.KindNode, text)
		case top.Namespaces:
			names[i] = withoutKind(state.KindNamespace, text)
		case top.Pods:
			namespace, _, err := parsePod(text)
			if err != nil {
				return err
			}
			names[i] = withoutKind(state.KindPod, text)
			if selected := &r.connection.overrides.Context.Namespace; *selected == "" {
				*selected = namespace
			} else if namespace != "" && namespace != *selected {
				r.allNamespaces = true
			}
		}
	}
	return nil
}

// filter returns the parameters that select the items, and a description of them.
func (r *ranking) filter(of top.Level, names []string) (q url.Values, where string, err error) {
	var namespace, selector, workload string
	switch {
	case of == top.Nodes:
		where = "all nodes"
	case of == top.Namespaces:
		namespace = r.connection.overrides.Context.Namespace
	case !r.allNamespaces:
		namespace, err = r.connection.namespace()
	}
	if of != top.Nodes {
		where, selector = scope(namespace), r.selector
	}
	if r.workload != "" && err == nil {
		workload, err = workloadParameter(r.workload)
	}
	if r.selector+r.search+r.node+r.workload != "" {
		where = "the selected part of " + where
	}
	search := r.search
	if len(names) == 1 && search == "" {
		search = names[0][strings.LastIndex(names[0], "/")+1:]
	}
	return r.query("namespace", namespace, "labelSelector", selector, "q", search, "node", r.node, "workload", workload,
		"limit", strconv.FormatUint(uint64(r.limit), 10)), where, err
}

// scope describes a namespace, which is empty for all.
func scope(namespace string) string {
	if namespace == "" {
		return "all namespaces"
	}
	return "the namespace " + namespace
}

func (r *ranking) run(ctx context.Context, c *client.Client, of top.Level, names []string) (report, error) {
	q, where, err := r.filter(of, names)
	if err != nil {
		return nil, err
	}
	level := of
	if r.containers {
		level = top.Containers
	}
	if r.kind != "" { // The best items may be of other kinds.
		q.Set("limit", "0")
		where = "the kind " + string(r.kind) + " in " + where
	}
	searchesHere := of == top.Workloads && r.search != ""
	if searchesHere { // The aggregator compares the case, and an owner's name can have capitals.
		q.Del("q")
		q.Set("limit", "0")
	}
	hasDefaultLimit := r.mayLimit(q, names) && r.isLargeCluster(ctx, c)
	if hasDefaultLimit {
		q.Set("limit", strconv.Itoa(largeClusterRows))
	}
	list, err := r.rank(ctx, c, level, r.period, parseOrder(r.sort), q)
	if err != nil {
		return nil, err
	}
	list.where, list.namespaces, list.searched = where, r.allNamespaces, r.search != ""
	if of == top.Nodes {
		if err := list.markGone(ctx, c, "node"); err != nil {
			return nil, err
		}
		list.Items = slices.DeleteFunc(list.Items, func(e entity) bool { return !strings.Contains(e.Name, r.search) })
	}
	if searchesHere {
		list.Items = slices.DeleteFunc(list.Items, func(e entity) bool { return !strings.Contains(strings.ToLower(e.Namespace+"/"+e.Name), r.search) })
	}
	if r.kind != "" {
		if err := checkKind(list.Items, r.kind, names); err != nil {
			return nil, err
		}
		list.Items = slices.DeleteFunc(list.Items, func(e entity) bool { return e.Kind != r.kind })
	}
	if hasDefaultLimit {
		list.Items = list.Items[:min(len(list.Items), largeClusterRows)]
		return remarkLimit(list), nil
	}
	if r.limit > 0 { // It may also omit a node that was added as lost.
		list.Items = list.Items[:min(len(list.Items), int(r.limit))]
	}
	if err := list.keep(singular(of), names); err != nil {
		return nil, err
	}
	if of == top.Nodes && r.selector != "" {
		selected, err := r.connection.nodes(ctx, r.selector)
		if err != nil {
			return nil, err
		}
		list.Items = slices.DeleteFunc(list.Items, func(e entity) bool { return !slices.Contains(selected, e.Name) })
		list.cover(list.coverage.ofNodes(selected))
	}
	return list, nil
}

// checkKind returns an error if only a workload of another kind has one of the names.
func checkKind(items []entity, kind state.Kind, names []string) error {
	for _, name := range names {
		namesake := slices.IndexFunc(items, func(e entity) bool { return e.named(name) })
		hasKind := slices.ContainsFunc(items, func(e entity) bool { return e.named(name) && e.Kind == kind })
		if namesake >= 0 && !hasKind {
			other := items[namesake]
			return fmt.Errorf("%s is a %s, not a %s; see kubectl rollcall top workloads %s -n %s",
				other.Name, other.Kind, kind, reference(other.Kind, other.Name), other.Namespace)
		}
	}
	return nil
}

// rank queries the usage of the items that q selects in the period p. It lists all unless q has a limit.
func (o *options) rank(ctx context.Context, c *client.Client, of top.Level, p period, by order, q url.Values) (*usages, error) {
	q.Set("sort", string(by.metric))
	q.Set("by", string(by.by))
	q.Set("limit", cmp.Or(q.Get("limit"), "0"))
	if o.output == "wide" || o.tabular() && !o.noHeaders {
		q.Set("step", seconds(p.step(watchEvery)))
		q.Set("agg", "max")
		q.Set("exact", "true")
	}
	resp, err := c.Get(ctx, "top/"+string(of), q)
	for _, unit := range []time.Duration{time.Minute, coarse} {
		if client.IsInvalid(err, "step") {
			q.Set("step", seconds(p.step(unit))) // the step was not a multiple of the sampling interval
			resp, err = c.Get(ctx, "top/"+string(of), q)
		}
	}
	if err != nil {
		return nil, err
	}
	now := o.now()
	list := &usages{
		At: p.until(now).UTC().Format(time.RFC3339), Since: obs.Duration(p.since), Items: make([]entity, len(resp.Items)),
		PeakStep: resp.PeakStep, P95Step: resp.P95Step, StatesError: resp.StatesError, of: of, total: resp.Total, period: p, order: by, now: now,
	}
	for i, item := range resp.Items {
		list.Items[i] = newEntity(item)
	}
	list.orderEnded()
	list.cover(coverage{history: resp.Coverage})
	return list, nil
}
