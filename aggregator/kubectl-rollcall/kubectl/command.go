package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

const about = `Show the current and past resource usage of nodes and pods.

Rollcall keeps a day of history on each node, so you can look back without Prometheus:
a pod's usage at night, its highest memory before it was killed, or which node was busy.

  kubectl rollcall top nodes                         now, and in the last hour
  kubectl rollcall top pods -A --sort max            the pods with the highest CPU peaks
  kubectl rollcall top pods -n shop --since 4h       the last four hours
  kubectl rollcall top pods -n shop --at 03:12       usage at a time in the past
  kubectl rollcall pod cart-7d9f -n shop             each container of a pod
  kubectl rollcall workloads -n shop                 requests and limits, compared with usage
  kubectl rollcall missing                           the nodes that do not respond
  kubectl rollcall why node-3                        a node's problems, and how to fix them
  kubectl rollcall page                              all of this in a browser

CPU is in thousandths of a core (m). MEAN, P95 and HIGHEST cover the period set by
--since. For 95 % of that period, usage was at or below P95.

To complete names with Tab, as kubectl does, link the plugin under a second name:

  ln -s "$(command -v kubectl-rollcall)" ~/.local/bin/kubectl_complete-rollcall`

// options holds the flags that all commands share.
type options struct {
	connection connection
	output     string
	watch      bool
	out, err   io.Writer
	// colour is true if out is a terminal that supports colours.
	colour bool
	// now returns the current time.
	now func() time.Time
}

// completer is the name under which kubectl looks for completions of the plugin.
const completer = "kubectl_complete-rollcall"

// Main runs the plugin with the process's arguments and returns the exit code.
func Main(ctx context.Context, version string) int {
	o := &options{
		out: os.Stdout, err: os.Stderr, now: time.Now,
		colour: term.IsTerminal(int(os.Stdout.Fd())) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb",
	}
	args := os.Args[1:]
	if filepath.Base(os.Args[0]) == completer {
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
	fmt.Fprintf(o.err, "error: %v\n", explain(err))
	return 1
}

func newRoot(o *options, version string) *cobra.Command {
	root := &cobra.Command{
		Use: "kubectl-rollcall", Short: "Show the current and past resource usage of nodes and pods", Long: about, Version: version,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl rollcall"},
		SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(*cobra.Command, []string) error { return o.validate() },
	}
	fs := root.PersistentFlags()
	fs.SortFlags = false
	fs.StringVarP(&o.output, "output", "o", "", "format: wide, json, yaml or csv; in csv and json, CPU is in millicores and memory in bytes")
	fs.BoolVarP(&o.watch, "watch", "w", false, "refresh every 15 seconds, until Ctrl-C")
	o.connection.addFlags(fs)
	complete(root, "output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	complete(root, "namespace", o.completeNamespaces)
	root.AddCommand(newTop(o), newNode(o), newPod(o), newWorkloads(o), newMissing(o), newWhy(o), newPage(o))
	return root
}

// complete registers the completion of a flag's value. It panics if the flag does not exist.
func complete(c *cobra.Command, flag string, f cobra.CompletionFunc) {
	if err := c.RegisterFlagCompletionFunc(flag, f); err != nil {
		panic(err)
	}
}

// addSort adds the flag --sort, whose default is the first of the values.
func addSort(c *cobra.Command, sort *string, values []string, usage string) {
	c.Flags().StringVar(sort, "sort", values[0], usage)
	complete(c, "sort", cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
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
func (o *options) show(ctx context.Context, build func(context.Context, *client.Client) (report, error)) error {
	c, stop, err := o.connection.open(ctx)
	if err != nil {
		return err
	}
	defer stop()
	if !o.watch {
		r, err := build(ctx, c)
		if err != nil {
			return err
		}
		return o.print(r)
	}
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	for {
		r, err := build(ctx, c)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if o.colour {
			fmt.Fprint(o.out, "\033[H\033[2J") // clear the screen
		}
		if err == nil {
			err = o.print(r)
		}
		if err != nil {
			fmt.Fprintf(o.err, "%v\n", explain(err)) // the next attempt may work
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

// explain adds advice for the user to an error from the aggregator.
func explain(err error) error {
	if urlErr := (*url.Error)(nil); errors.As(err, &urlErr) {
		at, _ := url.Parse(urlErr.URL) // the client has parsed it
		return fmt.Errorf("no response from the aggregator at %s: %w; check that it is running and, with --server, that kubectl port-forward is too", at.Host, urlErr.Err)
	}
	var apiErr *client.Error
	if !errors.As(err, &apiErr) {
		return err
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
