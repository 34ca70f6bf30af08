package kubectl

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/kubectl-rollcall/trial"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/web"
)

const aboutTry = `Try Rollcall on your cluster without installing it, until Ctrl-C.

This command reads the kubelets through the API server, and serves the page,
/api/v1 and PromQL on this machine. It sends only GET requests to the cluster.
History begins now, and is kept in memory. Meanwhile, other users of this
machine can read it.

You need the rights to list and watch nodes and pods, and to get nodes/proxy.`

const afterTry = `
The trial has ended, and left nothing in the cluster. To keep a day of history,
install Rollcall from a clone of its repository:

  make release push VERSION=v0.7.0 IMAGE_PREFIX=registry.example.com/rollcall/
  helm install rollcall dist/rollcall-0.7.0.tgz --namespace rollcall --create-namespace --values dist/values-beside.yaml

See https://github.com/rollcall-metrics/rollcall/blob/main/docs/install.md
`

const (
	// firstValuesWait is how long the start waits for slow kubelets and for the list of Pods.
	firstValuesWait = 3 * time.Second
	// progressEvery is the interval at which the start checks its progress.
	progressEvery = 200 * time.Millisecond
)

// newTry returns the command that runs an aggregator in this process.
func newTry(o *options) *cobra.Command {
	var port uint16
	var selector string
	c := &cobra.Command{Use: "try", Short: "Try Rollcall without installing it, until Ctrl-C", Long: aboutTry, Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			for _, flag := range []string{"server", "namespace", "output", "watch"} {
				if c.Flags().Changed(flag) {
					return fmt.Errorf("--%s does not apply to try", flag)
				}
			}
			nodes, err := labels.Parse(selector)
			if err != nil {
				return fmt.Errorf("--selector: %w", err)
			}
			config, err := o.connection.config().ClientConfig()
			if err != nil {
				return fmt.Errorf("no cluster configured: %w; set --kubeconfig and --context as for kubectl", err)
			}
			config.Timeout = 0 // --request-timeout would end the watches.
			return o.try(c.Context(), trial.Config{Cluster: config, Selector: nodes, Version: c.Root().Version}, port)
		}}
	addPort(c, &port)
	c.Flags().StringVarP(&selector, "selector", "l", "", "read only the nodes with these labels, such as pool=web; the others are reported as missing")
	return c
}

func (o *options) try(ctx context.Context, cfg trial.Config, port uint16) error {
	listener, err := listenLocally(ctx, port)
	if err != nil {
		return err
	}
	defer listener.Close()
	fmt.Fprintf(o.err, "Checking your rights at %s.\n", printable(cfg.Cluster.Host))
	t, err := trial.New(ctx, cfg)
	if rights, ok := errors.AsType[*trial.RightsError](err); ok {
		return adviceError{err, o.connection.canI(rights.Missing)}
	}
	if err != nil {
		if ctx.Err() != nil {
			return nil // Ctrl-C
		}
		return err
	}
	fmt.Fprintf(o.err, "Reading %d of %d nodes every %.0f s.\n", t.Selected, t.Nodes, t.Interval.Seconds())
	switch {
	case t.Selected < t.Nodes:
		fmt.Fprintln(o.err, "The other nodes are reported as missing, and totals do not include them.")
	case t.Interval > watchEvery:
		fmt.Fprintln(o.err, "The interval limits the load on the API server. To shorten it, select fewer nodes with --selector.")
	}

	address := "http://" + listener.Addr().String()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return t.Run(ctx) })
	group.Go(func() error {
		return serveLocally(ctx, listener, web.WithCluster(o.connection.contextName(), t.Handler()))
	})
	o.awaitValues(ctx, t, address)
	if ctx.Err() == nil {
		fmt.Fprintf(o.out, "Open %s/ in a browser.\n", address)
		fmt.Fprintf(o.err, "PromQL has the same address, and other commands take --server %s.\nPress Ctrl-C to stop.\n", address)
	}
	if err := group.Wait(); err != nil {
		return err
	}
	fmt.Fprint(o.err, afterTry)
	return nil
}

// awaitValues reports progress until all selected nodes have values, for at most firstValuesWait.
func (o *options) awaitValues(ctx context.Context, t *trial.Trial, address string) {
	waiting, cancel := context.WithTimeout(ctx, firstValuesWait)
	defer cancel()
	api := &client.Client{HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, API: address}
	read := 0
	for (read < t.Selected || !t.PodsListed()) && waiting.Err() == nil {
		if resp, err := api.Get(waiting, "node", url.Values{"latest": {"true"}}); err == nil && len(resp.Nodes) > read {
			read = len(resp.Nodes)
			fmt.Fprintf(o.err, "%d of %d nodes have values.\n", read, t.Selected)
			continue
		}
		select {
		case <-waiting.Done():
		case <-time.After(progressEvery):
		}
	}
	if ctx.Err() != nil {
		return
	}
	if read < t.Selected {
		fmt.Fprintf(o.err, "%d of %d nodes have no values yet. The page shows why.\n", t.Selected-read, t.Selected)
	}
	if !t.PodsListed() {
		fmt.Fprintln(o.err, "The pods are still being listed.")
	}
}

// canI returns the commands that test rights as the user and in the cluster of this connection.
func (c *connection) canI(rights []string) (commands []string) {
	var flags string
	for _, flag := range [][2]string{{"--kubeconfig", c.kubeconfig.ExplicitPath}, {"--context", c.overrides.CurrentContext}, {"--as", c.overrides.AuthInfo.Impersonate}} {
		name, value := flag[0], flag[1]
		if strings.ContainsAny(value, " \t'\"$&;|<>()*?`") {
			value = "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
		}
		if value != "" {
			flags += " " + name + " " + value
		}
	}
	for _, right := range rights {
		commands = append(commands, "kubectl auth can-i "+right+flags)
	}
	return commands
}

// An adviceError is printed with commands below it, one per line.
type adviceError struct {
	error
	commands []string
}
