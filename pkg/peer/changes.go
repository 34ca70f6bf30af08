package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Changes stores the change log of the agent's own node, and reads that of any node in
// [Config.Copy]. Its arguments are validated. It must be safe for concurrent use.
type Changes interface {
	// Apply stores an update of the own node's log. The error may wrap [state.ErrGap].
	Apply(ctx context.Context, u state.Update) error
	// Watched reports whether the log of a node has the second at, in Unix seconds.
	Watched(node string, at int64) bool
	// Read applies tail to the log of a node without storing it, and returns the part that f selects.
	// If tail is partial, Watched has reported its first second. Read calls progress after each step.
	Read(ctx context.Context, node string, f *state.Filter, tail state.Update, progress func()) (state.Log, error)
}

// update serves [states.UpdatePath].
func (p *server) update(w http.ResponseWriter, r *http.Request) {
	var u state.Update
	err := readJSON(w, r, &u)
	if err == nil {
		err = validateLog(&u.Log, p.cfg.Node)
	}
	if err == nil && !u.Partial && len(u.Watched) == 0 {
		err = errors.New("it has no watched period")
	}
	if err != nil {
		http.Error(w, "invalid update: "+err.Error(), http.StatusBadRequest)
		return
	}
	switch err := p.cfg.Changes.Apply(r.Context(), u); {
	case err == nil:
		w.WriteHeader(http.StatusNoContent)
	case errors.Is(err, state.ErrGap):
		http.Error(w, err.Error(), http.StatusConflict)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// states serves [states.QueryPath].
func (p *server) states(w http.ResponseWriter, r *http.Request) {
	var req states.Request
	node, _, err := p.cutNode(r.URL)
	if err == nil {
		err = readJSON(w, r, &req)
	}
	if err == nil {
		err = validateLog(&req.Tail.Log, node)
	}
	if err != nil {
		p.reject(w, fmt.Errorf("invalid query: %w", err))
		return
	}
	s := p.source(r.Context(), node)
	if p.rejectGap(w, s, &req.Tail) {
		return
	}
	s.queue = p.queueFor(s, req.Query.Period)
	p.respond(w, r, s, func(ctx context.Context, out *wire.Writer) (bool, error) {
		return true, s.states(ctx, out, p.cfg.Changes, &req)
	})
}

// rejectGap responds with [state.ErrGap] if a tail does not continue the stored log, and reports whether it did.
func (p *server) rejectGap(w http.ResponseWriter, s *source, tail *state.Update) bool {
	if s.history == nil || !tail.Partial || p.cfg.Changes.Watched(s.node, tail.Watched.Bounds().From) {
		return false
	}
	http.Error(w, state.ErrGap.Error(), http.StatusConflict)
	return true
}

// states writes the watched periods of the selected log, and the records of the operation.
func (s *source) states(ctx context.Context, out *wire.Writer, changes Changes, req *states.Request) error {
	q := &req.Query
	progress := func() error { return s.progress(ctx, out) }
	log, err := changes.Read(ctx, s.node, q.LogFilter(), req.Tail, func() {
		_ = progress() // Read checks ctx.
		// A single step may copy the whole log.
		if err := s.queue.checkHeap(); err != nil {
			s.stop(err)
		}
	})
	if err != nil {
		return err
	}
	watched, _ := json.Marshal(log.Watched) // cannot fail for numbers
	if err := out.Group(watched); err != nil {
		return err
	}
	source := state.Source{
		Node: s.node, Log: log, Resolution: s.resolution, Progress: progress,
		Chunks: func(q model.Query) iter.Seq2[[]byte, error] { return s.read(ctx, out, q) },
	}
	err = q.Run(&source, func(record []byte) error {
		if err := progress(); err != nil {
			return err
		}
		return out.Group(record)
	})
	if q.NeedsSamples() {
		s.reportSampleGaps(ctx, out, model.Query{From: q.From, To: q.To - 1})
	}
	return err
}

// readJSON decodes a body of at most [states.MaxBody] bytes.
func readJSON[T state.Update | states.Request](w http.ResponseWriter, r *http.Request, into *T) error {
	return json.NewDecoder(http.MaxBytesReader(w, r.Body, states.MaxBody)).Decode(into)
}

// validateLog checks a log from the network, which may hold only a node, its pods and their events.
func validateLog(l *state.Log, node string) error {
	if err := l.Validate(); err != nil {
		return err
	}
	isNode := func(r state.Ref) bool { return r.Kind == state.KindNode && r.Name == node }
	for _, h := range l.Histories {
		belongs := isNode(h.Ref) || h.Kind == state.KindPod
		for _, v := range h.Versions {
			belongs = belongs && (h.Kind != state.KindPod || v.Object == nil || v.Object.Pod.Node == node)
		}
		if !belongs {
			return fmt.Errorf("%.64s %.253q does not belong to node %s", h.Kind, h.Name, node)
		}
	}
	for _, e := range l.Events {
		if e.Node != node && !isNode(e.Object) {
			return fmt.Errorf("the event about %.64s %.253q does not belong to node %s", e.Object.Kind, e.Object.Name, node)
		}
	}
	return nil
}
