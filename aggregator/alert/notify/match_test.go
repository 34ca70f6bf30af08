package notify

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

// titlesByHost returns the sorted titles that each host has got since the last call.
func (c *cluster) titlesByHost() string {
	var all []string
	for _, r := range c.take() {
		host, _, _ := strings.Cut(r.address, ".")
		all = append(all, host+": "+decode[struct{ Title string }](c.t, r).Title)
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

func TestReceiversGetWhatTheyMatch(t *testing.T) {
	const teams = `
only+http://shop.localhost/hook
  match: {namespace=~"shop|cart"}
  match: {alertname="Disk", namespace!="bank"}
only+webhook+http://bank.localhost/hook
  match: {namespace="bank"}
`
	inCluster(t, teams+"http://all.localhost/hook", func(c *cluster) {
		expect := func(want string) {
			t.Helper()
			if got := c.titlesByHost(); got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
		shop, bank, disk := firing("shop", "a"), firing("bank", "b"), withLabel(firing("", "c"), "alertname", "Disk")
		c.evaluate(2, shop, bank, disk)
		expect("all: [FIRING:1] Crash in bank; all: [FIRING:1] Crash in shop; all: [FIRING:1] Disk; " +
			"bank: [FIRING:1] Crash in bank; shop: [FIRING:1] Crash in shop; shop: [FIRING:1] Disk")
		c.evaluate(2, resolved(shop), bank, disk)
		expect("all: [RESOLVED] Crash in shop; shop: [RESOLVED] Crash in shop")

		// A receiver that no longer matches learns nothing more.
		write(t, c.file, strings.ReplaceAll(teams, `{namespace="bank"}`, `{namespace="vault"}`))
		second := firing("bank", "second")
		c.evaluate(2, bank, second, disk)
		if problems := c.replicas[0].report.Load().problems; len(problems) != 1 || !strings.Contains(problems[0], `namespace="bank"`) {
			t.Errorf("the problems are %q", problems)
		}
		c.evaluate(2, bank, resolved(second), disk)
		expect("")
		c.evaluate(2, resolved(bank), disk)
		expect("")
		if problems := c.replicas[0].report.Load().problems; len(problems) > 0 {
			t.Errorf("the problems are %q", problems)
		}
	})
}

func TestMistakenMatchGetsNothing(t *testing.T) {
	for text, want := range map[string]string{
		"http://a.localhost\n match: {namespace=\"shop\"}":                               "needs only+",
		"http://a.localhost\n match: {namespace=\"shop\"}\n match: {namespace=\"shop\"}": "needs only+",
		"only+http://a.localhost":                                                     "webhook-1 gets nothing",
		"only+http://a.localhost\n macth: {namespace=\"shop\"}":                       "unknown option",
		"only+http://a.localhost\n match: shop":                                       "needs a selector",
		"only+http://a.localhost\n match: {}":                                         "needs a selector",
		"only+http://a.localhost\n match: {severity=\"critical\"}":                    "needs an Alertmanager",
		"only+http://a.localhost\n match: {namespace=\"shop|cart\"}":                  "no namespace can have",
		"only+http://a.localhost\n match: {namespace=\"a\"}\nonly+http://a.localhost": "list it once",
		"only+heartbeat+http://a.localhost\n match: {namespace=\"\"}":                 "a heartbeat gets no alerts",
	} {
		receivers, err := readReceivers(receiversFile(t, text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got the error %v, want %q", text, err, want)
		}
		a := firing("shop", "cart")
		if len(receivers) > 0 && receivers[0].wants(subjectOf(&a, nil)) {
			t.Errorf("%q gets alerts", text)
		}
	}
}

func TestReachesNoReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limited = "only+http://a.localhost\n match: {namespace=\"shop\"}\n"
		for _, tt := range []struct {
			receivers     string
			alertmanagers []string
			alert         alert.Alert
			want          bool
		}{
			{limited, nil, firing("bank", "a"), true},
			{limited, nil, firing("shop", "a"), false},
			{limited, nil, withSeverity(firing("bank", "a"), "none"), false},
			{limited, []string{"http://localhost"}, firing("bank", "a"), false},
			{limited + " min-severity: critical", nil, withSeverity(firing("shop", "a"), "warning"), true},
			{limited + "http://b.localhost", nil, firing("bank", "a"), false},
		} {
			n := startNotifier(t, alert.Config{NotifyFile: receiversFile(t, tt.receivers), Alertmanagers: tt.alertmanagers}, nil)
			time.Sleep(time.Second)
			if got := n.ReachesNoReceiver(tt.alert.Labels); got != tt.want {
				t.Errorf("%+v: got %t", tt, got)
			}
		}
	})
}
