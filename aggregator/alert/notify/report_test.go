package notify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

func withSeverity(a alert.Alert, severity string) alert.Alert {
	a.Labels = labels.NewBuilder(a.Labels).Set("severity", severity).Labels()
	return a
}

// The receiver keeps the last status of each fingerprint.
func TestWebhookGetsTheStartAndEndOfEachAlert(t *testing.T) {
	for _, c := range []struct {
		name   string
		alerts int
		vanish bool
	}{{"resolved", 50, false}, {"vanished", 50, true}, {"thousands", 3000, false}} {
		t.Run(c.name, func(t *testing.T) {
			inCluster(t, hookURL+"\nslack+http://slack.localhost/x", func(cl *cluster) {
				expect := func(want string, wantInSlack int) {
					t.Helper()
					statuses, inSlack := map[string]string{}, 0
					for _, r := range cl.take() {
						if r.Host == "slack.localhost" {
							inSlack++
							continue
						}
						for _, a := range decode[webhookPayload](t, r).Alerts {
							statuses[a.Fingerprint] = a.Status
							if a.Labels["alertname"] != "Crash" || a.Labels["pod"] == "" && !c.vanish {
								t.Fatalf("an alert has the labels %v", a.Labels)
							}
						}
					}
					n := 0
					for _, status := range statuses {
						if status == want {
							n++
						}
					}
					if n != c.alerts || inSlack != wantInSlack {
						t.Errorf("%d of %d alerts are %s, and Slack got %d messages", n, c.alerts, want, inSlack)
					}
				}
				var alerts, ended []alert.Alert
				for i := range c.alerts {
					alerts = append(alerts, firing("shop", fmt.Sprint("pod-", i)))
				}
				cl.evaluate(2, alerts[:15]...)
				cl.evaluate(4, alerts...)
				expect("firing", 2)
				for _, a := range alerts {
					ended = append(ended, resolved(a))
				}
				if c.vanish {
					ended = nil
				}
				cl.evaluate(8, ended...)
				expect("resolved", 1)
			})
		})
	}
}

func TestMinSeverity(t *testing.T) {
	inCluster(t, hookURL+"\n  min-severity: critical\nhttp://all.localhost/", func(c *cluster) {
		expect := func(wantCritical, wantAll string) {
			t.Helper()
			got := map[string]string{}
			for _, r := range c.take() {
				got[r.Host] += strings.Fields(decode[webhookPayload](t, r).Title)[0]
			}
			if got["hook.localhost"] != wantCritical || got["all.localhost"] != wantAll {
				t.Errorf("got %v, want %q and %q", got, wantCritical, wantAll)
			}
		}
		low, high := withSeverity(firing("shop", "a"), "warning"), withSeverity(firing("shop", "b"), "Page")
		c.evaluate(2, low)
		expect("", "[FIRING:1]")
		c.evaluate(2, low, high)
		expect("[FIRING:1]", "[FIRING:2]")
		c.evaluate(2, low, resolved(high))
		expect("[RESOLVED]", "[FIRING:1]")
		c.evaluate(2, resolved(low))
		expect("", "[RESOLVED]")
	})
}

func TestRaisedMinSeverityStillEndsTheGroup(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		a := withSeverity(firing("shop", "a"), "warning")
		c.evaluate(2, a)
		write(t, c.file, hookURL+"\nmin-severity: critical")
		c.evaluate(2, resolved(a))
		c.expect(oneFiring, allClear)
	})
}

func TestPagerDutySeverity(t *testing.T) {
	for severity, want := range map[string]string{
		"info": "info", "warning": "warning", "error": "error", "critical": "critical",
		"Warning": "warning", "Critical": "critical", "page": "critical", "": "error", "P1": "error",
	} {
		m := messageOf(withSeverity(firing("shop", "a"), severity))
		if got := newPagerDutyEvent(m, routingKey).Payload.Severity; got != want {
			t.Errorf("%q is sent as %q, want %q", severity, got, want)
		}
	}
}

func TestLinesHaveTheFactsOfEachAlert(t *testing.T) {
	var alerts []alert.Alert
	for _, pod := range []string{"a", "b"} {
		a := firing("shop", pod)
		a.ActiveAt = time.Date(2026, 3, 4, 16, 40, 0, 0, time.UTC)
		a.Annotations = labels.FromStrings("summary", "A pod crashes.", "description", "Pod "+pod+" crashes.")
		alerts = append(alerts, a)
	}
	alerts[0].Annotations = labels.NewBuilder(alerts[0].Annotations).Set(alert.SinceAnnotation, "2026-03-04T16:39:00Z").Labels()
	want := []string{
		"Since 2026-03-04 16:39 UTC: Pod a crashes. (pod=a, severity=critical)",
		"Since 2026-03-04 16:40 UTC: Pod b crashes. (pod=b, severity=critical)",
		"A pod crashes.",
	}
	if got := messageOf(alerts...).lines(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSilencedAlertAddsNoSeverityAndIsNotCounted(t *testing.T) {
	inCluster(t, "pagerduty+http://pd.localhost/integration/"+routingKey+"/enqueue", func(c *cluster) {
		critical := firing("shop", "a")
		c.evaluate(2, critical)
		c.silence("a", time.Hour)
		c.evaluate(2, critical, withSeverity(firing("shop", "b"), "warning"))
		got := decode[pagerDutyEvent](c.t, c.take()[1]).Payload
		if got.Severity != "warning" || got.Summary != oneFiring {
			c.t.Errorf("got %+v, want one warning", got)
		}
	})
}

func TestLowerSeveritiesPostponeNoReminder(t *testing.T) {
	inCluster(t, hookURL+"\nmin-severity: critical", func(c *cluster) {
		high, low := firing("shop", "a"), withSeverity(firing("shop", "b"), "warning")
		c.evaluate(220, high)
		c.evaluate(10, high, low)
		c.evaluate(5, high, resolved(low))
		c.expect(oneFiring)
		c.evaluate(10, high)
		c.expect(oneFiring)
	})
}

func TestReminderStatesNoPastFaultAsCurrent(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		a, b := firing("shop", "a"), firing("shop", "b")
		c.evaluate(int(remindAfter.Minutes())-2, a, b)
		c.take()
		keptA, keptB := a, b
		keptA.KeepFiringSince = time.Now()
		keptB.KeepFiringSince = time.Now()
		c.evaluate(8, keptA, keptB)
		c.expect()
		c.evaluate(1, keptA, b)
		lines := strings.Split(decode[webhookPayload](t, c.take()[0]).Message, "\n")
		if !strings.HasPrefix(lines[0], "Since") || !strings.HasPrefix(lines[1], "Not seen since") || !strings.Contains(lines[1], "pod=a") {
			t.Errorf("got %q", lines)
		}
	})
}
