package notify

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

const markup = "<!channel> <https://other.example|here> [a](https://other.example) <b>é\r\nBcc: x@example.com"

func messageOf(alerts ...alert.Alert) *message {
	m := merge{ledger: newLedger(), cfg: &alert.Config{ExternalURL: "https://rollcall.example"}, receivers: []*receiver{{}}, now: time.Now()}
	m.apply(alerts)
	return m.Outbox[0]
}

func messageWithMarkup() *message {
	a := firing("shop", markup)
	a.Labels = labels.NewBuilder(a.Labels).Set("alertname", markup).Labels()
	a.Annotations = labels.FromStrings("summary", markup, "action", markup, "link", "https://rollcall.example.other.example/")
	return messageOf(a)
}

func TestLabelsStayText(t *testing.T) {
	m := messageWithMarkup()
	if p := newSlackPayload(m); strings.ContainsAny(p.Text, "<>\r") || strings.Contains(p.Text, "\nBcc") || !strings.Contains(p.Text, "&lt;!channel&gt;") || p.Markdown {
		t.Errorf("Slack: %+v", p)
	}
	card := newTeamsPayload(m).Attachments[0].Content
	for _, block := range card.Body {
		if block.Text != "" || block.Inlines[0].Type != "TextRun" || !strings.Contains(block.Inlines[0].Text, "[a](") {
			t.Errorf("Teams: %+v", block)
		}
	}
	if got := card.Actions[0].URL; got != "https://rollcall.example/" {
		t.Errorf("the button leads to %s", got)
	}
}

func TestMessageSize(t *testing.T) {
	var alerts []alert.Alert
	for i := range 50 {
		a, long := firing("shop", fmt.Sprint(i)), strings.Repeat("é", 2000)
		b := labels.NewBuilder(a.Labels)
		for j := range 20 {
			b.Set(fmt.Sprint("a", j), long)
		}
		a.Labels, a.Annotations = b.Labels(), labels.FromStrings("summary", long, "description", long, "action", long)
		alerts = append(alerts, a)
	}
	m := messageOf(alerts...)
	hook := newWebhookPayload(m, "")
	if len(hook.Alerts)+hook.TruncatedAlerts != 50 || hook.CommonLabels["alertname"] != "Crash" || !strings.Contains(m.text(), "and 48 more") {
		t.Errorf("%d alerts and %d truncated:\n%s", len(hook.Alerts), hook.TruncatedAlerts, m.text())
	}
	forHook, _ := json.Marshal(hook)
	forTeams, _ := json.Marshal(newTeamsPayload(m))
	if len(forHook) > 32<<10 || len(forTeams) > 28_000 {
		t.Errorf("%d bytes for a webhook, %d for Teams", len(forHook), len(forTeams))
	}
}

func TestPagerDutyResolvesItsIncident(t *testing.T) {
	inCluster(t, "pagerduty+http://pd.localhost/integration/"+routingKey+"/enqueue", func(c *cluster) {
		a, other := firing("shop", "a"), firing("bank", "a")
		c.evaluate(1, a)
		c.restart(0, 1)
		c.evaluate(1, a, other)
		c.evaluate(1, resolved(a), other)
		var events []pagerDutyEvent
		for _, r := range c.take() {
			e := decode[pagerDutyEvent](t, r)
			if r.URL.Path != "/v2/enqueue" || e.RoutingKey != routingKey || e.Payload.Severity != "critical" {
				t.Errorf("%s: %s", r.URL, r.body)
			}
			events = append(events, e)
		}
		if len(events) != 3 || events[0].Action != "trigger" || events[2].Action != "resolve" ||
			events[0].DedupKey != events[2].DedupKey || events[0].DedupKey == events[1].DedupKey {
			t.Errorf("events: %+v", events)
		}
	})
}
