package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

const about = `Show the current and past resource usage of nodes and pods.

Rollcall keeps a day of history on each node, so you can look back without
Prometheus. After "kubectl rollcall", type:

  problems                            what is wrong now
  health                              the state of each workload, worst first
  alerts                              the firing and pending alerts
  alerts check rules.yaml             how often these rules would have fired
  silence set --help                  hold back the messages of an alert
  targets                             what is scraped, and why a target is down
  autoscalers                         Rollcall's values beside an adapter's
  top nodes                           usage now, and in the last hour
  top pods -A --sort change-memory    which pod caused a spike
  events --at 03:12                   what happened at that time
  node node-4                         a node, or its last hour if it is gone
  pod cart-7d9f -n shop               a pod's restarts, and why it ended
  top pods -A --since 1d --search db  find a pod, also one that is gone
  workload deployment/cart -n shop    its revisions, and recommended resources
  volumes                             how full volumes are, and when they fill
  capacity                            whether the requests fit, and core-hours
  query 'sum(kube_pod_info)'          PromQL, now or with --since over a period
  missing                             the nodes that do not respond
  page                                all of this in a browser
  try                                 the page, without installing Rollcall

CPU is in thousandths of a core (m). MEAN, P95 and HIGHEST cover the period set
by --since. For 95 % of that period, usage was at or below P95. Tables show the
columns that fit; -o wide shows all.

To complete names with Tab, link the plugin under a second name:

  ln -s "$(command -v kubectl-rollcall)" ~/.local/bin/kubectl_complete-rollcall`

// options holds the flags that all commands share.
type options struct {
	connection connection
	output     string
	watch      bool
	noHeaders  bool
	strict     bool
	out, err   io.Writer
	// terminal returns the size of out, in characters. It is nil unless out is a terminal that can move its cursor.
	terminal func() (width, height int)
	// colour is true if out is a terminal that supports colours.
	colour bool
	// now returns the current time.
	now func() time.Time
}

// usualHeight is the number of lines of a terminal that does not report its size.
const usualHeight = 24

// completer is the name under which kubectl looks for completions of the plugin.
const completer = "kubectl_complete-rollcall"

// Main runs the plugin and returns the exit code. argv begins with the name of the program, as [os.Args] does.
func Main(ctx context.Context, version string, argv []string, stdout, stderr io.Writer) int {
	o := &options{out: stdout, err: stderr, now: time.Now}
	file, isFile := stdout.(*os.File)
	if isFile && term.IsTerminal(int(file.Fd())) && os.Getenv("TERM") != "dumb" {
		o.colour = os.Getenv("NO_COLOR") == ""
		o.terminal = func() (int, int) {
			width, height, _ := term.GetSize(int(file.Fd())) // 0 if the size is unknown
			return cmp.Or(width, pipeWidth), cmp.Or(height, usualHeight)
		}
	}
	args := argv[1:]
	if filepath.Base(argv[0]) == completer {
		args = append([]string{cobra.ShellCompRequestCmd}, args...)
	}
	return run(ctx, o, version, args)
}

func run(ctx context.Context, o *options, version string, args []string) int {
	root := newRoot(o, version)
	root.SetArgs(args)
	root.SetOut(o.out)
	root.SetErr(o.err)
	err := root.ExecuteContext(ctx)
	switch {
	case err == nil:
		return 0
	case o.watch && errors.Is(err, context.Canceled):
		return 0 // Ctrl-C is the normal way to end --watch
	}
	message := o.errorText(err)
	if !strings.HasPrefix(message, "unknown command") { // cobra puts its suggestions on lines of their own
		message = printable(message)
	}
	fmt.Fprintln(o.err, "error:", message)
	if advice, ok := errors.AsType[adviceError](err); ok {
		for _, command := range advice.commands {
			fmt.Fprintln(o.err, " ", printable(command))
		}
	}
	if _, ok := errors.AsType[problemsError](err); ok {
		return exitProblems
	}
	return 1
}

