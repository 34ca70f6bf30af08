package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// aftermath is how long after --at events are listed. Kubernetes takes minutes to declare a node
	// lost and to evict its pods.
	aftermath = 15 * time.Minute
	// maxEvents is the most that the API returns. fewEvents fit below the tables of a node or a pod.
	maxEvents, fewEvents = 1000, 20
)

// newEvents returns the command that lists what happened.
func newEvents(o *options) *cobra.Command {
	var p period
	var object string
	var types []string
	var all bool
	c := &cobra.Command{Use: "events", Aliases: []string{"event", "ev"}, Short: "List rollouts, restarts, OOM kills, lost nodes and warnings", Args: cobra.NoArgs,
		Long:    "List rollouts, restarts, OOM kills, evictions, lost nodes and warnings, oldest\nfirst. Without -n, the list covers the cluster. With --at, it goes on for 15\nminutes after that time.",
		Example: "  kubectl rollcall events --at 03:12\n  kubectl rollcall events -n shop --for deployment/cart --types oom_kill",
		RunE: func(c *cobra.Command, _ []string) error {
			if err := p.parse(o.now()); err != nil {
				return err
			}
			namespace, filter, err := o.eventFilter(object, all)
			if err != nil {
				return err
			}
			filter = append(filter, "type", strings.ToLower(strings.Join(types, ",")), "limit", strconv.Itoa(maxEvents))
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				r := &eventReport{now: o.now(), namespaces: namespace == ""}
				r.period = p.extended(aftermath, r.now)
				resp, err := c.Get(ctx, below("event", namespace), r.period.query(filter...))
				if err != nil {
					return nil, err
				}
				r.set(resp)
				r.coverage = coverage{history: resp.Coverage}
				r.verdict = r.coverage.verdict()
				return r, nil
			})
		}}
	p.addFlags(c, time.Hour)
	var names []string
	for _, t := range events.Types {
		names = append(names, string(t))
	}
	fs := c.Flags()
	fs.StringVar(&object, "for", "", "list only the events of one pod, node or workload, such as pod/cart-0 or deployment/cart")
	fs.StringSliceVar(&types, "types", nil, "list only these types: "+strings.Join(names, ", "))
	complete(c, "types", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
	fs.BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster, as without -n")
	return c
}

// below returns the path of a route for a namespace, which is empty for all.
func below(route, namespace string) string {
	return strings.TrimSuffix(route+"/"+url.PathEscape(namespace), "/")
}

// eventFilter returns the namespace and the parameters for the value of --for.
func (o *options) eventFilter(object string, all bool) (namespace string, pairs []string, err error) {
	if !all {
		namespace = o.connection.overrides.Context.Namespace
	}
	if object == "" {
		return namespace, nil, nil
	}
	owner, err := parseObject(object)
	switch {
	case err != nil:
		return "", nil, err
	case owner.Kind == state.KindNode:
		return namespace, []string{"node", owner.Name}, nil
	case all:
		return "", nil, fmt.Errorf("--for %s needs its namespace: use -n instead of -A", object)
	case owner.Kind == state.KindPod:
		pairs = []string{"pod", owner.Name}
	default:
		pairs = []string{"workload", string(owner.Kind) + "/" + owner.Name}
	}
	namespace, err = o.connection.namespace()
	return namespace, pairs, err
}

// happened holds the events of a report.
type happened struct {
	// Events has the newest events, oldest first. EventsNotListed counts the others.
	Events          []events.Event `json:"events"`
	EventsNotListed int            `json:"eventsNotListed,omitempty"`
	// EventsError explains why a report about a node or a pod has no events.
	EventsError string `json:"eventsError,omitempty"`
}

func (h *happened) set(resp *client.Response) {
	h.Events, h.EventsNotListed = append([]events.Event{}, resp.Events...), resp.Total-len(resp.Events)
	slices.Reverse(h.Events)
}

// readEvents reads the newest events of one object into h, and returns their coverage. A failure only
// adds a remark, because usage is also served without states.
func (o *options) readEvents(ctx context.Context, c *client.Client, h *happened, path string, p period, kind, name string) coverage {
	resp, err := c.Get(ctx, path, p.extended(aftermath, o.now()).query(kind, name, "limit", strconv.Itoa(fewEvents)))
	if err != nil {
		h.EventsError = err.Error()
		return coverage{}
	}
	h.set(resp)
	return coverage{history: resp.Coverage}
}

// notes returns the remarks about the events below a node or a pod.
func (h *happened) notes() []string {
	switch {
	case h.EventsError != "":
		return []string{"The events are unknown: " + h.EventsError}
	case h.EventsNotListed > 0:
		return []string{fmt.Sprintf("Only the newest %d of %d events are listed. See: kubectl rollcall events --for KIND/NAME", len(h.Events), len(h.Events)+h.EventsNotListed)}
	}
	return nil
}

// An eventReport lists the events of a period.
type eventReport struct {
	happened
	verdict

	period     period
	now        time.Time
	coverage   coverage
	namespaces bool
}

func (r *eventReport) tables() []table {
	return []table{eventTable(r.Events, r.now, r.namespaces, true)}
}

func eventTable(list []events.Event, now time.Time, namespaces, objects bool) table {
	t := table{columns: []column{
		{title: "TIME"}, {title: "TYPE"}, {title: "NAMESPACE", rank: when(namespaces, 0), name: true},
		{title: "OBJECT", rank: when(objects, 0), name: true}, {title: "NODE", rank: onlyWide}, {title: "DETAIL", text: true},
	}}
	for _, e := range list {
		t.rows = append(t.rows, []string{clock(e.Time, now), string(e.Type), cmp.Or(e.Namespace, "-"), reference(e.Kind, e.Name), cmp.Or(e.Node, "-"), detail(e)})
	}
	return t
}

// detail returns what is known about an event, apart from its time, type and object.
func detail(e events.Event) string {
	text := strings.Join(slices.DeleteFunc([]string{e.Container, e.Reason, e.Detail, e.Message}, func(s string) bool { return s == "" }), ": ")
	if e.Count > 1 {
		text += fmt.Sprintf(" (%d times)", e.Count)
	}
	if e.Omitted > 0 {
		text += fmt.Sprintf(" (%d more events were omitted)", e.Omitted)
	}
	return text
}

func (r *eventReport) remarks() (lines []string) {
	switch {
	case r.EventsNotListed > 0:
		lines = append(lines, fmt.Sprintf("Only the newest %d of %d events are listed. Narrow the list with -n, --for, --types or --at.", len(r.Events), len(r.Events)+r.EventsNotListed))
	case len(r.Events) == 0 && r.coverage.mayHide():
		lines = append(lines, "No events are known "+r.period.text(r.now)+".")
	case len(r.Events) == 0:
		lines = append(lines, "No events were recorded "+r.period.text(r.now)+".")
	}
	return append(lines, r.coverage.remarks(r.now.Location())...)
}

func (r *eventReport) records() [][]string {
	rows := [][]string{{"time", "type", "namespace", "kind", "name", "container", "node", "reason", "detail", "message", "count", "omitted"}}
	for _, e := range r.Events {
		rows = append(rows, []string{
			unix(e.Time), string(e.Type), e.Namespace, string(e.Kind), e.Name, e.Container, e.Node, e.Reason, e.Detail, e.Message,
			strconv.Itoa(int(max(1, e.Count))), strconv.Itoa(int(e.Omitted)),
		})
	}
	return rows
}
