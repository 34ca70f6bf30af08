package sampler

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// recallTimeout limits reading the last slot from the ring at startup. That slot is in memory,
// unless a block has just begun.
const recallTimeout = 2 * time.Second

const (
	// gossipDelay is how long all aggregators need to switch to the node's new agent.
	gossipDelay = 5 * time.Second
	// kubeletLatency is an upper bound on the response time of most kubelets.
	kubeletLatency = time.Second
)

// A Kubelet fetches summaries. *kubelet.Client implements it.
type Kubelet interface {
	Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error)
	// Reuse returns a response body to the client, for use as a buffer.
	Reuse(body []byte)
}

// A Ring stores samples. *ring.Ring implements it.
type Ring interface {
	History
	Append(slot int64, s *model.Scrape) error
	Miss(slot int64, reason string)
	Latest() (slot int64, s model.Scrape, ok bool)
}

// A Config holds the settings of a [Sampler].
type Config struct {
	// Node is the node's name. It determines the [Phase].
	Node string
	// Resolution is the sampling interval.
	Resolution time.Duration
	// Namespaces restricts sampling to the pods of these namespaces. Empty means all.
	Namespaces []string
}

// A Sampler samples one node. Run and Sample must not be called concurrently. Status and Ready may
// be called at any time.
type Sampler struct {
	cfg     Config
	kubelet Kubelet
	ring    Ring
	log     *slog.Logger
	metrics *metrics
	change  *obs.TransitionLog

	cleaner  cleaner
	full     fullSchedule
	lastSlot int64 // the last slot attempted; no slot is attempted twice
	tried    bool
	turn     chan struct{} // a lock, held while Run samples or Between changes the ring

	mu         sync.Mutex
	status     Status
	lastResult lastResult
	latencies  [fullEvery]time.Duration // of the last responses, one of which is in the full form
}

// New returns a sampler that resumes after the ring's last slot. If reg is nil, it exports no metrics.
func New(cfg Config, k Kubelet, r Ring, log *slog.Logger, reg prometheus.Registerer) *Sampler {
	s := &Sampler{
		cfg: cfg, kubelet: k, ring: r, log: log,
		metrics:    newMetrics(reg),
		change:     obs.NewTransitionLog(log, "kubelet"),
		turn:       make(chan struct{}, 1),
		cleaner:    newCleaner(cfg),
		lastResult: lastResult{err: errNotYet},
	}
	s.resume()
	return s
}

// resume loads the ring's last slot, so that it is not sampled again and the next slot is compared
// with it.
func (s *Sampler) resume() {
	slot, _, ok := s.ring.Latest()
	if !ok {
		return
	}
	// A slot stored at another resolution counts as the current slot that contains it.
	s.lastSlot, s.tried = model.SlotOf(time.Unix(slot, 0), s.cfg.Resolution), true
	s.mu.Lock()
	s.lastResult = lastResult{newest: slot}
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), recallTimeout)
	defer cancel()
	_, groups, err := Recall(ctx, s.ring, slot, slot)
	if err != nil {
		s.log.Warn("cannot read the last samples from the ring; the next CPU rates have no window", "slot", slot, "err", err)
	}
	s.cleaner.restore(groups)
	if err := s.cleaner.runs.recall(ctx, s.ring, slot); err != nil {
		s.log.Warn("cannot read the last counters from the ring; they may fall once", "slot", slot, "err", err)
	}
}

// Phase returns the offset within each slot at which the node is sampled. It is stable across
// restarts. It lies just before aggregators fetch the sample (see [model.Due]), because values are
// served for a whole slot and should be fresh at first. The sampler queries a slow kubelet earlier.
func Phase(node string, resolution time.Duration) time.Duration {
	return resolution*57/100 + Moment(node, resolution/50)
}

// Moment returns an offset in [0, within). It is a hash of the node's name, so the nodes spread
// evenly over the interval.
func Moment(node string, within time.Duration) time.Duration {
	h := fnv.New64a()
	_, _ = h.Write([]byte(node))
	return time.Duration(h.Sum64() % uint64(within))
}

// Run samples every slot until ctx is done. If the current slot has no sample, Run samples it at
// once, so that a new agent has data to serve.
func (s *Sampler) Run(ctx context.Context) {
	for {
		s.turn <- struct{}{}
		s.sampleNow(ctx)
		<-s.turn
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(s.next(time.Now()))):
		}
	}
}

// sampleNow samples the current slot, unless it was already attempted.
func (s *Sampler) sampleNow(ctx context.Context) {
	slot := model.SlotOf(time.Now(), s.cfg.Resolution)
	if !s.tried || slot != s.lastSlot {
		_ = s.Sample(ctx, slot) // the error is in Status and in the log
	}
}

