package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	// beatEvery is the interval at which each aggregator requests the URLs of heartbeats.
	beatEvery = time.Minute
	// maxFailure is how long a destination may fail before heartbeats stop. RollcallNotificationsFailing waits as long.
	maxFailure = 10 * time.Minute
)

// heartbeats requests the URLs of services that raise an alarm when the requests stop. Aggregators share nothing for
// this, so the requests continue while any of them works. Only report is for other goroutines.
type heartbeats struct {
	// file has the receivers. Its errors are left to [direct].
	file string
	// destinations returns the status of the Alertmanagers and of the receivers of messages.
	destinations func() []Status
	dial         dialFunc
	outcomes     *prometheus.CounterVec
	log          *slog.Logger
	report       atomic.Pointer[report]

	// failingSince has the start of each destination's current failure, by its name.
	failingSince map[string]time.Time
	// lastErrors has the error of each heartbeat whose last request failed, by its ID.
	lastErrors map[string]string
	stopped    bool
}

// run sends heartbeats while evaluating returns nil and messages can be delivered.
func (h *heartbeats) run(ctx context.Context, evaluating func() error) {
	// The first beat waits, so that an aggregator that keeps crashing sends none.
	for sleep.For(ctx, beatEvery) {
		h.beat(ctx, evaluating)
	}
}

func (h *heartbeats) beat(ctx context.Context, evaluating func() error) {
	receivers, _ := readReceivers(h.file)
	receivers = slices.DeleteFunc(receivers, func(r *receiver) bool { return r.kind != heartbeat })
	fault := h.checkDelivery()
	if fault == nil {
		fault = evaluating()
	}
	rep := &report{}
	stopped := fault != nil && len(receivers) > 0
	if stopped {
		rep.problems = []string{"This aggregator sends no heartbeat: " + fault.Error()}
		if !h.stopped {
			h.log.Warn("sending no heartbeat", "cause", fault)
		}
	} else {
		h.requestAll(ctx, receivers)
	}
	h.stopped = stopped
	for _, r := range receivers {
		rep.destinations = append(rep.destinations, Status{Name: r.name, Error: h.lastErrors[r.id]})
	}
	h.report.Store(rep)
}

// checkDelivery returns an error if there is no destination, or one has been failing for maxFailure. Limited receivers
// count only if no destination works, so that one team cannot stop the heartbeat of the cluster.
func (h *heartbeats) checkDelivery() (err error) {
	destinations := h.destinations()
	if len(destinations) == 0 {
		err = errors.New("there is no receiver or Alertmanager for alerts")
	}
	works := func(d Status) bool { return d.Error == "" || d.isPartial }
	anyWorks := slices.ContainsFunc(destinations, works)
	failingSince := map[string]time.Time{}
	for _, d := range destinations {
		if works(d) || (d.isLimited && anyWorks) {
			continue
		}
		since, failedBefore := h.failingSince[d.Name]
		if !failedBefore {
			since = time.Now()
		}
		failingSince[d.Name] = since
		if time.Since(since) >= maxFailure {
			err = fmt.Errorf("%s has been failing for at least %v", d.Name, maxFailure)
		}
	}
	h.failingSince = failingSince
	return err
}

// requestAll requests the URL of each receiver once. The next beat is the retry.
func (h *heartbeats) requestAll(ctx context.Context, receivers []*receiver) {
	errs := make([]error, len(receivers))
	var wg sync.WaitGroup
	for i, r := range receivers {
		wg.Go(func() { _, errs[i] = r.ping(ctx, h.dial) })
	}
	wg.Wait()
	if ctx.Err() != nil {
		return
	}
	lastErrors := map[string]string{}
	for i, r := range receivers {
		fate := outcomeSent
		// A service that limits the rate gets enough requests from other aggregators.
		if err := errs[i]; err != nil && !errors.Is(err, errRateLimited) {
			fate = outcomeFailed
			lastErrors[r.id] = err.Error()
			if err.Error() != h.lastErrors[r.id] {
				h.log.Warn("cannot send a heartbeat", "receiver", r.name, "error", err)
			}
		}
		h.outcomes.WithLabelValues(string(heartbeat), string(fate)).Inc()
	}
	h.lastErrors = lastErrors
}
