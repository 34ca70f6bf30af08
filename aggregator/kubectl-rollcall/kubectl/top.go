package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// graphCells is the width of a graph.
const graphCells = 12

// sorts are the values of --sort.
var sorts = []string{"cpu", "memory", "max", "name"}

// top holds the flags of the top and node commands.
type top struct {
	*options
	period
	sort          string
	allNamespaces bool
}

func newTop(o *options) *cobra.Command {
	c := &cobra.Command{Use: "top", Short: "List nodes or pods by resource usage",
		Long: "List nodes or pods by resource usage, with the history that kubectl top lacks.",
		Args: cobra.NoArgs, RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
	c.AddCommand(newTopOf(o, "nodes"), newTopOf(o, "pods"))
	return c
}

func newTopOf(o *options, kind string) *cobra.Command {
	t := &top{options: o}
	c := &cobra.Command{Use: kind + " [NAME…]", Aliases: []string{strings.TrimSuffix(kind, "s"), kind[:2]}, Short: "List " + kind + " by resource usage",
		Example: fmt.Sprintf("  kubectl rollcall top %[1]s --since 4h --sort max\n  kubectl rollcall top %[1]s --at 03:12 -o csv", kind),
		RunE: func(c *cobra.Command, names []string) error {
			if err := t.parse(); err != nil {
				return err
			}
			return o.show(c.Context(), func(ctx context.Context, client *client.Client) (report, error) {
				return t.run(ctx, client, kind, names)
			})
		}}
	t.addFlags(c)
	addSort(c, &t.sort, sorts, "sort by cpu or memory (current usage), max (highest CPU) or name")
	if kind == "pods" {
		c.Flags().BoolVarP(&t.allNamespaces, "all-namespaces", "A", false, "list the pods of all namespaces")
		c.ValidArgsFunction = o.completePods
	} else {
		c.ValidArgsFunction = o.completeNodes
	}
	return c
}

func (t *top) parse() error {
	return cmp.Or(oneOf("sort", t.sort, sorts), t.period.parse(t.now()))
}

func (t *top) run(ctx context.Context, c *client.Client, kind string, names []string) (report, error) {
	path, where := "node", "all nodes"
	filter := url.Values{}
	if kind == "pods" {
		filter.Set("sum", "true")
		path, where = "pod", "all namespaces"
		if !t.allNamespaces {
			namespace, err := t.connection.namespace()
			if err != nil {
				return nil, err
			}
			path += "/" + url.PathEscape(namespace)
			where = "the namespace " + namespace
		}
	}
	list, err := t.list(ctx, c, path, filter, t.now(), collect)
	if err != nil {
		return nil, err
	}
	if kind == "nodes" {
		if err := list.markGone(ctx, c, path); err != nil {
			return nil, err
		}
	}
	if err := list.keep(strings.TrimSuffix(kind, "s"), names); err != nil {
		return nil, err
	}
	list.namespaces, list.where = t.allNamespaces, where
	list.order(t.sort)
	return list, nil
}

// list queries the usage of the entities at path. split extracts them from a response.
func (p *period) list(ctx context.Context, c *client.Client, path string, filter url.Values, now time.Time, split func(*client.Response) map[key]pair) (*usages, error) {
	q := p.newest()
	maps.Copy(q, filter)
	newest, _, err := get(ctx, c, path, q)
	if e, ok := errors.AsType[*client.Error](err); ok && e.Code == "not_found" {
		newest = &client.Response{} // only the history can tell that it did not exist
	} else if err != nil {
		return nil, err
	}
	past, err := p.history(ctx, c, path, filter)
	if err != nil {
		return nil, err
	}
	covered := coverage{current: newest.Coverage, history: past.coverage()}
	end := now
	if !p.end.IsZero() {
		end, covered = p.end, coverage{history: covered.all()}
	}
	list := &usages{begin: end.Add(-p.since), end: end, Since: obs.Duration(p.since), At: end.UTC().Format(time.RFC3339)}
	list.Items = entities(newest, past, list.begin, list.end, graphCells, split)
	list.approximate = past.approximate
	list.cover(covered)
	return list, nil
}

// usages is a report of the usage of entities.
type usages struct {
	// At is the end of the period and the time of the Now values. Since is its length.
	At    string `json:"at"`
	Since string `json:"since"`
	// Items have CPU in millicores and memory in bytes.
	Items []entity `json:"items"`
	verdict

	begin, end time.Time
	coverage   coverage
	// where describes the selection, for messages.
	where string
	// unknown holds the requested nodes or pods whose data is missing, for messages.
	unknown []string
	// approximate is that of the history.
	approximate bool
	// namespaces is true if the table has a namespace column.
	namespaces bool
}

// cover sets the report's coverage.
func (u *usages) cover(c coverage) { u.coverage, u.verdict = c, c.verdict() }

// keep removes the nodes or pods that are not named, unless names is empty. It fails if
// one of the names does not exist.
func (u *usages) keep(kind string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	for _, name := range names {
		if slices.ContainsFunc(u.Items, func(e entity) bool { return e.Name == name }) {
			continue
		}
		if err := u.coverage.checkAbsent(kind, name); err != nil {
			return err
		}
		u.unknown = append(u.unknown, "the "+kind+" "+name)
	}
	u.Items = slices.DeleteFunc(u.Items, func(e entity) bool { return !slices.Contains(names, e.Name) })
	if kind == "node" {
		u.cover(u.coverage.ofNodes(names))
	}
	return nil
}

// order sorts the items in descending order. Items without a value come last, sorted by their
// means, so that a node that is gone still lists its busiest pods.
func (u *usages) order(by string) {
	values := map[string]func(entity) (value, mean *int64){
		"cpu":    func(e entity) (_, _ *int64) { return e.CPU.Now, e.CPU.Mean },
		"memory": func(e entity) (_, _ *int64) { return e.Memory.Now, e.Memory.Mean },
		"max":    func(e entity) (_, _ *int64) { return e.CPU.Highest, nil },
		"name":   func(entity) (_, _ *int64) { return nil, nil },
	}[by]
	known := func(v *int64) int64 {
		if v == nil {
			return -1
		}
		return *v
	}
	slices.SortFunc(u.Items, func(a, b entity) int {
		x, meanX := values(a)
		y, meanY := values(b)
		if x == nil && y == nil {
			x, y = meanX, meanY
		}
		return cmp.Or(cmp.Compare(known(y), known(x)), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
}

func (u *usages) remarks() (lines []string) {
	empty := u.unknown
	if len(u.Items)+len(empty) == 0 {
		empty = []string{u.where}
	}
	for _, selection := range empty {
		lines = append(lines, u.coverage.empty(selection, "between "+u.begin.Format(time.DateTime)+" and "+u.end.Format(time.DateTime)))
	}
	if u.approximate {
		lines = append(lines, "MEAN, P95 and HIGHEST are approximate. Update the aggregators, or use --since 1h.")
	}
	return append(lines, u.coverage.remarks(u.end.Location())...)
}

func (u *usages) table(wide bool) [][]string {
	head := []string{"NAME", "CPU", "MEAN", "P95", "HIGHEST", "CPU, " + u.Since, "MEMORY", "MEAN", "P95", "HIGHEST"}
	if wide {
		head = append(head, "MEMORY, "+u.Since)
	}
	if len(u.Items) == 0 {
		return nil
	}
	rows := [][]string{head}
	for _, e := range u.Items {
		row := []string{e.Name, millicores(e.CPU.Now), millicores(e.CPU.Mean), millicores(e.CPU.P95), millicores(e.CPU.Highest), e.CPU.graph,
			mebibytes(e.Memory.Now), mebibytes(e.Memory.Mean), mebibytes(e.Memory.P95), mebibytes(e.Memory.Highest)}
		if e.Gone {
			row[0] += " (gone)"
		}
		if wide {
			row = append(row, e.Memory.graph)
		}
		rows = append(rows, row)
	}
	if u.namespaces {
		rows[0] = slices.Insert(rows[0], 0, "NAMESPACE")
		for i, e := range u.Items {
			rows[i+1] = slices.Insert(rows[i+1], 0, e.Namespace)
		}
	}
	return rows
}

func (u *usages) records() [][]string {
	rows := [][]string{{"namespace", "name", "cpu", "cpuMean", "cpuP95", "cpuHighest", "memory", "memoryMean", "memoryP95", "memoryHighest"}}
	for _, e := range u.Items {
		row := []string{e.Namespace, e.Name}
		for _, v := range []usage{e.CPU, e.Memory} {
			row = append(row, plain(v.Now), plain(v.Mean), plain(v.P95), plain(v.Highest))
		}
		rows = append(rows, row)
	}
	return rows
}
