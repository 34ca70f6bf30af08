package notify

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A kind is a service that receives direct messages.
type kind string

const (
	webhook   kind = "webhook"
	slack     kind = "slack"
	teams     kind = "teams"
	pagerDuty kind = "pagerduty"
	email     kind = "email"
	// A heartbeat gets no messages, only the requests of [heartbeats].
	heartbeat kind = "heartbeat"
)

const (
	// routingKeyLength is the length of PagerDuty's integration keys.
	routingKeyLength = 32
)

// A receiver is a destination of direct messages.
type receiver struct {
	kind kind
	// name is for people, such as slack-1.
	name string
	// id identifies the receiver in the ledger. It is a hash of the URL without user and password,
	// so a corrected password keeps the waiting messages. It lacks [onlyPrefix] too.
	id  string
	url *url.URL
	// routingKey is set for PagerDuty, and mailbox for e-mail.
	routingKey string
	mailbox    *mailbox
	// header holds further headers of HTTP requests.
	header http.Header
	// minLevel is the level below which the receiver gets no alerts.
	minLevel alert.Level
	// isLimited is set by [onlyPrefix] or by the option match. The receiver then gets only the groups that any of matches selects.
	isLimited, hasOnlyPrefix bool
	matches                  []model.Matchers
}

// readByPeople reports whether the receiver accepts a digest in place of single messages.
func (r *receiver) readByPeople() bool { return r.kind != webhook && r.kind != pagerDuty }

func (r *receiver) send(ctx context.Context, dial dialFunc, m *message) error {
	client := newClient(dial, responseTimeout)
	switch r.kind {
	case slack:
		return postJSON(ctx, client, r.url, r.header, newSlackPayload(m))
	case teams:
		return postJSON(ctx, client, r.url, r.header, newTeamsPayload(m))
	case pagerDuty:
		return postJSON(ctx, client, r.url, r.header, newPagerDutyEvent(m, r.routingKey))
	case email:
		return r.mailbox.send(ctx, dial, r.id, m)
	}
	return postJSON(ctx, client, r.url, r.header, newWebhookPayload(m, r.name))
}

var errRateLimited = errors.New("the service ignored the request, because it gets too many; try again in a minute")

// maxPingResponse is how much of a heartbeat's response is read, in bytes.
const maxPingResponse = 4 << 10

// ping requests the URL of a heartbeat, and returns the start of the response. GET is the method that Healthchecks,
// Dead Man's Snitch and Uptime Kuma all accept.
func (r *receiver) ping(ctx context.Context, dial dialFunc) ([]byte, error) {
	response, err := send(ctx, newClient(dial, sendTimeout), http.MethodGet, r.url, r.header, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxPingResponse))
	// Healthchecks.io reports these failures with the status 200: https://healthchecks.io/docs/http_api/
	switch strings.TrimSpace(string(body)) {
	case "OK (not found)":
		return nil, errors.New("the service has no check with this URL, so nothing watches the cluster")
	case "OK (rate limited)":
		return nil, errRateLimited
	}
	var result struct{ OK *bool }
	if json.Unmarshal(body, &result) == nil && result.OK != nil && !*result.OK {
		return nil, errors.New(`the service responds with "ok": false; check the URL, and that its check is active`)
	}
	return body, nil
}

// htmlPage matches a whole web page. Content-Type is no evidence, because many servers send any text as text/html.
var htmlPage = regexp.MustCompile(`(?is)^\W*<(.*<)?(!doctype html|html|head|body|form|meta|script)[\s>]`)

// testPing is like [receiver.ping], but also fails for a web page. The regular heartbeat accepts a page, because it may
// come from a service that works.
func (r *receiver) testPing(ctx context.Context, dial dialFunc) error {
	body, err := r.ping(ctx, dial)
	if htmlPage.Match(body) {
		return errors.New("the response is a web page, such as a login form; use the URL that the service shows for pings, and check that the ping arrives")
	}
	return err
}

// parseReceiver parses a URL. Its errors do not quote it.
func parseReceiver(text string) (*receiver, error) {
	if strings.ContainsRune(text, 0) {
		return nil, errors.New("the line contains zero bytes, as UTF-16 without a byte order mark does; save the file as UTF-8")
	}
	if strings.ContainsFunc(text, unicode.IsSpace) {
		return nil, errors.New("the URL contains a space; write one URL per line")
	}
	if !strings.Contains(text, "://") {
		return nil, errors.New("not a URL; start with https://, smtp://, or pagerduty:// for an integration key")
	}
	text, isLimited := strings.CutPrefix(text, onlyPrefix)
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return nil, errors.New("the URL is malformed; percent-encode characters such as / # ? % in a password")
	}
	r := &receiver{url: u, header: http.Header{}, isLimited: isLimited, hasOnlyPrefix: isLimited}
	anonymous := *u
	anonymous.User = nil
	sum := sha256.Sum256([]byte(anonymous.String()))
	r.id = hex.EncodeToString(sum[:6])

	switch u.Scheme {
	case "smtp", "smtps":
		r.kind = email
		r.mailbox, err = parseMailbox(u)
		return r, err
	case "pagerduty":
		r.kind, r.url = pagerDuty, &url.URL{Scheme: "https", Host: "events.pagerduty.com", Path: "/integration/" + u.Host + "/enqueue"}
	case "http", "https":
		if strings.HasPrefix(u.Path, "/triggers/") && kindOfHost(u.Hostname()) == slack {
			return nil, errors.New("this URL starts a workflow of Slack; create an incoming webhook instead")
		}
		r.kind = kindOfHost(u.Hostname())
	default:
		prefix, scheme, _ := strings.Cut(u.Scheme, "+")
		if !slices.Contains([]kind{webhook, slack, teams, pagerDuty, heartbeat}, kind(prefix)) || scheme != "http" && scheme != "https" {
			return nil, errors.New("unknown scheme; use the https:// URL that the service shows, smtp://, smtps:// or pagerduty://")
		}
		r.kind, u.Scheme = kind(prefix), scheme
	}
	if r.kind == heartbeat && isLimited {
		return nil, errors.New("a heartbeat gets no alerts, so it has no prefix " + onlyPrefix)
	}
	if r.kind == pagerDuty {
		prefix, key, _ := strings.Cut(strings.TrimSuffix(r.url.Path, "/enqueue"), "/integration/")
		if len(key) != routingKeyLength {
			return nil, fmt.Errorf("the integration key of PagerDuty must have %d characters; use pagerduty://KEY or https://events.pagerduty.com/integration/KEY/enqueue", routingKeyLength)
		}
		r.routingKey, r.url.Path = key, prefix+"/v2/enqueue"
	}
	return r, nil
}

// kindOfHost recognizes the hosts in the URLs that the services issue.
func kindOfHost(host string) kind {
	for _, known := range []struct {
		domain string
		kind   kind
	}{
		{"hooks.slack.com", slack}, {"hooks.slack-gov.com", slack},
		{"api.powerplatform.com", teams}, {"logic.azure.com", teams}, {"webhook.office.com", teams},
		{"events.pagerduty.com", pagerDuty}, {"events.eu.pagerduty.com", pagerDuty},
	} {
		if strings.HasSuffix("."+strings.ToLower(host), "."+known.domain) {
			return known.kind
		}
	}
	return webhook
}