// Between calls f between two samples of Run. f may replace the ring's history. The sampler then
// resumes from the ring, as after a restart.
func (s *Sampler) Between(ctx context.Context, f func() error) error {
	select {
	case <-time.After(s.untilQuiet(time.Now())):
	case <-ctx.Done():
		return ctx.Err()
	}
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	err := f()
	s.cleaner, s.tried = newCleaner(s.cfg), false
	s.resume()
	if now := time.Now(); !s.sampleTime(now).After(now) { // the sample time may have passed during f
		s.sampleNow(ctx)
	}
	return err
}

// untilQuiet returns the wait until no sample is imminent or in progress. The node's other agent
// samples at the same phase. After the wait, its last sample is complete, and aggregators fetch the
// next one from only one of the agents.
func (s *Sampler) untilQuiet(now time.Time) time.Duration {
	before, after := min(gossipDelay, s.cfg.Resolution/3), min(kubeletLatency, s.cfg.Resolution/15)
	next := s.next(now)
	if last := next.Add(-s.cfg.Resolution).Add(after); now.Before(last) {
		return last.Sub(now)
	}
	if next.Sub(now) < before {
		return next.Add(after).Sub(now)
	}
	return 0
}

// sampleTime returns the time at which to sample the slot that contains now. It subtracts the
// kubelet's recent latency, or a node with a slow kubelet would lag one slot behind the others.
func (s *Sampler) sampleTime(now time.Time) time.Time {
	s.mu.Lock()
	earlier := min(slices.Max(s.latencies[:]), s.cfg.Resolution/5)
	s.mu.Unlock()
	return time.Unix(model.SlotOf(now, s.cfg.Resolution), 0).Add(Phase(s.cfg.Node, s.cfg.Resolution) - earlier)
}

// next returns the first sample time after now. It is computed anew for each slot, so a clock
// change costs at most one slot.
func (s *Sampler) next(now time.Time) time.Time {
	at := s.sampleTime(now)
	if !at.After(now) {
		at = at.Add(s.cfg.Resolution)
	}
	return at
}

// Sample reads the kubelet and appends the result to the ring as the given slot. It returns nil
// once the sample is on disk.
func (s *Sampler) Sample(ctx context.Context, slot int64) error {
	s.lastSlot, s.tried = slot, true
	// There are at most two requests, which must end before the next slot.
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Resolution*9/10)
	defer cancel()

	began := time.Now()
	resp, err := s.scrape(ctx, slot)
	s.mu.Lock()
	copy(s.latencies[1:], s.latencies[:])
	s.latencies[0] = time.Since(began)
	s.mu.Unlock()
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err() // the agent is stopping, the kubelet is not at fault
	}
	if err == nil {
		err = s.clean(slot, &resp)
	}
	status := err
	if err == nil && s.full.err != nil {
		status = fmt.Errorf("%w: %w", ErrLightOnly, s.full.err)
	}
	s.recordStatus(slot, &resp, status)
	s.recordAttempt(slot, err)
	if err != nil {
		s.ring.Miss(slot, err.Error())
		return err
	}
	if err := s.ring.Append(slot, &resp.Scrape); err != nil {
		return fmt.Errorf("slot %d: %w", slot, err)
	}
	s.metrics.newest.Set(float64(slot))
	s.log.Debug("slot stored", "slot", slot, "form", resp.Form.String(), "entities", resp.Scrape.Entities())
	return nil
}

func (s *Sampler) fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	resp, err := s.kubelet.Fetch(ctx, form)
	s.metrics.fetched(form, resp, err)
	return resp, err
}

// clean removes the samples that do not belong to the slot. It fails if none remain.
func (s *Sampler) clean(slot int64, a *kubelet.Response) error {
	s.cleaner.runs.addLastCounters(&a.Scrape, a.Ended)
	measured := lastMeasured(&a.Scrape)
	n := s.cleaner.clean(slot, a.Form, &a.Scrape)
	s.metrics.contradicted.Add(float64(n.contradicted))
	s.metrics.stale.Add(float64(n.stale))
	s.metrics.fell.Add(float64(n.fell))
	s.metrics.entities.Set(float64(a.Scrape.Entities()))
	if len(a.Scrape.Groups) == 0 || n.stale > 0 && !hasValues(&a.Scrape) {
		offset := ""
		if measured != 0 {
			offset = fmt.Sprintf(" (the newest is %s this process's clock)", query.DescribeOffset(time.Until(time.Unix(measured, 0))))
		}
		return fmt.Errorf("all measurements in the kubelet's response are minutes old or in the future%s; check that it still measures (its log, cAdvisor), and check the node's clock", offset)
	}
	return nil
}
