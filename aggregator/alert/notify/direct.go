package notify

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
)

const (
	// roundGap is the least time between rounds. It bounds the load on the API server.
	roundGap = 5 * time.Second
	// claimFor is how long a claim lasts if its aggregator dies. A sender renews it after half of that time.
	claimFor = time.Minute
	// stopGrace is how long a stopping aggregator waits for its requests, so that it does not leave a
	// sent message in the outbox.
	stopGrace = 4 * time.Second
	// The messages per minute for a receiver that people read, and for others. The rest goes into a
	// digest for the former, and waits for the latter. PagerDuty accepts 120.
	peopleRate, machineRate = 6, 60
)

// direct sends messages to the receivers of a file. Only inbox and report are for other goroutines.
type direct struct {
	cfg      alert.Config
	silences *silence.Index
	dial     dialFunc
	outcomes *prometheus.CounterVec
	log      *slog.Logger
	// id identifies this process in claims.
	id     string
	inbox  inbox
	report atomic.Pointer[report]

	shared    sharedLedger
	receivers []*receiver
	fileError string
	// warnings describes the selectors that cannot match, given names.
	warnings []string
	names    func() Names
	pods     Pods
	// firstView is the time of the first view, and unmerged the newest view that the ledger lacks.
	firstView time.Time
	unmerged  *view
	untracked int
	// sending holds the IDs of the receivers with a batch in progress. Each batch sends one value to results.
	sending map[string]bool
	results chan result
	// unrecorded holds the results that the ledger lacks.
	unrecorded []result
	// retries is keyed by the receiver's ID. It is not shared, so an aggregator that cannot reach a
	// receiver does not delay the other.
	retries map[string]retries
}

type report struct {
	destinations []Status
	problems     []string
	// receivers must not be modified.
	receivers []*receiver
}

func newDirect(cfg alert.Config, store sharedstate.Store, silences *silence.Index, dial dialFunc, outcomes *prometheus.CounterVec, log *slog.Logger) *direct {
	d := &direct{
		cfg: cfg, silences: silences, dial: dial, outcomes: outcomes, log: log, id: rand.Text()[:12], inbox: make(inbox, 1),
		shared: sharedLedger{store: store, log: log}, sending: map[string]bool{}, results: make(chan result), retries: map[string]retries{},
		names: noNames,
	}
	d.reload()
	d.publish(newLedger())
	return d
}

// run starts a round after each evaluation, and repeats it while messages wait or the store is down. It also does so
// for messages that another aggregator has claimed, in order to take over.
func (d *direct) run(ctx context.Context) {
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		<-ctx.Done()
		select {
		case <-time.After(stopGrace):
			cancel()
		case <-work.Done():
		}
	})
	d.shared.probe(ctx)
	var (
		due       <-chan time.Time
		lastRound time.Time
	)
	schedule := func(wait time.Duration) { due = time.After(max(wait, time.Until(lastRound.Add(roundGap)))) }
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case d.unmerged = <-d.inbox:
			schedule(0)
		case r := <-d.results:
			d.finish(work, r)
		case <-due:
			wait, busy := d.round(work, ctx.Done())
			due, lastRound = nil, time.Now()
			if busy {
				schedule(wait)
			}
		}
	}
	for len(d.sending) > 0 {
		d.finish(work, <-d.results)
	}
}

// round updates the ledger, and starts to send the messages that are due. No message starts after stop is
// closed. It reports whether work remains, and when that is due.
func (d *direct) round(ctx context.Context, stop <-chan struct{}) (wait time.Duration, busy bool) {
	d.reload()
	d.checkSelectors()
	if d.firstView.IsZero() {
		d.firstView = d.unmerged.at
	}
	var (
		batches []batch
		dropped int
	)
	l := d.shared.update(ctx, func(l *ledger) {
		d.record(l)
		if v := d.unmerged; v != nil {
			// An aggregator that started during an outage has yet to restore its alerts.
			settled := min(v.at.Sub(d.firstView), v.at.Sub(d.shared.rejoined)) >= vanishAfter
			m := merge{ledger: l, cfg: &d.cfg, receivers: d.receivers, silences: d.silences, pods: d.pods, now: v.at, settled: settled}
			m.apply(v.alerts)
			d.untracked = m.untracked
		}
		dropped = l.trim(d.receivers, time.Now())
		batches = d.claim(l)
	})
	if l == nil {
		return 0, true
	}
	d.unmerged, d.unrecorded = nil, nil
	if dropped > 0 {
		d.log.Warn("dropped messages that were too old or too many", "messages", dropped)
		d.outcomes.WithLabelValues("any", "dropped").Add(float64(dropped))
	}
	for _, b := range batches {
		d.sending[b.receiver.id] = true
		go func() { d.results <- d.deliver(ctx, stop, b) }()
	}
	d.publish(l)
	wait, busy = maxBackoff, len(d.sending) > 0
	if busy {
		wait = 0
	}
	pending := map[string]retries{}
	for _, r := range d.receivers {
		if messages := l.waiting(r.id); len(messages) > 0 {
			pending[r.id] = d.retries[r.id].pruned(messages)
			wait, busy = min(wait, time.Until(pending[r.id].next(messages))), true
		}
	}
	d.retries = pending
	if d.shared.isDown() {
		wait, busy = min(wait, rejoinEvery), true
	}
	return wait, busy
}

