package notify

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// A kind is a service that receives direct messages.
type kind string

const (
	webhook   kind = "webhook"
	slack     kind = "slack"
	teams     kind = "teams"
	pagerDuty kind = "pagerduty"
	email     kind = "email"
)

const (
	// maxReceivers bounds the requests for one message. More receivers need an Alertmanager's routing.
	maxReceivers = 16
	// maxFile bounds a file of receivers, in bytes. A URL of Teams has about 300.
	maxFile = 64 << 10
	// routingKeyLength is the length of PagerDuty's integration keys.
	routingKeyLength = 32
)

// A receiver is a destination of direct messages.
type receiver struct {
	kind kind
	// name is for people, such as slack-1.
	name string
	// id identifies the receiver in the ledger. It is a hash of the URL without user and password,
	// so a corrected password keeps the waiting messages.
	id  string
	url *url.URL
	// routingKey is set for PagerDuty, and mailbox for e-mail.
	routingKey string
	mailbox    *mailbox
}

// readByPeople reports whether the receiver accepts a digest in place of single messages.
func (r *receiver) readByPeople() bool { return r.kind != webhook && r.kind != pagerDuty }

func (r *receiver) send(ctx context.Context, dial dialFunc, m *message) error {
	client := newClient(dial)
	switch r.kind {
	case slack:
		return postJSON(ctx, client, r.url, newSlackPayload(m))
	case teams:
		return postJSON(ctx, client, r.url, newTeamsPayload(m))
	case pagerDuty:
		return postJSON(ctx, client, r.url, newPagerDutyEvent(m, r.routingKey))
	case email:
		return r.mailbox.send(ctx, dial, m)
	}
	return postJSON(ctx, client, r.url, newWebhookPayload(m, r.name))
}

// readReceivers reads a file, or all files of a directory such as a mounted Secret. It returns the
// valid receivers even if there is an error.
func readReceivers(path string) ([]*receiver, error) {
	files := []string{path}
	if entries, err := os.ReadDir(path); err == nil {
		files = nil
		for _, e := range entries {
			if !strings.HasPrefix(e.Name(), ".") { // the kubelet's own directories
				files = append(files, filepath.Join(path, e.Name()))
			}
		}
	}
	var (
		receivers []*receiver
		errs      []error
	)
	for _, file := range files {
		text, err := readFile(file)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
			line, _, _ = strings.Cut(strings.ReplaceAll(line, "\t", " "), " #")
			line = strings.TrimSpace(line)
			if line == "" || line[0] == '#' {
				continue
			}
			r, err := parseReceiver(strings.Trim(line, `"'<>`))
			switch {
			case err != nil:
				errs = append(errs, fmt.Errorf("%s, line %d: %w", file, i+1, err))
			case !slices.ContainsFunc(receivers, func(other *receiver) bool { return other.id == r.id }):
				r.name = fmt.Sprintf("%s-%d", r.kind, len(receivers)+1)
				receivers = append(receivers, r)
			}
		}
	}
	errs = errs[:min(len(errs), maxReceivers)]
	if len(receivers) > maxReceivers {
		errs = append(errs, fmt.Errorf("%s has %d receivers, and only the first %d are used", path, len(receivers), maxReceivers))
		receivers = receivers[:maxReceivers]
	}
	if len(receivers) == 0 && len(errs) == 0 {
		return nil, fmt.Errorf("%s has no URL; check that the Secret exists in Rollcall's namespace", path)
	}
	return receivers, errors.Join(errs...)
}

func readFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if len(content) > maxFile {
		return "", fmt.Errorf("%s is larger than %d KiB", path, maxFile>>10)
	}
	return string(content), err
}

// parseReceiver parses a URL. Its errors do not quote it.
func parseReceiver(text string) (*receiver, error) {
	if strings.ContainsFunc(text, unicode.IsSpace) {
		return nil, errors.New("the URL contains a space; write one URL per line")
	}
	if !strings.Contains(text, "://") {
		return nil, errors.New("not a URL; start with https://, smtp://, or pagerduty:// for an integration key")
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return nil, errors.New("the URL is malformed; percent-encode characters such as / # ? % in a password")
	}
	r := &receiver{url: u}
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
		if !slices.Contains([]kind{webhook, slack, teams, pagerDuty}, kind(prefix)) || scheme != "http" && scheme != "https" {
			return nil, errors.New("unknown scheme; use the https:// URL that the service shows, smtp://, smtps:// or pagerduty://")
		}
		r.kind, u.Scheme = kind(prefix), scheme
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
