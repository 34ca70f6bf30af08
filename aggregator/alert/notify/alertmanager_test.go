package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

func TestAlertmanager(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &mock{}
		a, err := newAlertmanager(1, "http://me:secret@localhost:9093/prefix/", &alert.Config{}, server.dial, counters(), discard())
		if err != nil || a.public != "http://localhost:9093/prefix/api/v2/alerts" {
			t.Fatal(a, err)
		}
		a.lookup = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1", "127.0.0.2"}, nil }
		start(t, a.run)
		var alerts []alert.Alert
		for i := range batchSize + 1 {
			alerts = append(alerts, firing("shop", fmt.Sprint(i)))
		}
		step := func(name string, alerts []alert.Alert, wait time.Duration, want int) []request {
			t.Helper()
			if alerts != nil {
				a.inbox.put(&view{alerts, time.Now()})
			}
			time.Sleep(wait)
			requests := server.take()
			if len(requests) != want {
				t.Fatalf("%s: %d requests, want %d", name, len(requests), want)
			}
			return requests
		}

		began, received := time.Now(), map[string]int{}
		for _, r := range step("first", alerts, 30*time.Second, 4) {
			posted := decode[[]postedAlert](t, r)
			received[r.address] += len(posted)
			if _, password, _ := r.BasicAuth(); password != "secret" || r.URL.Path != "/prefix/api/v2/alerts" ||
				!posted[0].StartsAt.Equal(began) || !posted[0].EndsAt.Equal(began.Add(6*time.Minute)) {
				t.Errorf("%s: %+v", r.URL, posted[0])
			}
		}
		if received["127.0.0.1:9093"] != len(alerts) || received["127.0.0.2:9093"] != len(alerts) {
			t.Errorf("alerts by instance: %v", received)
		}
		step("unchanged", alerts, 30*time.Second, 0)
		step("resent", alerts, time.Second, 4)

		restored := firing("shop", "restored")
		restored.Unconfirmed = true
		step("an unconfirmed alert is omitted", []alert.Alert{restored}, time.Second, 0)

		server.set(func() { server.down = map[string]bool{"127.0.0.1:9093": true} })
		step("one instance is down", alerts[:1], time.Second, 1)
		server.set(func() { server.status = 503 })
		end := resolved(alerts[0])
		step("both fail", []alert.Alert{end}, 10*time.Minute, 0)
		if s := a.status.Load(); s.Error == "" || strings.Contains(s.Error, "secret") {
			t.Errorf("status %+v", s)
		}
		server.set(func() { server.status = 200 })
		if posted := decode[[]postedAlert](t, step("retried", nil, 2*maxBackoff, 1)[0]); !posted[0].EndsAt.Equal(end.ResolvedAt) {
			t.Errorf("resolved alert: %+v", posted)
		}
	})
}

func TestInvalidAlertKeepsNoOtherFromAlertmanager(t *testing.T) {
	server := &mock{respond: func(body string) int {
		if strings.Contains(body, "poison") {
			return http.StatusUnprocessableEntity
		}
		return http.StatusOK
	}}
	dir := t.TempDir()
	write(t, filepath.Join(dir, "Authorization"), "Bearer secret\n")
	a, err := newAlertmanager(1, "http://127.0.0.1:9093", &alert.Config{AlertmanagerHeaders: dir}, server.dial, counters(), discard())
	if err != nil {
		t.Fatal(err)
	}
	alerts := []alert.Alert{firing("shop", "poison")}
	for i := range 2 * batchSize {
		alerts = append(alerts, firing("shop", fmt.Sprint(i)))
	}
	err = a.post(t.Context(), &view{alerts, time.Now()})
	accepted := 0
	for _, r := range server.take() {
		accepted += len(decode[[]postedAlert](t, r))
		if got := r.Header.Get("Authorization"); got != "Bearer secret" {
			t.Errorf("the request has the authorization %q", got)
		}
	}
	if accepted != len(alerts)-1 || !errors.Is(err, errRejected) {
		t.Errorf("%d of %d alerts were accepted: %v", accepted, len(alerts), err)
	}
}

