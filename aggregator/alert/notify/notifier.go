// Package notify delivers alerts to Alertmanagers, and directly to Slack, Teams, PagerDuty, e-mail
// and webhooks. It also sends heartbeats.
//
// Every aggregator posts all alerts to every Alertmanager, which removes the duplicates, and may mirror silences there. For direct
// messages, the aggregators share a ledger. The first that sees an alert start or end adds a message
// to the ledger's outbox. An aggregator claims a receiver before it sends, and removes the message
// afterwards. A message is therefore repeated only if its sender dies between those steps, or if
// the ledger's store is unreachable. Each aggregator then continues with its own ledger, and rejoin.go combines
// them afterwards.
//
// The URLs of receivers are secrets. No error, log or page contains any part of one.
package notify

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// sendTimeout bounds a connection attempt, and a request to an Alertmanager as in Prometheus.
	sendTimeout = 10 * time.Second
	// The wait after a failure doubles from minBackoff to maxBackoff. A receiver that works
	// again gets its next message within maxBackoff.
	minBackoff, maxBackoff = 5 * time.Second, time.Minute
)

// A Notifier implements [alert.Notifier].
type Notifier struct {
	alertmanagers []*alertmanager
	// direct and heartbeats are nil without a file of receivers.
	direct     *direct
	heartbeats *heartbeats
	cfg        alert.Config
	names      func() Names
}

// New returns a Notifier for the destinations in cfg. The aggregators of a cluster share store. If
// it is nil, this aggregator sends all direct messages. silences may be nil.
func New(cfg alert.Config, store sharedstate.Store, silences *silence.Index, log *slog.Logger, reg prometheus.Registerer) (*Notifier, error) {
	outcomes := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_notifications_total",
		Help: "Notifications by the kind of receiver and the outcome: sent, failed, or dropped without another attempt.",
	}, []string{"kind", "outcome"})
	dial := cfg.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	n := &Notifier{cfg: cfg, names: noNames}
	for i, text := range cfg.Alertmanagers {
		a, err := newAlertmanager(i+1, text, &cfg, dial, outcomes, log)
		if err != nil {
			return nil, fmt.Errorf("--alertmanager: entry %d: %w", i+1, err)
		}
		if cfg.AlertmanagerSilences {
			a.mirror = newMirror(silences, cfg.Labels)
		}
		n.alertmanagers = append(n.alertmanagers, a)
	}
	if err := checkPath(cfg.NotifyFile); err != nil {
		return nil, err
	}
	if cfg.NotifyFile != "" {
		n.direct = newDirect(cfg, store, silences, dial, outcomes, log)
		n.heartbeats = &heartbeats{file: cfg.NotifyFile, destinations: n.alertDestinations, dial: dial, outcomes: outcomes, log: log}
		n.heartbeats.report.Store(&report{})
	}
	return n, nil
}

func noNames() Names { return Names{} }

// SetNames sets the source of the names against which selectors are checked. It must be called before [Notifier.Run].
// names may be called concurrently.
func (n *Notifier) SetNames(names func() Names) {
	n.names = names
	if n.direct != nil {
		n.direct.names = names
	}
}

// SetPods sets the source of facts about pods. It must be called before [Notifier.Run].
func (n *Notifier) SetPods(pods Pods) {
	if n.direct != nil {
		n.direct.pods = pods
	}
}

// Notify implements [alert.Notifier].
func (n *Notifier) Notify(alerts []alert.Alert) {
	v := &view{alerts: alerts, at: time.Now()}
	for _, a := range n.alertmanagers {
		a.inbox.put(v)
	}
	if n.direct != nil {
		n.direct.inbox.put(v)
	}
}

// Run delivers alerts until ctx ends.
func (n *Notifier) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, a := range n.alertmanagers {
		wg.Go(func() { a.run(ctx) })
	}
	if n.direct != nil {
		wg.Go(func() { n.direct.run(ctx) })
	}
	wg.Wait()
}

// RunHeartbeats sends the heartbeats of the file of receivers until ctx ends. They stop while evaluating returns
// an error, or a destination of alerts keeps failing.
func (n *Notifier) RunHeartbeats(ctx context.Context, evaluating func() error) {
	if n.heartbeats != nil {
		n.heartbeats.run(ctx, evaluating)
	}
}

// Alertmanagers returns the URLs to which alerts are posted, without credentials.
func (n *Notifier) Alertmanagers() []string {
	var urls []string
	for _, a := range n.alertmanagers {
		urls = append(urls, a.public)
	}
	return urls
}

