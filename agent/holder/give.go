package holder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// blocksPath is the route that gives a node's history to a holder. The request is a POST with
	// [copies.NodeParam], followParam and grantHeader, and a [filestore.Want] in JSON as its body. The
	// response has resolutionHeader and the stream of [filestore.Store.Send].
	blocksPath = "/peer/v1/blocks"
	// followParam is "true" if the stream should continue with each new slot.
	followParam = "follow"
	grantHeader = "Rollcall-Grant"
	// resolutionHeader is the source's sampling interval in seconds. A followed stream has data at
	// least that often.
	resolutionHeader = "Rollcall-Resolution"

	// maxStreams limits the responses on blocksPath. maxStreamsEach limits those to one holder: its
	// transfers, and the followers of its agent and of that agent's successor.
	maxStreams, maxStreamsEach = 24, maxTransfers + 2
	// recheckEvery is the least interval between two checks of a stream's grant and holder. They
	// run before a write, so they need no timer.
	recheckEvery = 40 * time.Second
)

var errHolderGone = errors.New("the holder has left the roster")

// give serves blocksPath to the agent of the node holder.
func (h *Holder) give(w http.ResponseWriter, r *http.Request, holder string) {
	w.Header().Set("Connection", "close")
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(stallTimeout))
	node, grant := r.URL.Query().Get(copies.NodeParam), copies.Grant(r.Header.Get(grantHeader))
	if !identity.ValidName(node) {
		http.Error(w, "parameter node must be the name of a node", http.StatusBadRequest)
		return
	}
	if err := h.admit(node, holder, grant); err != nil {
		h.metrics.refused.Inc()
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	if _, ok := h.store.History(node); !ok {
		http.Error(w, "this agent has no copy of "+node, http.StatusNotFound)
		return
	}
	follow := r.URL.Query().Get(followParam) == "true" && node == h.cfg.Node
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	s := &stream{holder: holder, node: node, follow: follow, cancel: cancel, done: make(chan struct{})}
	if !h.streams.add(s) {
		http.Error(w, "too many transfers", http.StatusServiceUnavailable)
		return
	}
	defer h.streams.remove(s)
	var want filestore.Want
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, filestore.MaxWant))
	if err == nil {
		want, err = filestore.ParseWant(body)
	}
	if err != nil {
		http.Error(w, "invalid list of blocks: "+err.Error(), http.StatusBadRequest)
		return
	}
	_ = control.SetReadDeadline(time.Time{})
	if holder != h.cfg.Node {
		h.managed.Store(true)
	} else if want.Kind == filestore.KindSeries { // The next agent requests them only once.
		flushing, cancel := context.WithTimeout(ctx, flushTimeout)
		_ = h.series.Flush(flushing) // after a failure, the earlier version is still of use
		cancel()
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set(resolutionHeader, strconv.Itoa(int(h.cfg.Resolution/time.Second)))
	out := &response{w: w, control: control, checked: time.Now(), check: h.recheck(node, holder, grant)}
	if err := h.store.Send(ctx, out, node, want, s.follow); err != nil {
		h.log.Debug("stream to a holder ended", "node", node, "holder", holder, "err", err)
	}
	_ = out.Flush()
	_ = control.SetWriteDeadline(time.Now().Add(stallTimeout)) // for the end of the response
}

// admit returns an error unless holder may read the history of node now. The next agent of this
// node needs no grant, because it takes this agent's place.
func (h *Holder) admit(node, holder string, grant copies.Grant) error {
	if holder == h.cfg.Node {
		return nil
	}
	issued, err := grant.Verify(h.cfg.ID, node, holder)
	if err == nil && time.Since(issued).Abs() > copies.FetchFor {
		return fmt.Errorf("the grant of %s has expired", issued.UTC().Format(time.RFC3339))
	}
	return err
}

// recheck returns a function that reports why a stream must end. Small writes to a dead holder
// succeed for many minutes, so the function also consults the roster.
func (h *Holder) recheck(node, holder string, grant copies.Grant) func() error {
	first, known := h.cfg.Lookup(identity.Agent, holder)
	return func() error {
		m, state := h.cfg.Lookup(identity.Agent, holder)
		if state == roster.Dead || state == roster.Left || known == roster.Alive && !m.Start.Equal(first.Start) {
			return errHolderGone
		}
		return h.admit(node, holder, grant)
	}
}

// A response writes a stream. It replaces the server's timeout for the whole response with one for
// each write.
type response struct {
	w       io.Writer
	control *http.ResponseController
	check   func() error
	checked time.Time
}

func (r *response) Write(b []byte) (int, error) {
	now := time.Now()
	if now.Sub(r.checked) >= recheckEvery {
		if err := r.check(); err != nil {
			return 0, err
		}
		r.checked = now
	}
	_ = r.control.SetWriteDeadline(now.Add(stallTimeout)) // fails only if the write does
	return r.w.Write(b)
}

// Flush sends the buffered data. It then clears the deadline, whose timer would wake the process
// between two slots.
func (r *response) Flush() error {
	_ = r.control.SetWriteDeadline(time.Now().Add(stallTimeout))
	defer func() { _ = r.control.SetWriteDeadline(time.Time{}) }()
	return r.control.Flush()
}

// A stream is a running response on blocksPath.
type stream struct {
	holder, node string
	follow       bool
	cancel       context.CancelFunc
	done         chan struct{}
}

// streams is the set of running streams. It is safe for concurrent use.
type streams struct {
	mu       sync.Mutex
	all      map[*stream]struct{}
	finished bool // no more slots will be sampled
}

// add adds a stream, unless there are too many. After finish, it clears s.follow.
func (ss *streams) add(s *stream) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	same := 0
	for other := range ss.all {
		if other.holder == s.holder {
			same++
		}
	}
	if len(ss.all) >= maxStreams || same >= maxStreamsEach {
		return false
	}
	if ss.all == nil {
		ss.all = map[*stream]struct{}{}
	}
	s.follow = s.follow && !ss.finished
	ss.all[s] = struct{}{}
	return true
}

func (ss *streams) remove(s *stream) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	delete(ss.all, s)
	close(s.done)
}

// followers returns the streams that carry new slots.
func (ss *streams) followers() []*stream {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	var followers []*stream
	for s := range ss.all {
		if s.follow {
			followers = append(followers, s)
		}
	}
	return followers
}

// finish prevents new followers, and returns the present ones.
func (ss *streams) finish() []*stream {
	ss.mu.Lock()
	ss.finished = true
	ss.mu.Unlock()
	return ss.followers()
}