func newRoot(o *options, version string) *cobra.Command {
	root := &cobra.Command{
		Use: "kubectl-rollcall", Short: "Show the current and past resource usage of nodes and pods", Long: about, Version: version,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl rollcall"},
		SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(c *cobra.Command, args []string) error {
			if o.output == "patch" && (c.CommandPath() != c.Root().CommandPath()+" workloads" || len(args) == 0) {
				return errors.New("-o patch needs one workload, as in: kubectl rollcall workload deployment/cart -o patch")
			}
			return o.validate()
		},
	}
	fs := root.PersistentFlags()
	fs.SortFlags = false
	fs.StringVarP(&o.output, "output", "o", "", "format: wide, json, yaml, csv, name, or patch for one workload; in csv and json, CPU is in millicores and memory in bytes")
	fs.BoolVarP(&o.watch, "watch", "w", false, "refresh every 15 seconds, until Ctrl-C")
	fs.BoolVar(&o.noHeaders, "no-headers", false, "omit the header, and the columns that depend on the width")
	o.connection.addFlags(fs)
	complete(root, "output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	complete(root, "namespace", o.completeNamespaces)
	queries := []*cobra.Command{
		newTop(o), newNode(o), newPod(o), newWorkloads(o), newVolumes(o), newCapacity(o),
		newEvents(o), newProblems(o), newHealth(o), newQuery(o),
	}
	for _, c := range queries {
		fs := c.PersistentFlags()
		fs.BoolVar(&o.strict, "strict", false, "fail if a node is missing, or if history is lost or unwatched")
		root.AddCommand(c)
	}
	root.AddCommand(newAlerts(o), newSilence(o), newTargets(o), newAutoscalers(o), newMissing(o), newWhy(o), newPage(o), newTry(o))
	// cobra does not wrap the help of flags.
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages ", fmt.Sprintf(".FlagUsagesWrapped %d ", pipeWidth)))
	return root
}

// complete registers the completion of a flag's value. It panics if the flag does not exist.
func complete(c *cobra.Command, flag string, f cobra.CompletionFunc) {
	if err := c.RegisterFlagCompletionFunc(flag, f); err != nil {
		panic(err)
	}
}

// addSort adds the flag --sort and its alias from kubectl top, whose default is the first of the values.
func addSort(c *cobra.Command, sort *string, values []string, usage string) {
	c.Flags().StringVar(sort, "sort", values[0], usage)
	c.Flags().StringVar(sort, "sort-by", values[0], "the same as --sort")
	for _, flag := range []string{"sort", "sort-by"} {
		complete(c, flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
}

// oneOf returns an error unless a flag has one of the values.
func oneOf(flag, value string, values []string) error {
	if !slices.Contains(values, value) {
		return fmt.Errorf("--%s %s: must be one of %s", flag, value, strings.Join(values, ", "))
	}
	return nil
}

func (o *options) validate() error {
	return cmp.Or(oneOf("output", cmp.Or(o.output, formats[0]), formats), o.connection.validate())
}

// watchEvery is the default sampling interval. A shorter one would show no new samples.
const watchEvery = 15 * time.Second

// show connects and prints the report that build returns. With --watch, it repeats until ctx
// ends.
func (o *options) show(ctx context.Context, build builder) error {
	c, stop, err := o.connection.open(ctx)
	if err != nil {
		return err
	}
	defer stop()
	if o.strict {
		build = build.strictly
	}
	if !o.watch {
		r, err := build(ctx, c)
		if err != nil {
			return err
		}
		return o.print(r)
	}
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	inPlace := o.terminal != nil && o.tabular()
	if inPlace {
		fmt.Fprint(o.out, clearScreen)
	}
	for {
		r, err := build(ctx, c)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		switch { // After a failed query, the next attempt may work.
		case err != nil && inPlace:
			err = o.redraw(nil, []string{o.connection.explain(err).Error()})
		case err != nil:
			_, err = fmt.Fprintln(o.err, printable(o.errorText(err)))
		case inPlace:
			err = o.redraw(o.tableLines(r), r.remarks())
		default:
			err = o.print(r)
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

var errOutdated = errors.New("the aggregator is too old for this command; update the aggregators, or use the plugin of their version")

// notFound reports whether an error means that the requested object does not exist.
func notFound(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code == "not_found" && !e.IsUnsupported()
}

// explain adds advice for the user to an error from the aggregator or the API server.
func (c *connection) explain(err error) error {
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		at, _ := url.Parse(urlErr.URL) // the client has parsed it
		return c.noResponse(at.Host, urlErr.Err)
	}
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok && status.ErrStatus.Code >= http.StatusInternalServerError {
		return fmt.Errorf("the API server returned status %d: %w; %s", status.ErrStatus.Code, err, c.outageAdvice())
	}
	var apiErr *client.Error
	if !errors.As(err, &apiErr) {
		return err
	}
	if apiErr.IsUnsupported() {
		return errOutdated
	}
	switch apiErr.Code {
	case "":
		return fmt.Errorf("%w; this response is not from Rollcall. Without the permission to create pods/portforward in its namespace, the plugin works only if Rollcall serves metrics.k8s.io", err)
	case "too_many_requests":
		return fmt.Errorf("%w; narrow the query: one namespace with -n, or a shorter --since", err)
	case "not_found":
		return fmt.Errorf("%w; kubectl rollcall top lists the existing names", err)
	}
	return err
}
