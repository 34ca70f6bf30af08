package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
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
Sends a test alert to each receiver of direct messages, and to each Alertmanager.

It prints the outcome for each, and what each receiver matches today. It fails if a
line of the file is invalid, a selector cannot match, no current rule reaches a
receiver, or a destination fails. Other names that do not exist get a warning.
PagerDuty gets an incident of the severity info, and a heartbeat gets one request.
The namespaces, rules and Alertmanagers are those of the aggregator in the same pod.

  kubectl -n rollcall exec deploy/rollcall-aggregator -- /rollcall-aggregator test-message`

const (
	defaultFile = "/etc/rollcall/notify"
	testAlert   = "RollcallTest"
)

type testConfig struct {
	file          string
	alertmanagers []string
	labels        map[string]string
}

// AddFlags implements [cli.Config].
func (c *testConfig) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.file, "notify-file", defaultFile, "file or directory with the URLs of receivers, one per line")
	fs.StringSliceVar(&c.alertmanagers, "alertmanager", nil, "URLs of Alertmanagers; by default the aggregator's, without their passwords")
	fs.StringToStringVar(&c.labels, "labels", nil, "labels of the alert for Alertmanagers, to test a route, such as severity=critical,namespace=shop")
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
			dial := new(net.Dialer).DialContext
			running, err := fetchRouting(ctx, dial)
			if err != nil {
				fmt.Fprintf(os.Stdout, "Cannot read the namespaces, rules and Alertmanagers of an aggregator at %s: %v.\n", debugAddress, err)
			}
			return c.run(ctx, running, dial, os.Stdout)
		}}
}

// run tests all destinations. running is nil if no aggregator was reached.
func (c *testConfig) run(ctx context.Context, running *routing, dial dialFunc, out io.Writer) error {
	cfg := &alert.Config{Alertmanagers: c.alertmanagers}
	var current *Names
	if running != nil {
		current = &running.Names
		cfg.AlertmanagerHeaders = running.HeadersDirectory
		cfg.Labels = running.Labels
		if len(cfg.Alertmanagers) == 0 {
			cfg.Alertmanagers = running.Alertmanagers
		}
	}
	var errs []error
	_, err := os.Stat(c.file)
	hasNoSecret := c.file == defaultFile && errors.Is(err, os.ErrNotExist)
	if !hasNoSecret || len(cfg.Alertmanagers) == 0 {
		errs = append(errs, testReceivers(ctx, c.file, current, dial, out))
	}
	return errors.Join(append(errs, c.testAlertmanagers(ctx, cfg, dial, out))...)
}

func newTestAlert() *alert.Alert {
	return &alert.Alert{
		Labels:      labels.FromStrings(labels.AlertName, testAlert, "severity", "info"),
		Annotations: labels.FromStrings("summary", "This is a test message from Rollcall."),
		State:       alert.Firing, FiredAt: time.Now().UTC().Truncate(time.Second),
	}
}

// testReceivers tests the receivers of a file. current is nil if the namespaces and rules are unknown.
func testReceivers(ctx context.Context, file string, current *Names, dial dialFunc, out io.Writer) error {
	receivers, err := readReceivers(file)
	errs := []error{err}
	known := cmp.Or(current, &Names{Rules: builtinRules()})
	for _, warning := range selectorWarnings(receivers, *known) {
		errs = append(errs, errors.New(warning))
	}
	for _, r := range receivers {
		if r.isLimited && len(r.matches) == 0 { // The error of the file names it.
			continue
		}
		if err := r.test(ctx, dial); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r.name, err))
			continue
		}
		fmt.Fprintf(out, "%s: sent\n", r.name)
		if r.kind == heartbeat {
			continue
		}
		if current == nil {
			if r.isLimited {
				fmt.Fprintln(out, "  WARNING: without an aggregator, the names in match are not checked")
			}
			continue
		}
		for _, line := range r.describeMatches(*current) {
			fmt.Fprintf(out, "  %s\n", line)
		}
		warnings, err := r.checkToday(*current)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r.name, err))
		}
		for _, warning := range warnings {
			fmt.Fprintf(out, "  WARNING: %s\n", warning)
		}
	}
	return errors.Join(errs...)
}

// test sends the start and the end of the test alert, or one heartbeat.
func (r *receiver) test(ctx context.Context, dial dialFunc) error {
	if r.kind == heartbeat {
		return r.testPing(ctx, dial)
	}
	a := newTestAlert()
	s := subjectOf(a, nil)
	s.Severity = "info"
	if err := r.send(ctx, dial, &message{At: a.FiredAt, subject: s, Firing: 1, Alerts: list([]*alert.Alert{a}, "")}); err != nil {
		return err
	}
	a.State, a.ResolvedAt = alert.Inactive, a.FiredAt
	return r.send(ctx, dial, &message{At: a.FiredAt, subject: s, Ended: 1, Alerts: list([]*alert.Alert{a}, "")})
}

// testAlertmanagers posts the test alert. It is left to expire, because Alertmanager does not report an alert that ends
// within its group_wait.
func (c *testConfig) testAlertmanagers(ctx context.Context, cfg *alert.Config, dial dialFunc, out io.Writer) error {
	a := newTestAlert()
	set := map[string]string{}
	maps.Copy(set, cfg.Labels)
	maps.Copy(set, a.Labels.Map())
	maps.Copy(set, c.labels)
	a.Labels = labels.FromMap(set)

	var errs []error
	for i, address := range cfg.Alertmanagers {
		am, err := newAlertmanager(i+1, address, cfg, dial, nil, slog.New(slog.DiscardHandler))
		if err != nil {
			errs = append(errs, fmt.Errorf("--alertmanager: entry %d: %w", i+1, err))
			continue
		}
		if err := am.post(ctx, &view{alerts: []alert.Alert{*a}, at: a.FiredAt}); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", am.name, err))
			continue
		}
		fmt.Fprintf(out, "%s: sent\n", am.name)
		if receivers := am.receiversOf(ctx, a.Labels); len(receivers) > 0 {
			fmt.Fprintf(out, "  routed to %s; check that the message arrives there\n", strings.Join(receivers, ", "))
		}
	}
	return errors.Join(errs...)
}

// receiversOf returns the names of the receivers to which Alertmanager routes an alert that it has. It returns nil if
// they are unknown, because a proxy may allow only posts.
func (a *alertmanager) receiversOf(ctx context.Context, l labels.Labels) (names []string) {
	type routedAlert struct {
		Labels    map[string]string
		Receivers []struct{ Name string }
	}
	header, _ := readHeaders(a.headers) // The post has just read them.
	api := &silencesAPI{newClient(a.dial, sendTimeout), header, a.url}
	_ = eachListed(ctx, api, a.url, func(listed routedAlert) {
		if maps.Equal(listed.Labels, l.Map()) {
			for _, r := range listed.Receivers {
				names = append(names, r.Name)
			}
		}
	})
	return names
}
