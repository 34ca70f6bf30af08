package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

func startNotifier(t *testing.T, cfg alert.Config, index *silence.Index) *Notifier {
	n := newNotifier(t, cfg, index)
	start(t, n.Run)
	return n
}

func newNotifier(t *testing.T, cfg alert.Config, index *silence.Index) *Notifier {
	n, err := New(cfg, nil, index, discard(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// recipeConfig returns the configuration in the values for Alertmanager's chart, with short waits. Each receiver but the
// last posts to its name below a URL.
func recipeConfig(t *testing.T, hooks string) string {
	text, err := os.ReadFile("../../../manifests/recipes/alertmanager-values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	edited := strings.NewReplacer(
		"group_wait: 30s", "group_wait: 1s\n    group_interval: 1s",
		"- name: people", fmt.Sprintf("- {name: people, webhook_configs: [{url: '%s/people'}]}", hooks),
		"- name: heartbeat", fmt.Sprintf("- {name: heartbeat, webhook_configs: [{url: '%s/heartbeat'}]}", hooks),
	).Replace(string(text))
	var values struct{ Config json.RawMessage }
	if err := yaml.Unmarshal([]byte(edited), &values); err != nil {
		t.Fatal(err)
	}
	return string(values.Config)
}

// A realMirror is a real Alertmanager, and the messages that it sends.
type realMirror struct {
	t        *testing.T
	url      string
	messages chan string
}

// ServeHTTP describes a message by its path and its pods.
func (m *realMirror) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct{ Alerts []postedAlert }
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		m.t.Error(err)
	}
	var pods []string
	for _, a := range message.Alerts {
		pods = append(pods, a.Labels["pod"]+a.Labels["sender"])
	}
	slices.Sort(pods)
	m.messages <- r.URL.Path + " " + strings.Join(pods, ",")
}

// post is one post of a new aggregator. It waits until Alertmanager has started.
func (m *realMirror) post(index *silence.Index, mirrors bool, alerts ...alert.Alert) {
	m.t.Helper()
	n := newNotifier(m.t, alert.Config{Alertmanagers: []string{m.url}, AlertmanagerSilences: mirrors}, index)
	a := n.alertmanagers[0]
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) { // It polls another process.
		if a.postAll(ctx, newClient(a.dial, sendTimeout), nil, &view{[]alert.Alert{resolved(firing("other", "probe"))}, time.Now()}) == nil {
			break
		}
	}
	if err := cmp.Or(a.post(ctx, &view{alerts, time.Now()}), a.mirrorLog.Err()); err != nil {
		m.t.Fatal(err)
	}
}

func (m *realMirror) expect(want ...string) {
	m.t.Helper()
	for len(want) > 0 {
		select {
		case got := <-m.messages:
			i := slices.Index(want, got)
			if i < 0 {
				m.t.Fatalf("got the message %q, want one of %q", got, want)
			}
			want = slices.Delete(want, i, i+1)
		case <-time.After(time.Minute):
			m.t.Fatalf("no message, want %q", want)
		}
	}
}

func (m *realMirror) inForce() []storedSilence {
	m.t.Helper()
	return slices.DeleteFunc(m.silences(), func(s storedSilence) bool { return s.isExpired() })
}

func (m *realMirror) silences() []storedSilence {
	m.t.Helper()
	u, _ := url.Parse(m.url + alertsPath)
	api := &silencesAPI{client: newClient(new(net.Dialer).DialContext, sendTimeout), alertsURL: u}
	all, err := api.silences(m.t.Context(), "Rollcall")
	if err != nil {
		m.t.Fatal(err)
	}
	return all
}