func TestAlertmanagerThatRefusesEverythingGetsFewRequests(t *testing.T) {
	for _, status := range []int{400, 403} {
		synctest.Test(t, func(t *testing.T) {
			server := &mock{status: status}
			a, err := newAlertmanager(1, "http://127.0.0.1:9093", &alert.Config{}, server.dial, counters(), discard())
			if err != nil {
				t.Fatal(err)
			}
			alerts := slices.Repeat([]alert.Alert{firing("shop", "a")}, 2*batchSize)
			err = a.post(t.Context(), &view{alerts, time.Now()})
			if err == nil || server.attempts > 2 {
				t.Errorf("status %d: %d requests, and the error %v", status, server.attempts, err)
			}
		})
	}
}

func TestPageLink(t *testing.T) {
	const page = "https://rollcall.example/"
	for link, want := range map[string]string{
		page + "#/pod/shop/a\n": page + "#/pod/shop/a", page + "#/pod/\nshop": page, page + "#/%zz": page, "https://other.example/": page,
	} {
		if got := pageLink(&alert.Alert{Annotations: labels.FromStrings("link", link)}, page); got != want {
			t.Errorf("%q becomes %q, want %q", link, got, want)
		}
	}
}

// A real Alertmanager merges the alerts of two aggregators. Its webhook also shows that ours has
// the same fields.
func TestRealAlertmanager_Slow(t *testing.T) {
	testenv.Slow(t, "runs Alertmanager")
	program, err := exec.LookPath("prometheus-alertmanager")
	if err != nil {
		testenv.Missing(t, err)
	}
	type payload map[string]json.RawMessage
	messages := make(chan payload, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var p payload
		if err := json.NewDecoder(r.Body).Decode(&p); err != nil {
			t.Error(err)
		}
		messages <- p
	}))
	defer hook.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address, dir := listener.Addr().String(), t.TempDir()
	_ = listener.Close()
	write(t, filepath.Join(dir, "config"), `{route: {receiver: hook, group_by: [alertname], group_wait: 1s, group_interval: 1s},
  receivers: [{name: hook, webhook_configs: [{url: "`+hook.URL+`"}]}]}`)
	cmd := exec.Command(program, "--config.file="+filepath.Join(dir, "config"), "--storage.path="+dir,
		"--cluster.listen-address=", "--web.listen-address="+address, "--web.route-prefix=/am", "--web.external-url=http://"+address+"/am")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()

	var senders []*Notifier
	for range 2 {
		n, err := New(alert.Config{Alertmanagers: []string{"http://" + address + "/am"}, ExternalURL: "https://rollcall.example"}, nil, nil, discard(), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		defer start(t, n.Run)()
		senders = append(senders, n)
	}
	a := firing("shop", markup)
	a.Annotations = labels.FromStrings("link", "https://rollcall.example/#/ns/shop\n")
	ours, _ := json.Marshal(newWebhookPayload(messageOf(a), "hook"))
	for _, want := range []string{"firing", "resolved"} {
		if want == "resolved" {
			a = resolved(a)
		}
		for _, n := range senders {
			n.Notify([]alert.Alert{a}) // the first attempts precede Alertmanager's start
		}
		select {
		case p := <-messages:
			var alerts []payload
			if err := json.Unmarshal(p["alerts"], &alerts); err != nil || len(alerts) != 1 || string(p["status"]) != `"`+want+`"` {
				t.Fatalf("got %s, want one %s alert", p, want)
			}
			for _, fields := range slices.Concat(alerts, []payload{p}) {
				for name := range fields {
					if !strings.Contains(string(ours), `"`+name+`":`) {
						t.Errorf("our webhook lacks the field %s", name)
					}
				}
			}
		case <-time.After(2 * time.Minute):
			t.Fatalf("no %s message: %+v", want, senders[0].Destinations())
		}
	}
	// postAll relies on this.
	am := senders[0].alertmanagers[0]
	if err := postJSON(t.Context(), newClient(am.dial, sendTimeout), am.url, nil, []postedAlert{}); err != nil {
		t.Errorf("a request without alerts: %v", err)
	}
}
