package notify

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/shared"
)

const (
	// roundGap is the least time between rounds. It bounds the load on the API server.
	roundGap = 5 * time.Second
	// claimFor is how long a claim lasts if its aggregator dies. A round takes at most
	// 2 × (storeTimeout + sendTimeout).
	claimFor = time.Minute
	// stopGrace is how long a stopping aggregator continues a round, so that it does not leave a
	// sent message in the outbox.
	stopGrace = 4 * time.Second
	// The messages per minute for a receiver that people read, and for others. The rest goes into a
	// digest for the former, and waits for the latter. PagerDuty accepts 120.
	peopleRate, machineRate = 6, 60
)

// direct sends messages to the receivers of a file. Only inbox and report are for other goroutines.
type direct struct {
	cfg      alert.Config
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
	// firstView is the time of the first view, and unmerged the newest view that the ledger lacks.
	firstView time.Time
	unmerged  *view
	untracked int
	// unrecorded holds the results that the ledger lacks.
	unrecorded []result
	// retries is keyed by the receiver's ID. It is not shared, so an aggregator that cannot reach a
	// receiver does not delay the other.
	retries map[string]retry
}

type report struct {
	destinations []Status
	problems     []string
}

type retry struct {
	failures int
	at       time.Time
}

// A batch is the messages to send to a claimed receiver.
type batch struct {
	receiver *receiver
	messages []*message
}

// A result is the outcome of a batch.
type result struct {
	receiver string
	// done holds the IDs of the messages that need no other attempt, and requests counts the attempts.
	done     []string
	requests int
	err      error
}

func newDirect(cfg alert.Config, store shared.Store, dial dialFunc, outcomes *prometheus.CounterVec, log *slog.Logger) *direct {
	d := &direct{
		cfg: cfg, dial: dial, outcomes: outcomes, log: log, id: rand.Text()[:12], inbox: make(inbox, 1),
		shared: sharedLedger{store: store, log: log}, retries: map[string]retry{},
	}
	d.reload()
	d.publish(newLedger())
	return d
}

// run starts a round after each evaluation, and repeats it while messages wait. It also does so
// for those that another aggregator has claimed, in order to take over.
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
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case d.unmerged = <-d.inbox:
		case <-again:
		}
		again = nil
		if wait, busy := d.round(work, ctx.Done()); busy {
			again = time.After(wait)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(roundGap):
		}
	}
}

// round updates the ledger and sends the messages that are due. It starts no message after stop is
// closed. It reports whether work remains, and when that is due.
func (d *direct) round(ctx context.Context, stop <-chan struct{}) (wait time.Duration, busy bool) {
	d.reload()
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
			m := merge{ledger: l, cfg: &d.cfg, receivers: d.receivers, now: v.at, settled: settled}
			m.apply(v.alerts)
			d.untracked = m.untracked
		}
		dropped = l.trim(d.receivers, time.Now())
		batches = d.claim(l)
	})
	if l == nil {
		return 0, true
	}
	d.unmerged, d.unrecorded = nil, make([]result, len(batches))
	if dropped > 0 {
		d.log.Warn("dropped messages that were too old or too many", "messages", dropped)
		d.outcomes.WithLabelValues("any", "dropped").Add(float64(dropped))
	}
	if len(batches) > 0 {
		var wg sync.WaitGroup
		for i, b := range batches {
			wg.Go(func() { d.unrecorded[i] = d.deliver(ctx, stop, b) })
		}
		wg.Wait()
		for i, r := range d.unrecorded {
			d.scheduleRetry(batches[i].receiver, r.err)
		}
		l = d.shared.update(ctx, d.record)
		if l == nil {
			return 0, true
		}
		d.unrecorded = nil
	}
	d.publish(l)
	wait = maxBackoff
	for _, r := range d.receivers {
		if len(l.waiting(r.id)) == 0 {
			delete(d.retries, r.id)
			continue
		}
		wait, busy = min(wait, time.Until(d.retries[r.id].at)), true
	}
	return wait, busy
}

