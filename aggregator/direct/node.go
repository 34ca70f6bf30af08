package direct

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// slowAfter is the time after which a request counts against Config.MaxSlow.
	slowAfter = 250 * time.Millisecond
	// firstWait is how long after a node's start a query waits for its first sample.
	firstWait = time.Second
)

var (
	errNotRead = errors.New("its kubelet has not responded to the first request yet")
	errOverdue = errors.New("its kubelet has not responded in time")
)

// A node samples one kubelet, and serves its history.
type node struct {
	name    string
	reader  *Reader
	started time.Time
	history history
	sampler *sampler.Sampler
	peer    http.Handler
	stop    context.CancelFunc
	current chan struct{} // closed once the slots that were due at the start have been attempted
	kubelet Kubelet       // nil until Config.Kubelet succeeds; only run uses it

	mu      sync.Mutex
	created int64 // of the Node object, in Unix seconds; 0 if unknown
	first   int64 // the slot of the first sample
}

func (r *Reader) newNode(name string) *node {
	n := &node{name: name, reader: r, started: time.Now(), current: make(chan struct{})}
	n.history.resolution = r.env.Resolution
	log := r.log.With("node", name)
	n.sampler = sampler.New(sampler.Config{Node: name, Resolution: r.env.Resolution, Namespaces: r.env.Namespaces}, n, &n.history, log, nil)
	n.peer = peer.InProcess(peer.Config{
		Node: name, Resolution: r.env.Resolution, Retention: r.cfg.Retention, KubeletFailure: n.kubeletFailure, ReportGaps: true, Changes: noChanges{},
	}, &n.history, log)
	return n
}

// run samples every slot until ctx ends. The first sample counts for the slot that clients already
// see, so that they need not wait for the next.
func (n *node) run(ctx context.Context) {
	defer func() {
		if n.kubelet != nil {
			n.kubelet.Close()
		}
	}()
	resolution := n.history.resolution
	step, isCurrent := int64(resolution/time.Second), sync.OnceFunc(func() { close(n.current) })
	defer isCurrent()
	slot, early := model.NewestVisibleSlot(time.Now(), resolution), 0
	for first := true; ctx.Err() == nil; first = false {
		began := time.Now()
		err := n.sampler.Sample(ctx, slot)
		n.describe()
		early = max(0, early-1)
		if time.Since(began) > resolution/5 {
			early = earlySlots
		}
		now := time.Now()
		// The bounds apply after a slow request or a change of the clock.
		slot = min(max(slot+step, model.NewestSampledSlot(now, resolution)), model.SlotOf(now, resolution)+step)
		wait := time.Unix(slot, 0).Add(n.phase(early > 0)).Sub(now)
		if wait > 0 || err != nil || !first {
			isCurrent()
		}
		select {
		case <-ctx.Done():
		case <-after(wait):
		}
	}
}

// after is like [time.After], but its timer is never due at once. Several such timers crash the race
// detector under synctest.
func after(d time.Duration) <-chan time.Time { return time.After(max(d, time.Nanosecond)) }

// earlySlots is the number of slots for which a slow kubelet is read early.
const earlySlots = 40

// phase returns the offset within a slot at which the kubelet is read. The nodes are spread from 10
// to 40 % of the slot, well before it is due at 60 %. Slow ones come before the others.
func (n *node) phase(early bool) time.Duration {
	tenth := n.history.resolution / 10
	if early {
		return sampler.Moment(n.name, tenth)
	}
	return tenth + sampler.Moment(n.name, 3*tenth)
}

// describe records the node's beginning, which is unknown after its deletion.
func (n *node) describe() {
	created, since := n.reader.env.Created(n.name), n.history.since()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.created, n.first = cmp.Or(created, n.created), cmp.Or(n.first, since)
}

// Fetch implements [sampler.Kubelet]. It gives up early on the full form, so that the light one
// still arrives in time. The sampler then requests the full form ever more rarely.
func (n *node) Fetch(ctx context.Context, form kubelet.Form) (resp kubelet.Response, err error) {
	defer func() { n.reader.count(err) }()
	if n.kubelet == nil {
		k, err := n.reader.cfg.Kubelet(n.name)
		if err != nil {
			return resp, err
		}
		n.kubelet = k
	}
	done, err := n.reader.admit(ctx)
	if err != nil {
		return resp, err
	}
	defer done()
	if form == kubelet.Full {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, n.history.resolution/6)
		defer cancel()
	}
	resp, err = n.kubelet.Fetch(ctx, form)
	n.kubelet.Reuse(resp.Body)
	resp.Body = nil
	return resp, err
}

// Reuse implements [sampler.Kubelet]. Fetch has already returned the body.
func (*node) Reuse([]byte) {}

// admit waits until a request may be sent. The caller must call done after it.
func (r *Reader) admit(ctx context.Context) (done func(), _ error) {
	select {
	case r.turns <- struct{}{}:
	case <-ctx.Done():
		return nil, errors.New("its kubelet was not read, because too many requests to other kubelets are waiting")
	}
	ended := make(chan struct{})
	slow := time.AfterFunc(slowAfter, func() {
		select {
		case r.slow <- struct{}{}:
			<-r.turns
			<-ended
			<-r.slow
		case <-ended:
			<-r.turns
		}
	})
	return func() {
		close(ended)
		if slow.Stop() {
			<-r.turns
		}
	}, nil
}

// kubeletFailure implements [peer.KubeletFailure]. Unlike the sampler, it also reports a request that is overdue.
func (n *node) kubeletFailure(to int64) (newest int64, why error) {
	resolution := n.history.resolution
	newest, why = n.sampler.KubeletFailure(to)
	switch {
	case newest == 0 && n.sampler.Status().Slot == 0:
		why = errNotRead
	case why == nil && newest < min(model.SlotOf(time.Unix(to, 0), resolution), model.NewestSampledSlot(time.Now(), resolution)):
		why = errOverdue
	}
	return newest, why
}

// ServeHTTP serves the peer API. Before the first sample it fails, because the snapshot repeats a
// failed request, but keeps an empty response for the whole slot.
func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !n.isCurrent() {
		select {
		case <-n.current:
		case <-r.Context().Done():
		case <-after(firstWait - time.Since(n.started)):
		}
	}
	if !n.isCurrent() && n.history.since() == 0 {
		http.Error(w, errNotRead.Error(), http.StatusServiceUnavailable)
		return
	}
	n.peer.ServeHTTP(w, r)
}

func (n *node) isCurrent() bool {
	select {
	case <-n.current:
		return true
	default:
		return false
	}
}

// noChanges implements [peer.Changes] without storage. Each query brings the node's whole log from
// the recorder's memory.
type noChanges struct{}

func (noChanges) Apply(context.Context, state.Update) error {
	return errors.New("the node has no agent that could store changes")
}

func (noChanges) Watched(string, int64) bool { return false }

func (noChanges) Read(_ context.Context, _ string, f *state.Filter, tail state.Update, _ func()) (state.Log, error) {
	var empty state.Log
	log, err := empty.Apply(tail)
	return log.Select(f), err
}
