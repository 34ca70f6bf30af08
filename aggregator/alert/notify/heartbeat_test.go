package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

const beatURL, beatAddress = "heartbeat+http://secret.localhost/secret?status=secret", "secret.localhost:80"

// A beating is a notifier whose file has a heartbeat.
type beating struct {
	t *testing.T
	mock
	*Notifier
	file     string
	registry *prometheus.Registry
	log      bytes.Buffer
	// stuck is set while the aggregator evaluates no rules.
	stuck atomic.Bool
}

func withHeartbeat(t *testing.T, urls string, test func(*beating)) {
	synctest.Test(t, func(t *testing.T) {
		b := &beating{t: t, file: receiversFile(t, urls), registry: prometheus.NewRegistry()}
		var err error
		b.Notifier, err = New(alert.Config{NotifyFile: b.file, Dial: b.dial}, nil, nil, slog.New(slog.NewTextHandler(&b.log, nil)), b.registry)
		if err != nil {
			t.Fatal(err)
		}
		evaluating := func() error {
			if b.stuck.Load() {
				return errors.New("no evaluation has finished")
			}
			return nil
		}
		start(t, b.Run)
		start(t, func(ctx context.Context) { b.RunHeartbeats(ctx, evaluating) })
		time.Sleep(beatEvery / 2)
		test(b)
	})
}

// expectBeats evaluates for some minutes, and checks the number of heartbeats in that time.
func (b *beating) expectBeats(minutes, want int, alerts ...alert.Alert) {
	b.t.Helper()
	for range minutes {
		b.Notify(alerts)
		time.Sleep(time.Minute)
	}
	synctest.Wait()
	got := 0
	for _, r := range b.take() {
		if r.address != beatAddress {
			continue
		}
		got++
		if r.Method != http.MethodGet || r.RequestURI != "/secret?status=secret" || len(r.body) > 0 {
			b.t.Errorf("got the request %s %s %q", r.Method, r.RequestURI, r.body)
		}
	}
	if got != want {
		b.t.Errorf("got %d heartbeats in %d minutes, want %d", got, minutes, want)
	}
}

func (b *beating) setDown(address string) {
	b.set(func() { b.down = map[string]bool{address: true} })
}

func (b *beating) expectOnPage(text string) {
	b.t.Helper()
	if page := fmt.Sprint(b.Page().Data()); !strings.Contains(page, text) {
		b.t.Errorf("the page lacks %q: %s", text, page)
	}
}

func TestHeartbeat(t *testing.T) {
	for name, test := range map[string]func(*beating){
		"continues with and without alerts": func(b *beating) {
			b.expectBeats(30, 30)
			b.expectBeats(30, 30, firing("shop", "a"))
		},
		"continues through a short failure of a receiver": func(b *beating) {
			for range 3 {
				b.setDown(hookAddress)
				a := firing("shop", "a")
				b.expectBeats(8, 8, a)
				b.setDown("")
				b.expectBeats(3, 3, resolved(a))
			}
		},
		"stops while no rule is evaluated": func(b *beating) {
			b.stuck.Store(true)
			b.expectBeats(5, 0)
			b.expectOnPage("sends no heartbeat: no evaluation")
			b.stuck.Store(false)
			b.expectBeats(2, 2)
		},
		"stops while a receiver fails": func(b *beating) {
			b.setDown(hookAddress)
			a := firing("shop", "a")
			b.expectBeats(20, 10, a)
			b.expectOnPage("sends no heartbeat: webhook-1")
			b.setDown("")
			time.Sleep(2 * time.Minute)
			b.take()
			b.expectBeats(2, 2, a)
		},
		"stops while a line is invalid": func(b *beating) {
			write(b.t, b.file, "htps://hook.localhost/\n"+beatURL)
			b.expectBeats(20, 10)
		},
		"stops when its line is removed": func(b *beating) {
			b.expectBeats(2, 2)
			write(b.t, b.file, hookURL)
			b.expectBeats(2, 0)
		},
		"reports its own failure without its URL, and resumes": func(b *beating) {
			b.setDown(beatAddress)
			b.expectBeats(20, 0)
			b.expectOnPage("heartbeat-2: connect: connection refused")
			metrics, _ := b.registry.Gather()
			shown := fmt.Sprint(b.log.String(), b.Page().Data(), metrics)
			if strings.Contains(shown, "secret") || strings.Count(shown, "cannot send a heartbeat") != 1 {
				b.t.Errorf("the log, the page and the metrics are %s", shown)
			}
			b.setDown("")
			b.expectBeats(1, 1)
		},
	} {
		t.Run(name, func(t *testing.T) { withHeartbeat(t, hookURL+"\n"+beatURL, test) })
	}
}

