// Package check implements the check subcommand, which verifies that every node responds. It
// is meant for helm test and scripts.
package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

const (
	// every is the interval between attempts.
	every = 3 * time.Second
	// timeout bounds one request. An aggregator responds within 5 s.
	timeout = 10 * time.Second
)

const about = `
Checks that every node responds, and reports the missing nodes with the reasons.

It queries an aggregator until all nodes have new samples, and fails if some have
none after --within. It warns if pods run on nodes that Rollcall does not read.
It also warns of failing receivers and rule files of alerts, and of limits that
will not last for the retention. helm test runs it.

  rollcall-aggregator check --server http://rollcall-aggregator.rollcall:8000`

type config struct {
	server  string
	within  time.Duration
	sources []string
}

// AddFlags implements [cli.Config].
func (c *config) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.server, "server", "http://127.0.0.1:8000", "URL of the aggregator")
	timetext.DurationVar(fs, &c.within, "within", time.Minute, "how long to wait for all nodes")
	fs.StringSliceVar(&c.sources, "sources", nil, "sources of the agents to report on: proc, host, cadvisor, kubelet; missing series cause a warning")
}

// Validate implements [cli.Config].
func (c *config) Validate() error {
	if u, err := url.Parse(c.server); err != nil || u.Host == "" {
		return fmt.Errorf("--server %q is not an address like http://127.0.0.1:8000", cli.Redact(c.server))
	}
	if c.within <= 0 {
		return errors.New("--within must be positive")
	}
	for _, source := range c.sources {
		if probeOf(source) == "" {
			return fmt.Errorf("--sources: %q is not proc, host, cadvisor or kubelet", source)
		}
	}
	return nil
}

// Command returns the check subcommand.
func Command() cli.Command {
	c := &config{}
	return cli.Command{Name: "check", About: about, Config: c,
		Run: func(ctx context.Context, _ *slog.Logger) error {
			// The default transport would use the proxy that the pod has for receivers.
			direct := &http.Client{Transport: new(http.Transport), Timeout: timeout}
			api := &client.Client{HTTP: direct, API: strings.TrimSuffix(c.server, "/")}
			if err := run(ctx, api, c.within, os.Stdout); err != nil {
				return err
			}
			reportSources(ctx, api, c.sources, os.Stdout)
			warnOfAlerting(ctx, api, os.Stdout)
			warnOfRetention(ctx, api, os.Stdout)
			return nil
		}}
}

// run polls the aggregator until every node responds, or for at most within.
func run(ctx context.Context, c *client.Client, within time.Duration, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	var last error
	for {
		resp, err := c.Get(ctx, "node", url.Values{"latest": {"true"}})
		switch {
		case err == nil && resp.Coverage.Complete && resp.Coverage.Expected > 0:
			fmt.Fprintf(out, "all nodes answer: %d\n", resp.Coverage.Expected)
			warnOfUnserved(ctx, c, resp.Coverage, out)
			return nil
		case err == nil:
			last = incomplete(resp.Coverage)
		case ctx.Err() == nil || last == nil:
			last = err
		}
		select {
		case <-ctx.Done():
			return last
		case <-ticker.C:
		}
	}
}

// incomplete returns an error that lists the missing nodes.
func incomplete(c client.Coverage) error {
	if c.Expected == 0 {
		return errors.New("no nodes are expected: check that agents are running")
	}
	errs := []error{fmt.Errorf("%d of %d nodes answer", c.Answered, c.Expected)}
	for _, m := range c.Missing {
		errs = append(errs, errors.New(m.String()))
	}
	return errors.Join(errs...)
}
