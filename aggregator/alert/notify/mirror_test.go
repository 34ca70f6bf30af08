package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// silenceNamespace sets a team's silence of its namespace. until may be zero.
func silenceNamespace(x *silence.Index, namespace string, until time.Time) {
	object := state.Ref{Kind: state.KindDeployment, Namespace: namespace, Name: "any"}
	x.Set(object, []silence.Silence{{ID: "s", Object: object, Scope: silence.OfNamespace, Until: until, Reason: "known"}})
}

func endSilence(x *silence.Index, namespace string) {
	x.Set(state.Ref{Kind: state.KindDeployment, Namespace: namespace, Name: "any"}, nil)
}

func withLabel(a alert.Alert, name, value string) alert.Alert {
	a.Labels = labels.NewBuilder(a.Labels).Set(name, value).Labels()
	return a
}

func forAdministrators(a alert.Alert) alert.Alert {
	a.Annotations = labels.FromStrings("silences", "administrators")
	return a
}

// mirrored applies the plans of a mirror to a list of silences.
type mirrored struct {
	t       *testing.T
	index   *silence.Index
	stored  []storedSilence
	omitted map[string]int
}

func withMirror(t *testing.T, test func(m *mirrored)) {
	synctest.Test(t, func(t *testing.T) { test(&mirrored{t: t, index: silence.NewIndex(noObjects{})}) })
}

// update checks the number of changes.
func (m *mirrored) update(wantWrites, wantExpired int, alerts ...alert.Alert) {
	m.t.Helper()
	p := newMirrorPlan(newMirror(m.index, nil), slices.Clone(m.stored), alerts)
	writes := p.writes(m.t.Context(), true)
	ended, replaced := p.obsolete(m.t.Context())
	obsolete := slices.Concat(ended, replaced)
	m.omitted = p.omitted
	if len(writes) != wantWrites || len(obsolete) != wantExpired {
		m.t.Fatalf("%d silences are written and %d expired, want %d and %d", len(writes), len(obsolete), wantWrites, wantExpired)
	}
	for _, s := range obsolete {
		s.Status.State = "expired"
		writes = append(writes, s)
	}
	for _, s := range writes {
		i := slices.IndexFunc(m.stored, func(other storedSilence) bool { return other.ID == s.ID })
		if i >= 0 {
			m.stored[i] = s
			continue
		}
		s.ID = fmt.Sprintf("%05d", len(m.stored))
		m.stored = append(m.stored, s)
	}
}

func (m *mirrored) wantMuted(want bool, a alert.Alert) {
	m.t.Helper()
	isMuted := slices.ContainsFunc(m.stored, func(s storedSilence) bool {
		differs := func(m matcher) bool { return a.Labels.Get(m.Name) != m.Value }
		return !s.isExpired() && s.EndsAt.After(time.Now()) && !slices.ContainsFunc(s.Matchers, differs)
	})
	if isMuted != want {
		m.t.Errorf("%v is muted: %t, want %t", a.Labels, isMuted, want)
	}
}

func (m *mirrored) wantOmitted(want string) {
	m.t.Helper()
	if got := fmt.Sprint(m.omitted); got != want {
		m.t.Errorf("the omitted alerts are %s, want %s", got, want)
	}
}

func TestMirrorOutlastsSlowRule(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		a := firing("shop", "cart")
		a.Interval = 5 * time.Minute
		silenceNamespace(m.index, "shop", time.Time{})
		m.update(1, 0, a)
		time.Sleep(renewAfter - time.Second)
		m.update(0, 0, a)
		time.Sleep(lifetimes * a.Interval)
		m.wantMuted(true, a)
	})
}

func TestMirrorStopsPlanningInTime(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		silenceNamespace(m.index, "shop", time.Time{})
		ended, cancel := context.WithCancel(m.t.Context())
		cancel()
		p := newMirrorPlan(newMirror(m.index, nil), nil, []alert.Alert{firing("shop", "cart")})
		if writes := p.writes(ended, true); len(writes) > 0 || p.omitted["shop"] != 1 {
			t.Errorf("got %v, and omitted %v", writes, p.omitted)
		}
	})
}

func TestMirrorFollowsSilence(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		shop, bank := firing("shop", "cart"), firing("bank", "cart")
		silenceNamespace(m.index, "shop", time.Time{})
		m.update(1, 0, shop, bank)
		m.wantMuted(true, shop)
		m.wantMuted(false, bank)
		time.Sleep(time.Minute)
		m.update(0, 0, shop, bank)
		m.update(0, 0) // Another aggregator has not evaluated the rule yet.
		time.Sleep(renewAfter)
		m.update(1, 0, shop, bank)

		duplicate := m.stored[0]
		duplicate.ID = "other"
		m.stored = append(m.stored, duplicate)
		m.update(0, 1, shop)
		m.wantMuted(true, shop)

		silenceNamespace(m.index, "shop", time.Now().Add(2*time.Minute))
		m.update(1, 0, shop)
		m.update(0, 0, shop)
		if got := time.Until(m.stored[0].EndsAt); got != 2*time.Minute {
			t.Errorf("the silence lasts %v", got)
		}
		endSilence(m.index, "shop")
		m.update(0, 1)

		silenceNamespace(m.index, "shop", time.Time{})
		m.update(1, 0, shop)
		time.Sleep(mirrorFor) // Rollcall has died.
		m.wantMuted(false, shop)
	})
}

func TestMirrorCoversNoFurtherAlert(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		own := firing("shop", "cart")
		wider := forAdministrators(withLabel(own, "container", "app"))
		silenceNamespace(m.index, "shop", time.Time{})
		m.update(1, 0, own)
		m.update(1, 1, own, wider)
		m.wantMuted(true, own)
		m.wantMuted(false, wider)
		m.update(0, 0, own)

		m.update(0, 1, forAdministrators(own)) // A trusted rule has taken over these labels.

		m.update(1, 0, own)
		m.update(0, 1, forAdministrators(withLabel(own, "node", "a"))) // The silence has outlasted its alert.
	})
}