// Each message has an alert that is not silenced, so no wait has to prove that another was held back.
func TestSilencesInAlertmanager_Slow(t *testing.T) {
	testenv.Slow(t, "runs Alertmanager")
	program, err := exec.LookPath(cmp.Or(os.Getenv("ROLLCALL_ALERTMANAGER"), "prometheus-alertmanager"))
	if err != nil {
		testenv.Missing(t, err)
	}
	run := func() *realMirror {
		m := &realMirror{t: t, messages: make(chan string, 100)}
		hooks := httptest.NewServer(m)
		t.Cleanup(hooks.Close)
		m.url = runAlertmanager(t, program, recipeConfig(t, hooks.URL))
		return m
	}
	index := silence.NewIndex(noObjects{})
	silenceNamespace(index, "shop", time.Time{})
	silenced, loud := firing("shop", `cart "1"`), forAdministrators(firing("shop", "loud"))

	m := run()
	inhibited := withSeverity(loud, "warning")
	watchdog := withLabel(withSeverity(firing("", "dog"), "none"), "alertname", "Watchdog")
	m.post(index, true, silenced, loud, inhibited, watchdog, withSeverity(firing("bank", "helper"), "none"))
	m.expect("/people loud", "/heartbeat dog")

	var out strings.Builder
	test := &testConfig{labels: map[string]string{"pod": "test"}}
	err = test.testAlertmanagers(t.Context(), &alert.Config{Alertmanagers: []string{m.url}}, new(net.Dialer).DialContext, &out)
	if err != nil || !strings.Contains(out.String(), "routed to people") {
		t.Errorf("test-message returned %v and printed %q", err, &out)
	}
	m.expect("/people test")

	// Alertmanager has lost its disk. Another sender has the same alert with one more label.
	m = run()
	m.post(nil, false, withLabel(silenced, "sender", " of Loki"))
	m.expect(`/people cart "1" of Loki`)
	m.post(index, true, silenced, loud)
	m.expect(`/people cart "1" of Loki,loud`)

	before := m.inForce()
	silenceNamespace(index, "shop", time.Now().Add(10*time.Minute).Truncate(time.Second))
	m.post(index, true, silenced, loud)
	if after := m.inForce(); len(before) != 1 || len(after) != 1 || after[0].ID != before[0].ID || !after[0].EndsAt.Before(before[0].EndsAt) {
		t.Errorf("the silence has changed from %+v to %+v", before, after)
	}

	endSilence(index, "shop")
	m.post(index, true, silenced, loud)
	m.expect(`/people cart "1",cart "1" of Loki,loud`)
}

func TestTwoAggregatorsAndReplicasCreateEachSilenceOnce_Slow(t *testing.T) {
	testenv.Slow(t, "runs Alertmanager")
	program, err := exec.LookPath(cmp.Or(os.Getenv("ROLLCALL_ALERTMANAGER"), "prometheus-alertmanager"))
	if err != nil {
		testenv.Missing(t, err)
	}
	const config = "route: {receiver: nowhere}\nreceivers: [{name: nowhere}]"
	first := freeAddress(t)
	var replicas []*realMirror
	for _, flags := range [][]string{{"--cluster.listen-address=" + first}, {"--cluster.listen-address=" + freeAddress(t), "--cluster.peer=" + first}} {
		m := &realMirror{t: t, url: runAlertmanager(t, program, config, flags...)}
		m.post(nil, false)
		replicas = append(replicas, m)
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		i := slices.Index([]string{"first:80", "second:80"}, address)
		return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(replicas[i].url, "http://"))
	}
	index := silence.NewIndex(noObjects{})
	silenceNamespace(index, "shop", time.Time{})
	var alerts []alert.Alert
	for i := range 7 {
		alerts = append(alerts, firing("shop", fmt.Sprint(i)))
	}
	var wg sync.WaitGroup
	for _, stagger := range []time.Duration{time.Millisecond, maxStagger} {
		a := newNotifier(t, alert.Config{Alertmanagers: []string{"http://localhost"}, AlertmanagerSilences: true, Dial: dial}, index).alertmanagers[0]
		a.lookup = func(context.Context, string) ([]string, error) { return []string{"first", "second"}, nil }
		a.mirror.stagger = func() time.Duration { return stagger }
		wg.Go(func() {
			if err := cmp.Or(a.post(t.Context(), &view{alerts, time.Now()}), a.mirrorLog.Err()); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for _, m := range replicas {
		if all := m.silences(); len(all) != len(alerts) {
			t.Errorf("a replica has %d silences for %d alerts", len(all), len(alerts))
		}
	}
}