// reload reads the receivers.
func (d *direct) reload() {
	var err error
	previous := d.fileError
	d.receivers, err = readReceivers(d.cfg.NotifyFile)
	d.fileError = ""
	if err != nil {
		d.fileError = err.Error()
		if d.fileError != previous {
			d.log.Warn("cannot use some receivers of messages", "error", err)
		}
	}
}

// claim claims the receivers for which messages are due.
func (d *direct) claim(l *ledger) []batch {
	now := time.Now()
	var batches []batch
	for _, r := range d.receivers {
		messages := l.waiting(r.id)
		if len(messages) == 0 || now.Before(d.retries[r.id].at) {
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
		switch {
		case allowed <= 0:
			continue
		case len(messages) <= allowed:
		case r.readByPeople():
			messages = append(messages[:allowed-1:allowed-1], &message{digest: messages[allowed-1:]})
		default:
			messages = messages[:allowed]
		}
		state.Sender, state.Until = d.id, now.Add(claimFor).Unix()
		batches = append(batches, batch{r, messages})
	}
	return batches
}

// deliver sends the messages of b in order, until one fails or sendTimeout has passed.
func (d *direct) deliver(ctx context.Context, stop <-chan struct{}, b batch) result {
	res, start := result{receiver: b.receiver.id}, time.Now()
	for _, m := range b.messages {
		select {
		case <-stop:
			return res
		default:
		}
		if time.Since(start) > sendTimeout {
			break
		}
		res.requests++
		outcome := "sent"
		res.err = b.receiver.send(ctx, d.dial, m)
		switch {
		case errors.Is(res.err, errRejected):
			outcome = "dropped" // it would block all later messages
		case res.err != nil:
			outcome = "failed"
		}
		d.outcomes.WithLabelValues(string(b.receiver.kind), outcome).Inc()
		if outcome != "failed" {
			res.done = append(res.done, m.ID)
			for _, part := range m.digest {
				res.done = append(res.done, part.ID)
			}
		}
		if res.err != nil {
			break
		}
	}
	return res
}

func (d *direct) scheduleRetry(r *receiver, err error) {
	if err == nil {
		delete(d.retries, r.id)
		return
	}
	failures := d.retries[r.id].failures + 1
	d.retries[r.id] = retry{failures, time.Now().Add(backoff(failures))}
	if failures == 1 {
		d.log.Warn("cannot send a message", "receiver", r.name, "error", err)
	}
}

// record removes the sent messages from the outbox, and releases the claims.
func (d *direct) record(l *ledger) {
	for _, r := range d.unrecorded {
		state := l.delivery(r.receiver)
		if state.Sender == d.id {
			state.Sender, state.Until = "", 0
		}
		state.Count += r.requests
		if r.err != nil {
			state.Count, state.Error = state.Count-1, r.err.Error()
		} else if r.requests > 0 {
			state.Error = ""
		}
		for _, m := range l.Outbox {
			if slices.Contains(r.done, m.ID) {
				m.To = slices.DeleteFunc(m.To, func(id string) bool { return id == r.receiver })
			}
		}
	}
	l.Outbox = slices.DeleteFunc(l.Outbox, func(m *message) bool { return len(m.To) == 0 })
}

func (d *direct) publish(l *ledger) {
	rep := &report{}
	if d.fileError != "" {
		rep.destinations = append(rep.destinations, Status{Name: "receivers", Error: d.fileError})
	}
	for _, r := range d.receivers {
		rep.destinations = append(rep.destinations, Status{Name: r.name, Waiting: len(l.waiting(r.id)), Error: l.delivery(r.id).Error})
	}
	if err := d.shared.err; err != nil {
		rep.problems = append(rep.problems, "Aggregators cannot share the state of messages, so each sends its own: "+err.Error())
	}
	if d.untracked > 0 {
		rep.problems = append(rep.problems, fmt.Sprintf("%d alerts are in no message, because the limit is %d alerts in %d groups. Use an Alertmanager.", d.untracked, maxRecords, maxGroups))
	}
	d.report.Store(rep)
}