func TestMirrorOutlastsRestartAfterDeletion(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		a := firing("shop", "cart")
		pod := state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "cart"}
		m.index.Set(pod, []silence.Silence{{ID: "s", Object: pod, Reason: "line\n{}"}})
		m.update(1, 0, a)
		comment := m.stored[0].Comment
		m.index = silence.NewIndex(noObjects{})
		time.Sleep(renewAfter)
		m.update(1, 0, a)
		if m.stored[0].Comment != comment {
			t.Errorf("the comment has become %q", m.stored[0].Comment)
		}
	})
}

func TestMirrorExpiresNothingWhileLoading(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		a := firing("shop", "cart")
		silenceNamespace(m.index, "shop", time.Time{})
		m.update(1, 0, a)
		m.index = silence.NewIndex(noObjects{})
		m.index.Await(state.KindDeployment)
		m.update(0, 0, a)
		m.index.Replace(state.KindDeployment, nil)
		m.update(0, 1, a)
	})
}

func TestMirrorLimitsNamespace(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		quiet := firing("quiet", "one")
		silenceNamespace(m.index, "quiet", time.Time{})
		silenceNamespace(m.index, "noisy", time.Time{})
		alerts := []alert.Alert{quiet}
		for i := range maxMirrored {
			alerts = append(alerts, firing("noisy", fmt.Sprint(i)))
		}
		m.update(maxMirrored, 0, alerts...)
		m.wantMuted(true, quiet)
		m.wantOmitted("map[noisy:1]")

		// Resolved alerts take no turn.
		for i := range alerts {
			alerts[i] = resolved(alerts[i])
		}
		m.update(1, 0, append(alerts, firing("noisy", "new"))...)
		m.wantOmitted("map[]")

		expired := storedSilence{Matchers: matchersOf(alerts[1].Labels, nil)}
		expired.Status.State = "expired"
		m.stored = slices.Repeat([]storedSilence{expired}, maxNamespaceBytes/sizeOf(expired.Matchers))
		m.update(1, 0, quiet, firing("noisy", "new"))
		m.wantOmitted("map[noisy:1]")

		m.stored = nil
		large := firing("noisy", "large")
		for i := range 100 {
			large = withLabel(large, fmt.Sprint("label", i), "value")
		}
		m.update(1, 0, quiet, large, firing("noisy", "large"))
		m.wantOmitted("map[noisy:2]")
	})
}

func TestAlertsArePostedIfMirrorFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &mock{body: "<html>"}
		index := silence.NewIndex(noObjects{})
		silenceNamespace(index, "shop", time.Time{})
		cfg := alert.Config{Alertmanagers: []string{"http://127.0.0.1:9093"}, AlertmanagerSilences: true, Dial: server.dial}
		n := startNotifier(t, cfg, index)
		n.Notify([]alert.Alert{firing("shop", "cart")})
		time.Sleep(time.Minute)
		isPost := func(r request) bool { return r.Method == "POST" && r.URL.Path == alertsPath }
		if !slices.ContainsFunc(server.take(), isPost) {
			t.Error("the alert was not posted")
		}
		all := n.Destinations()
		_, differ := n.AlertmanagerSilences(func(string) bool { return true })
		if all[0].Error != "" || all[1].Name != "alertmanager-1-silences" || all[1].Error == "" || !differ {
			t.Errorf("the destinations are %+v", all)
		}
	})
}

func TestOnlyItsOwnSilenceStopsWatchdog(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		watchdog, other := withLabel(firing("", ""), "alertname", "Watchdog"), firing("shop", "cart")
		home := state.Ref{Kind: state.KindNamespace, Name: "rollcall"}
		m.index.Set(home, []silence.Silence{{ID: "s", Object: home, Scope: silence.OfCluster}})
		m.update(1, 0, watchdog, other)
		m.wantMuted(false, watchdog)
		m.wantMuted(true, other)
		m.index.Set(home, []silence.Silence{{ID: "s", Object: home, Scope: silence.OfCluster, Alert: "Watchdog"}})
		m.update(1, 1, watchdog, other)
		m.wantMuted(true, watchdog)
	})
}

func TestMirrorWaitsOnlyToCreateASilence(t *testing.T) {
	withMirror(t, func(m *mirrored) {
		server := &mock{body: "[]"}
		u, _ := url.Parse("http://127.0.0.1:9093" + alertsPath)
		api := &silencesAPI{client: newClient(server.dial, sendTimeout), alertsURL: u}
		expect := func(wantWait time.Duration, wantPosts int) {
			m.t.Helper()
			began := time.Now()
			_, err := newMirror(m.index, nil).update(m.t.Context(), api, []alert.Alert{firing("shop", "cart")}, gossipWait)
			posts := slices.DeleteFunc(server.take(), func(r request) bool { return r.Method != "POST" })
			if err != nil || time.Since(began) != wantWait || len(posts) != wantPosts {
				m.t.Errorf("got %d posts after %v, and the error %v", len(posts), time.Since(began), err)
			}
		}
		expect(0, 0)
		silenceNamespace(m.index, "shop", time.Time{})
		expect(gossipWait, 1) // The instance has no peer.

		m.update(1, 0, firing("shop", "cart"))
		gossip, _ := json.Marshal(m.stored)
		time.AfterFunc(gossipWait/2, func() { server.set(func() { server.body = string(gossip) }) })
		expect(gossipWait, 0)
		expect(0, 0)
	})
}