// AlertmanagerSilences reports whether an Alertmanager ignores the silences, and whether it should follow them but does
// not, in any of some namespaces.
func (n *Notifier) AlertmanagerSilences(visible alert.Visible) (areIgnored, differ bool) {
	for _, a := range n.alertmanagers {
		areIgnored = areIgnored || a.mirror == nil
		differ = differ || a.mirrorLog.Err() != nil
		for namespace := range *a.unmirrored.Load() {
			differ = differ || visible(namespace)
		}
	}
	return areIgnored, differ
}

// ReachesNoReceiver reports whether there is no Alertmanager, and the options of all receivers exclude an alert.
func (n *Notifier) ReachesNoReceiver(l labels.Labels) bool {
	a := &alert.Alert{Labels: l}
	if n.direct == nil || len(n.alertmanagers) > 0 || a.Level() == alert.LevelNone {
		return false
	}
	receivers := n.direct.report.Load().receivers
	s := subjectOf(a, n.direct.cfg.Labels)
	gets := func(r *receiver) bool { return r.wants(s) && a.Level() >= r.minLevel }
	return len(receivers) > 0 && !slices.ContainsFunc(receivers, gets)
}

// A Status describes a destination.
type Status struct {
	// Name is the kind and position of the destination, such as slack-1 or alertmanager-2. The file
	// of receivers is named receivers, and the silences in an Alertmanager like alertmanager-2-silences.
	Name string `json:"name"`
	// Waiting is the number of direct messages that are not sent yet.
	Waiting int `json:"waiting"`
	// Error is the cause of the last failure. It is empty after a success, and while a receiver refuses only
	// certain messages.
	Error string `json:"error,omitempty"`

	// isLimited is set for a receiver with the option match.
	isLimited bool
	// isPartial is set if Error concerns only some alerts.
	isPartial bool
}

// Destinations returns the status of all Alertmanagers, receivers and heartbeats.
func (n *Notifier) Destinations() []Status {
	all := n.alertDestinations()
	for _, a := range n.alertmanagers {
		if a.mirror != nil {
			all = append(all, a.mirrorStatus())
		}
	}
	if n.heartbeats != nil {
		all = append(all, n.heartbeats.report.Load().destinations...)
	}
	return all
}

// alertDestinations is like [Notifier.Destinations], without the heartbeats and the silences.
func (n *Notifier) alertDestinations() []Status {
	all := []Status{}
	for _, a := range n.alertmanagers {
		all = append(all, *a.status.Load())
	}
	if n.direct != nil {
		all = append(all, n.direct.report.Load().destinations...)
	}
	return all
}

// Page returns the debug page /debug/notifications.
func (n *Notifier) Page() obs.Page {
	type page struct {
		obs.Problems `json:"problems"`
		Destinations []Status `json:"destinations"`
		Routing      routing  `json:"routing"`
	}
	return obs.Page{Name: "notifications", Title: "Alertmanagers and receivers of messages", Data: func() any {
		p := page{Problems: obs.Problems{}, Destinations: n.Destinations()}
		p.Routing = routing{Names: n.names(), Alertmanagers: n.Alertmanagers(), HeadersDirectory: n.cfg.AlertmanagerHeaders, Labels: n.cfg.Labels}
		for _, s := range p.Destinations {
			if s.Error != "" {
				p.Problems = append(p.Problems, s.Name+": "+s.Error)
			}
		}
		for _, a := range n.alertmanagers {
			omitted := *a.unmirrored.Load()
			for _, namespace := range slices.Sorted(maps.Keys(omitted)) {
				const text = "%s: %d silenced alerts of the namespace %q are not silenced there, because they are too many or have too many labels."
				p.Problems = append(p.Problems, fmt.Sprintf(text, a.name, omitted[namespace], namespace))
			}
		}
		if n.direct != nil {
			p.Problems = append(p.Problems, n.direct.report.Load().problems...)
			p.Problems = append(p.Problems, n.heartbeats.report.Load().problems...)
		}
		return p
	}}
}

// A view is the firing and recently resolved alerts after an evaluation.
type view struct {
	alerts []alert.Alert
	at     time.Time
}

// confirmed returns v without its unconfirmed alerts. Alertmanager cannot extend an alert without
// reviving it if it has ended.
func (v *view) confirmed() *view {
	alerts := slices.DeleteFunc(slices.Clone(v.alerts), func(a alert.Alert) bool { return a.Unconfirmed })
	return &view{alerts: alerts, at: v.at}
}

// An inbox holds the newest view that has not been received. It has a capacity of one.
type inbox chan *view

// put replaces the content of the inbox. It never blocks.
func (in inbox) put(v *view) {
	for {
		select {
		case in <- v:
			return
		default:
		}
		select {
		case <-in:
		default:
		}
	}
}

// backoff returns the wait after a number of consecutive failures, which must be positive.
func backoff(failures int) time.Duration {
	return min(minBackoff<<min(failures-1, 10), maxBackoff)
}