func TestNoHeartbeatWithoutAReceiver(t *testing.T) {
	withHeartbeat(t, beatURL, func(b *beating) { b.expectBeats(20, 0, firing("shop", "a")) })
}

func TestTestMessageSendsOneHeartbeat(t *testing.T) {
	server := &mock{}
	err := testReceivers(t.Context(), receiversFile(t, beatURL+"\n  header: Authorization: Bearer secret"), nil, server.dial, io.Discard)
	got := server.take()
	if err != nil || len(got) != 1 || got[0].Header.Get("Authorization") != "Bearer secret" {
		t.Errorf("got the requests %v and the error %v", got, err)
	}
}

func TestHeartbeatAndLimitedReceivers(t *testing.T) {
	team := limitedTo(`{namespace="shop"}`)
	for name, tt := range map[string]struct {
		urls  string
		beats int
	}{
		"beside a receiver that works": {team + "http://main.localhost/\n", 20},
		"as the only destination":      {team, 10},
	} {
		t.Run(name, func(t *testing.T) {
			withHeartbeat(t, tt.urls+beatURL, func(b *beating) {
				b.setDown(hookAddress)
				b.expectBeats(20, tt.beats, firing("shop", "a"))
			})
		})
	}
}

func TestHeartbeatAndRejectedAlerts(t *testing.T) {
	both := []string{"poison", "other"}
	for name, tt := range map[string]struct {
		rejected string
		pods     []string
		stops    bool
	}{
		"one of two":     {"poison", both, false},
		"the only alert": {"poison", both[:1], false},
		"all alerts":     {"Crash", both, true},
		"all requests":   {"", both[:1], true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &mock{respond: func(body string) int {
					if strings.Contains(body, tt.rejected) {
						return http.StatusBadRequest
					}
					return http.StatusOK
				}}
				n := startNotifier(t, alert.Config{Alertmanagers: []string{"http://127.0.0.1:9093"}, Dial: server.dial}, nil)
				var alerts []alert.Alert
				for _, pod := range tt.pods {
					alerts = append(alerts, firing("shop", pod))
				}
				n.Notify(alerts)
				h := &heartbeats{destinations: n.alertDestinations}
				var err error
				for range 2 {
					time.Sleep(maxFailure)
					err = h.checkDelivery()
				}
				if (err != nil) != tt.stops || n.Destinations()[0].Error == "" {
					t.Errorf("got the error %v and the destinations %+v", err, n.Destinations())
				}
			})
		})
	}
}

func TestWarningsOfARunningAggregator(t *testing.T) {
	withHeartbeat(t, limitedTo(`{namespace="Shop"}`)+beatURL, func(b *beating) {
		b.set(func() { b.body = "OK (not found)" })
		b.expectBeats(20, 20)
		b.expectOnPage("heartbeat-2: the service has no check")
		b.expectOnPage("webhook-1: match 1: no namespace can have")
		if n := strings.Count(b.log.String(), "selector cannot match"); n != 1 {
			t.Errorf("the log has %d warnings of the selector", n)
		}

		write(t, b.file, limitedTo(`{namespace="shop"}`)+beatURL)
		b.set(func() { b.body = "OK (rate limited)" })
		b.expectBeats(2, 2)
		b.expectOnPage("{[] ")
	})
}