// finish records the result of a batch. If the store fails, the next round does that.
func (d *direct) finish(ctx context.Context, r result) {
	id := r.receiver.id
	delete(d.sending, id)
	if r.err != nil && r.err.Error() != d.retries[id].cause {
		d.log.Warn("cannot send a message", "receiver", r.receiver.name, "error", r.err)
	}
	d.retries[id] = d.retries[id].withResult(r)
	d.unrecorded = append(d.unrecorded, r)
	if l := d.shared.update(ctx, d.record); l != nil {
		d.unrecorded = nil
		d.publish(l)
	}
}

// reload reads the receivers.
func (d *direct) reload() {
	var err error
	previous := d.fileError
	d.receivers, err = readReceivers(d.cfg.NotifyFile)
	d.receivers = slices.DeleteFunc(d.receivers, func(r *receiver) bool { return r.kind == heartbeat })
	d.fileError = ""
	if err != nil {
		d.fileError = err.Error()
		if d.fileError != previous {
			d.log.Warn("cannot use some receivers of messages", "error", err)
		}
	}
}

func (d *direct) checkSelectors() {
	previous := d.warnings
	d.warnings = selectorWarnings(d.receivers, d.names())
	for _, warning := range d.warnings {
		if !slices.Contains(previous, warning) {
			d.log.Warn("a receiver's selector cannot match what it names", "cause", warning)
		}
	}
}

// claim claims the receivers for which messages are due, and renews the claims of the batches in progress.
func (d *direct) claim(l *ledger) []batch {
	now := time.Now()
	for id := range d.sending {
		if state := l.delivery(id); state.Sender == d.id && state.Until < now.Add(claimFor/2).Unix() {
			state.Until = now.Add(claimFor).Unix()
		}
	}
	var batches []batch
	for _, r := range d.receivers {
		messages := d.retries[r.id].due(l.waiting(r.id), now)
		if len(messages) == 0 || d.sending[r.id] {
			continue
		}
		state := l.delivery(r.id)
		if state.Sender != d.id && now.Unix() < state.Until {
			continue
		}
		if now.Unix() >= state.Window+seconds(time.Minute) {
			state.Window, state.Count = now.Unix(), 0
		}
		allowed := machineRate - state.Count
		if r.readByPeople() {
			allowed = peopleRate - state.Count
		}
		if allowed <= 0 {
			continue
		}
		state.Sender, state.Until = d.id, now.Add(claimFor).Unix()
		for i, m := range messages {
			messages[i] = m.clone()
		}
		batches = append(batches, batch{r, messages, allowed, d.retries[r.id], state.Accepted})
	}
	return batches
}

// record removes the finished messages from the outbox, and releases the claims.
func (d *direct) record(l *ledger) {
	for _, r := range d.unrecorded {
		id := r.receiver.id
		state := l.delivery(id)
		if state.Sender == d.id {
			state.Sender, state.Until = "", 0
		}
		state.Count += r.accepted
		if r.accepted > 0 {
			state.Accepted = r.at.Unix()
		}
		for _, a := range r.attempts {
			state.noteAttempt(a)
			l.settle(id, a, r.at)
		}
	}
	l.Outbox = slices.DeleteFunc(l.Outbox, func(m *message) bool { return len(m.To) == 0 })
}

func (d *direct) publish(l *ledger) {
	rep := &report{receivers: d.receivers, problems: slices.Clone(d.warnings)}
	if d.fileError != "" {
		rep.destinations = append(rep.destinations, Status{Name: "receivers", Error: d.fileError})
	}
	for _, r := range d.receivers {
		status := Status{Name: r.name, Waiting: len(l.waiting(r.id)), isLimited: r.isLimited}
		if state := l.Receivers[r.id]; state != nil {
			status.Error = state.Error
		}
		rep.destinations = append(rep.destinations, status)
	}
	if err := d.shared.err; err != nil {
		rep.problems = append(rep.problems, "Aggregators cannot share the state of messages, so each sends its own: "+err.Error())
	}
	if d.untracked > 0 {
		rep.problems = append(rep.problems, fmt.Sprintf("%d alerts are in no message, because the limit is %d alerts in %d groups. Use an Alertmanager.", d.untracked, maxRecords, maxGroups))
	}
	if unwanted := d.unwanted(l); len(unwanted) > 0 {
		const text = "%d groups of firing alerts match no receiver, such as %s. Add a receiver without the option match."
		rep.problems = append(rep.problems, fmt.Sprintf(text, len(unwanted), slices.Min(unwanted)))
	}
	d.report.Store(rep)
}

// unwanted returns the labels of the firing groups that reach no destination.
func (d *direct) unwanted(l *ledger) (all []string) {
	if len(d.cfg.Alertmanagers) > 0 {
		return nil
	}
	for _, g := range l.Groups {
		isFiring := len(g.Firing) > 0 && !g.allSilenced(alert.LevelNone)
		if isFiring && !g.isIncident() && isUnwanted(d.receivers, g.subject) {
			all = append(all, labels.FromMap(g.Labels).String())
		}
	}
	return all
}
