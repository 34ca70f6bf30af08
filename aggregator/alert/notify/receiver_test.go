package notify

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

const routingKey = "0123456789abcdef0123456789secret"

// utf16LE encodes ASCII text, without a byte order mark.
func utf16LE(text string) string {
	return strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

func TestReadReceivers(t *testing.T) {
	for _, c := range []struct{ text, names, err string }{
		{"https://hooks.slack.com/services/T/B/secret\n", "slack-1", ""},
		{"\ufeff# ours\r\n\r\n  \"https://example.com/secret\"  # ops\r\nhttp://hook/secret\r\nhttp://hook/secret", "webhook-1 webhook-2", ""},
		{"https://hooks.slack.com.example.com/secret", "webhook-1", ""},
		{"https://prod-1.westus.logic.azure.com:443/workflows/1?sig=secret\nhttps://a.b.environment.api.powerplatform.com/x?sig=secret", "teams-1 teams-2", ""},
		{"pagerduty://" + routingKey + "\nhttps://events.eu.pagerduty.com/integration/" + routingKey + "/enqueue", "pagerduty-1 pagerduty-2", ""},
		{"smtp://me@example.com:secret@mail?from=a@example.com&to=b+c@example.com,d@example.com", "email-1", ""},
		{"slack+https://chat.example.com/secret\nsecret", "slack-1", "line 2: not a URL"},
		{"https://events.pagerduty.com/v2/enqueue", "", "integration key"},
		{"https://hooks.slack.com/triggers/secret", "", "incoming webhook"},
		{"http://a/secret\nheartbeat+http://a/secret", "webhook-1 heartbeat-2", ""},
		{"heartbeat+https://a/secret\nmin-severity: warning", "heartbeat-1", "no option min-severity"},
		{"secret://secret", "", "unknown scheme"},
		{"http://a/secret http://b/secret", "", "one URL per line"},
		{"smtp://me:secret/x@mail?from=a@example.com", "", "percent-encode"},
		{"smtp://me:secret@mail?from=a@example.com", "", "parameter to"},
		{"smtp://mail?to=a@example.com&from=secret%0D%0ABcc:x@example.com", "", "parameter from"},
		{"smtp://mail?secret=1", "", "unknown parameter"},
		{"\xff\xfe" + utf16LE("http://a/secret\r\nhttp://b/secret\r\n"), "webhook-1 webhook-2", ""},
		{utf16LE("http://a/secret"), "", "save the file as UTF-8"},
		{"- http://a/secret\n  -  'http://b/secret'", "webhook-1 webhook-2", ""},
		{"\u00a0http://a/secret\u00a0# ops\nmin-severity:\u00a0warning", "webhook-1", ""},
		{"http://a/secret\u00a0http://b/secret", "", "one URL per line"},
		{"# nothing\n", "", "has no URL"},
		{strings.Repeat("secret", maxFile), "", "larger than"},
	} {
		receivers, err := readReceivers(receiversFile(t, c.text))
		var names []string
		for _, r := range receivers {
			names = append(names, r.name)
		}
		if got := strings.Join(names, " "); got != c.names || (err == nil) != (c.err == "") ||
			err != nil && (!strings.Contains(err.Error(), c.err) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%.80q: got %q, %v; want %q, %q", c.text, got, err, c.names, c.err)
		}
	}
}

func TestMountedSecret(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "..data"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "b"} {
		write(t, filepath.Join(dir, "..data", key), "http://hook/"+key)
		if err := os.Symlink(filepath.Join("..data", key), filepath.Join(dir, key)); err != nil {
			t.Fatal(err)
		}
	}
	if receivers, err := readReceivers(dir); len(receivers) != 2 || err != nil {
		t.Errorf("%d receivers, %v", len(receivers), err)
	}
}

func TestErrorsOmitTheURL(t *testing.T) {
	at := map[string]bool{"secret.localhost:80": true}
	for want, server := range map[string]*mock{
		"connection refused":                     {down: at},
		"did not respond in time":                {hanging: at},
		"HTTP 404 Not Found; check the URL":      {status: 404, body: "Cannot POST /secret"},
		"HTTP 403 Forbidden; check the URL":      {status: 403, body: "secret"},
		"HTTP 404 Not Found (channel_not_found)": {status: 404, body: "channel_not_found"},
		"redirects are not followed":             {status: 302},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := testReceivers(t.Context(), receiversFile(t, "http://secret:secret@secret.localhost/secret?secret"), nil, server.dial, io.Discard)
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestOptionsOfReceivers(t *testing.T) {
	const a, token = "http://a.localhost/\n", "  header: Authorization: Bearer secret\n"
	for _, c := range []struct{ name, text, headers, err string }{
		{name: "a token", text: a + token, headers: "map[Authorization:[Bearer secret]]"},
		{name: "quotes and CRLF", text: a + "header: 'x-key:a:b='\r\n\tHeader = X-Two: \"2\"\r\n", headers: `map[X-Key:[a:b=] X-Two:["2"]]`},
		{name: "a list with no-break spaces", text: "- " + a + "  - header:\u00a0Authorization: Bearer\u00a0secret", headers: "map[Authorization:[Bearer secret]]"},
		{name: "after a list's URL in a comment", text: a + "- # http://b.localhost/\n" + token, err: "line 3: an option must follow"},
		{name: "after a URL in an indented comment", text: a + "  # - http://b.localhost/\n" + token, err: "line 3: an option must follow"},
		{name: "after a remark with a link", text: a + "  # see http://b.localhost/\n" + token, headers: "map[Authorization:[Bearer secret]]"},
		{name: "after an invalid URL", text: a + "htps://b.localhost/\n" + token, err: "line 3: an option must follow"},
		{name: "after a URL in a comment", text: a + "# http://b.localhost/\n" + token, err: "line 3: an option must follow"},
		{name: "without the option's name", text: a + "Authorization: Bearer secret", err: "unknown option"},
		{name: "without a name", text: a + "header: Bearer secret", err: "NAME: VALUE"},
		{name: "an invalid name", text: a + "header: Bearer secret: x", err: "name of the header"},
		{name: "an unknown severity", text: a + "min-severity: secret", err: "must be info, warning"},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := &mock{}
			file := receiversFile(t, c.text)
			receivers, _ := readReceivers(file)
			err := testReceivers(t.Context(), file, nil, server.dial, io.Discard)
			if (err == nil) != (c.err == "") || err != nil && (!strings.Contains(err.Error(), c.err) || strings.Contains(err.Error(), "secret")) {
				t.Errorf("got the error %v, want %q", err, c.err)
			}
			if got := fmt.Sprint(receivers[0].header); got != cmp.Or(c.headers, "map[]") {
				t.Errorf("got the headers %s, want %s", got, c.headers)
			}
			if got := server.take()[0].Header.Get("Authorization"); got != receivers[0].header.Get("Authorization") {
				t.Errorf("the request has the authorization %q", got)
			}
		})
	}
}
