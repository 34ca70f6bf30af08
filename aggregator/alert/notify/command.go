package notify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

const about = `
Sends a test alert and its resolution to each receiver of direct messages.

It prints the outcome for each receiver, and fails if a line of the file is invalid
or a receiver fails. PagerDuty gets an incident of the severity info, and a
heartbeat gets one request.

  kubectl -n rollcall exec deploy/rollcall-aggregator -- /rollcall-aggregator test-message`

type testConfig struct{ file string }

// AddFlags implements [cli.Config].
func (c *testConfig) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.file, "notify-file", "/etc/rollcall/notify", "file or directory with the URLs of receivers, one per line")
}

// Validate implements [cli.Config].
func (c *testConfig) Validate() error { return checkPath(c.file) }

// checkPath rejects a URL in place of the path of a file, because errors quote the path.
func checkPath(path string) error {
	if strings.Contains(path, "://") {
		return errors.New("--notify-file takes the path of a file with URLs, and not a URL")
	}
	return nil
}

// Command returns the test-message subcommand.
func Command() cli.Command {
	c := &testConfig{}
	return cli.Command{Name: "test-message", About: about, Config: c,
		Run: func(ctx context.Context, _ *slog.Logger) error {
			return sendTest(ctx, c.file, new(net.Dialer).DialContext, os.Stdout)
		}}
}

func sendTest(ctx context.Context, file string, dial dialFunc, out io.Writer) error {
	now := time.Now().UTC().Truncate(time.Second)
	a := &alert.Alert{
		Labels:      labels.FromStrings("alertname", "RollcallTest", "severity", "info"),
		Annotations: labels.FromStrings("summary", "This is a test message from Rollcall."),
		State:       alert.Firing, FiredAt: now,
	}
	s := subjectOf(a, nil)
	s.Severity = "info"
	start := &message{At: now, subject: s, Firing: 1, Alerts: list([]*alert.Alert{a}, "")}
	a.State, a.ResolvedAt = alert.Inactive, now
	end := &message{At: now, subject: s, Ended: 1, Alerts: list([]*alert.Alert{a}, "")}

	test := func(r *receiver) error {
		if r.kind == heartbeat {
			return r.ping(ctx, dial)
		}
		if err := r.send(ctx, dial, start); err != nil {
			return err
		}
		return r.send(ctx, dial, end)
	}

	receivers, err := readReceivers(file)
	errs := []error{err}
	for _, r := range receivers {
		if r.isLimited && len(r.matches) == 0 { // The error of the file names it.
			continue
		}
		if err := test(r); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r.name, err))
			continue
		}
		fmt.Fprintf(out, "%s: sent\n", r.name)
	}
	return errors.Join(errs...)
}
