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
			covered := func() *period { return new(p.extended(aftermath, o.now())) }
			return o.show(c.Context(), p.stated(o.now, covered, func(ctx context.Context, c *client.Client) (report, error) {
				return o.listEvents(ctx, c, *covered(), object, all, types)
			}))
		}}
	p.addFlags(c, time.Hour)
	var names []string
	for _, t := range events.Types {
		names = append(names, string(t))
	}
	fs := c.Flags()
	fs.StringVar(&object, "for", "", "list only the events of one object, such as pod/cart-0, pvc/data-0 or deployment/cart")
	complete(c, "for", o.completeObjects)
	fs.StringSliceVar(&types, "types", nil, "list only these types: "+strings.Join(names, ", "))
	complete(c, "types", cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp))
	fs.BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster, as without -n")
	return c
}

// below returns the path of a route for a namespace, which is empty for all.
func below(route, namespace string) string {
	return strings.TrimSuffix(route+"/"+url.PathEscape(namespace), "/")
}

func (o *options) listEvents(ctx context.Context, c *client.Client, p period, object string, all bool, types []string) (report, error) {
	f, err := o.parseEventFilter(ctx, c, p, object, all)
	if err != nil {
		return nil, err
	}
	resp, err := c.Get(ctx, below("event", f.namespace), p.query(f.parameter, f.value, "type", strings.ToLower(strings.Join(types, ",")), "limit", strconv.Itoa(maxEvents)))
	if err != nil {
		return nil, err
	}
	r := &eventReport{period: p, now: o.now(), namespaces: f.namespace == "", coverage: coverage{history: resp.Coverage}}
	r.verdict = r.coverage.verdict()
	r.set(resp)
	var namesake string
	if f.kind != "" {
		r.Events = slices.DeleteFunc(r.Events, func(e events.Event) bool {
			isOther := !strings.EqualFold(string(e.Kind), string(f.kind))
			if isOther {
				namesake = reference(e.Kind, e.Name)
			}
			return isOther
		})
	}
	var result report = r
	if f.kind != "" && f.kind != state.KindClaim && f.kind != state.KindAutoscaler {
		result = remarked{r, "If it has pods, their events are not listed. Name its top-level owner or a pod, and set the namespace with -n."}
	}
	if len(r.Events) > 0 {
		return result, nil
	}
	if remark := f.checkObject(ctx, c, p); remark != "" {
		result = remarked{result, remark}
	}
	switch {
	case namesake != "":
		return remarked{result, "An object of another kind has events. See --for " + namesake}, nil
	case f.parameter != "" && f.namespace != o.selectedNamespace(all):
		return remarked{result, "Only the namespace " + f.namespace + " was searched. Select another with -n."}, nil
	}
	return checkNamespace(ctx, c, f.namespace, result), nil
}

// An eventFilter selects the events of an object. The zero value selects all.
type eventFilter struct {
	namespace, parameter, value string
	// kind is set if the parameter also selects objects of other kinds.
	kind state.Kind
}

// checkObject returns a remark if the selected pod, workload or node is known not to have existed in a period.
func (f eventFilter) checkObject(ctx context.Context, c *client.Client, p period) string {
	var path, subject string
	q := p.query()
	switch f.parameter {
	case "pod":
		path = below("pod", f.namespace) + "/" + url.PathEscape(f.value)
		subject = "pod " + f.value + " in the namespace " + f.namespace
		q = p.query("unsampled", "true", "step", seconds(p.step(coarse)))
	case "workload":
		kind, name, _ := strings.Cut(f.value, "/")
		path = below("workload", f.namespace) + "/" + url.PathEscape(kind) + "/" + url.PathEscape(name)
		subject = "pod of " + reference(state.Kind(kind), name) + " in the namespace " + f.namespace
	case "node":
		path = below("node", f.value)
		subject = "node " + f.value
		q = p.query("step", seconds(p.step(coarse)))
	default:
		return ""
	}
	if _, err := c.Get(ctx, path, q); !notFound(err) {
		return ""
	}
	remark := "There was no " + subject + " in that period. Check its name."
	if f.parameter != "pod" {
		return remark
	}
	if kinds, err := workloadKinds(ctx, c, f.namespace, f.value, p); err == nil && len(kinds) > 0 {
		return remark + " For the pods of the workload, use --for " + reference(kinds[0], f.value)
	}
	return remark
}

// parseEventFilter parses the value of --for.
func (o *options) parseEventFilter(ctx context.Context, c *client.Client, p period, text string, all bool) (f eventFilter, err error) {
	f.namespace = o.selectedNamespace(all)
	if text == "" {
		return f, nil
	}
	object, err := parseObject(text)
	if err != nil {
		return f, err
	}
	byName := eventFilter{namespace: f.namespace, parameter: "name", value: object.Name, kind: object.Kind}
	switch object.Kind {
	case state.KindNode:
		return eventFilter{namespace: f.namespace, parameter: "node", value: object.Name}, nil
	case state.KindNamespace:
		return eventFilter{namespace: object.Name}, nil
	case state.KindClaim, state.KindAutoscaler:
		return byName, nil
	}
	namespace, err := o.connection.namespace()
	if err != nil {
		return f, err
	}
	// A Job or a custom resource is a workload only if it owns pods and has no owner itself.
	isWorkload := slices.Contains([]state.Kind{"Deployment", "StatefulSet", "DaemonSet", "CronJob"}, object.Kind)
	if !isWorkload && !all && object.Kind != state.KindPod {
		kinds, err := workloadKinds(ctx, c, namespace, object.Name, p)
		// The context's namespace may be one that the user may not see.
		if e, ok := errors.AsType[*client.Error](err); err != nil && (!ok || e.Status != http.StatusForbidden || f.namespace != "") {
			return f, err
		}
		isWorkload = slices.ContainsFunc(kinds, func(kind state.Kind) bool { return strings.EqualFold(string(kind), string(object.Kind)) })
	}
	switch {
	case !isWorkload && object.Kind != state.KindPod:
		return byName, nil
	case all:
		return f, fmt.Errorf("--for %s needs its namespace: use -n instead of -A", text)
	case isWorkload:
		return eventFilter{namespace: namespace, parameter: "workload", value: string(object.Kind) + "/" + object.Name}, nil
	}
	return eventFilter{namespace: namespace, parameter: "pod", value: object.Name}, nil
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
		{title: "TIME"}, {title: "TYPE"}, {title: "NAMESPACE", rank: when(namespaces, 0)},
		{title: "OBJECT", rank: when(objects, 0)}, {title: "NODE", rank: onlyWide}, {title: "DETAIL", text: true},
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
	early := r.period.startsBefore(r.KnownSince, r.now)
	if early {
		lines = append(lines, historyBegins(r.KnownSince, r.now))
	}
	switch {
	case r.EventsNotListed > 0:
		lines = append(lines, fmt.Sprintf("Only the newest %d of %d events are listed. Narrow the list with -n, --for, --types or --at.", len(r.Events), len(r.Events)+r.EventsNotListed))
	case len(r.Events) == 0 && (early || r.coverage.mayHide()):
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
