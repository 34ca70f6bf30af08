package notify

import (
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

// A webhookPayload is version 4 of Alertmanager's webhook, with a title and a text in addition.
type webhookPayload struct {
	Version           string            `json:"version"`
	GroupKey          string            `json:"groupKey"`
	TruncatedAlerts   int               `json:"truncatedAlerts"`
	Status            string            `json:"status"`
	Receiver          string            `json:"receiver"`
	GroupLabels       map[string]string `json:"groupLabels"`
	CommonLabels      map[string]string `json:"commonLabels"`
	CommonAnnotations map[string]string `json:"commonAnnotations"`
	// ExternalURL is empty, because receivers take it for the address of an Alertmanager.
	ExternalURL string        `json:"externalURL"`
	Alerts      []listedAlert `json:"alerts"`
	Title       string        `json:"title"`
	Message     string        `json:"message"`
}

func newWebhookPayload(m *message, receiver string) webhookPayload {
	p := webhookPayload{
		Version: "4", GroupKey: m.Key, Status: status(m.Firing > 0), Receiver: receiver, GroupLabels: m.Labels,
		Alerts: slices.Clone(m.Alerts), Title: m.title(), Message: m.text(),
	}
	if len(p.Alerts) == 0 {
		// Receivers expect an alert, so one stands for the group.
		a := listedAlert{Status: p.Status, StartsAt: m.At, Fingerprint: m.Key}
		if m.Firing == 0 {
			a.EndsAt = m.At
		}
		p.Alerts = []listedAlert{a}
	}
	for i := range p.Alerts {
		if a := &p.Alerts[i]; a.Labels == nil {
			a.Labels, a.Annotations = m.Labels, map[string]string{}
		}
	}
	p.TruncatedAlerts = max(0, m.Firing+m.Ended-len(p.Alerts))
	p.CommonLabels, p.CommonAnnotations = maps.Clone(p.Alerts[0].Labels), maps.Clone(p.Alerts[0].Annotations)
	for _, a := range p.Alerts[1:] {
		maps.DeleteFunc(p.CommonLabels, func(name, value string) bool { return a.Labels[name] != value })
		maps.DeleteFunc(p.CommonAnnotations, func(name, value string) bool { return a.Annotations[name] != value })
	}
	return p
}

// A slackPayload is a message for an incoming webhook, with formatting and previews turned off.
type slackPayload struct {
	Text        string `json:"text"`
	Markdown    bool   `json:"mrkdwn"`
	UnfurlLinks bool   `json:"unfurl_links"`
	UnfurlMedia bool   `json:"unfurl_media"`
}

func newSlackPayload(m *message) slackPayload {
	// Mentions and links with a label need angle brackets. Slack decodes these three entities only.
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	return slackPayload{Text: escape.Replace(m.title() + "\n" + m.text())}
}

// A teamsPayload is a message with an Adaptive Card, which the webhooks of Workflows accept.
type teamsPayload struct {
	Type        string            `json:"type"`
	Attachments []teamsAttachment `json:"attachments"`
}

type teamsAttachment struct {
	ContentType string      `json:"contentType"`
	Content     cardElement `json:"content"`
}

// A cardElement is a card or one of its parts.
type cardElement struct {
	Type    string        `json:"type"`
	Version string        `json:"version,omitempty"`
	Body    []cardElement `json:"body,omitempty"`
	Actions []cardElement `json:"actions,omitempty"`
	Inlines []cardElement `json:"inlines,omitempty"`
	Text    string        `json:"text,omitempty"`
	Weight  string        `json:"weight,omitempty"`
	Title   string        `json:"title,omitempty"`
	URL     string        `json:"url,omitempty"`
}

func newTeamsPayload(m *message) teamsPayload {
	// Unlike a TextBlock, a TextRun is not Markdown.
	paragraph := func(text, weight string) cardElement {
		return cardElement{Type: "RichTextBlock", Inlines: []cardElement{{Type: "TextRun", Text: text, Weight: weight}}}
	}
	card := cardElement{Type: "AdaptiveCard", Version: "1.2", Body: []cardElement{paragraph(m.title(), "Bolder")}}
	for _, line := range m.lines() {
		card.Body = append(card.Body, paragraph(line, ""))
	}
	if link := m.link(); link != "" {
		card.Actions = []cardElement{{Type: "Action.OpenUrl", Title: "Open in Rollcall", URL: link}}
	}
	return teamsPayload{Type: "message", Attachments: []teamsAttachment{{ContentType: "application/vnd.microsoft.card.adaptive", Content: card}}}
}

// A pagerDutyEvent is an event of the Events API v2. Events with the same DedupKey concern the
// same incident.
type pagerDutyEvent struct {
	RoutingKey string `json:"routing_key"`
	Action     string `json:"event_action"`
	DedupKey   string `json:"dedup_key"`
	Client     string `json:"client"`
	ClientURL  string `json:"client_url,omitempty"`
	Payload    struct {
		Summary  string `json:"summary"`
		Source   string `json:"source"`
		Severity string `json:"severity"`
		Details  struct {
			Alerts string `json:"alerts"`
		} `json:"custom_details"`
	} `json:"payload"`
}

func newPagerDutyEvent(m *message, routingKey string) pagerDutyEvent {
	e := pagerDutyEvent{RoutingKey: routingKey, Action: "trigger", DedupKey: "rollcall-" + m.Key, Client: "Rollcall", ClientURL: m.link()}
	if m.Firing == 0 {
		e.Action = "resolve"
	}
	e.Payload.Summary, e.Payload.Source, e.Payload.Details.Alerts = pagerDutySummary(m), "Rollcall", m.text()
	if m.Shared {
		e.Payload.Details.Alerts = sharedNote + "\n" + m.text()
	}
	e.Payload.Severity = alert.LevelOf(m.Severity).String()
	return e
}

const (
	// maxSummary is PagerDuty's limit of a summary, in bytes.
	maxSummary = 1024
	sharedNote = "This incident is shared: further workloads may join it without a new page. For all of them, run kubectl rollcall alerts."
)

// pagerDutySummary returns the title with the cause, because a call or a text message has only the summary.
func pagerDutySummary(m *message) string {
	if m.Shared {
		return m.title() + ": shared incident for several workloads"
	}
	// One description does not stand for several objects.
	if m.Firing > 1 && !m.isIncident() {
		return m.title()
	}
	for _, a := range m.Alerts {
		if description := a.Annotations["description"]; description != "" && a.isCurrent() {
			return oneLine(m.title()+": "+description, maxSummary)
		}
	}
	return m.title()
}
