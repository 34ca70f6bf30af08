package peer

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// series serves [eval.Path].
func (p *server) series(w http.ResponseWriter, r *http.Request) {
	node, req, err := p.parseSeries(w, r)
	if errors.Is(err, eval.ErrUnknownID) {
		http.Error(w, err.Error(), eval.StatusUnknownID)
		return
	}
	if err != nil {
		p.reject(w, fmt.Errorf("invalid query: %w", err))
		return
	}
	s := p.source(r.Context(), node)
	if p.rejectGap(w, s, &req.Tail) {
		return
	}
	s.queue = p.queueFor(s, req.Period(s.resolution))
	p.respond(w, r, s, func(ctx context.Context, out *wire.Writer) (bool, error) {
		return true, p.runSeries(ctx, out, s, req)
	})
}

// parseSeries returns a valid request, and the node that it is about.
func (p *server) parseSeries(w http.ResponseWriter, r *http.Request) (node string, _ *eval.Request, err error) {
	node, _, err = p.cutNode(r.URL)
	if err != nil {
		return "", nil, err
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, states.MaxBody)) // It may have a change log.
	if err != nil {
		return "", nil, err
	}
	req, err := p.cfg.ParseSeries(body)
	if err != nil {
		return "", nil, err
	}
	if p.cfg.Changes == nil && (req.LogFilter() != nil || req.Tail.Partial) {
		return "", nil, errors.New("this agent has no change log")
	}
	return node, req, validateLog(&req.Tail.Log, node)
}

// runSeries runs a request, and writes its result.
func (p *server) runSeries(ctx context.Context, out *wire.Writer, s *source, req *eval.Request) error {
	progress := func() error { return s.progress(ctx, out) }
	n := eval.Node{
		Name: s.node, Resolution: s.resolution, Sampled: s.periods, Copy: s.node != p.cfg.Node, Rollups: p.rollups,
		Progress: func() { _ = progress() }, // Run checks ctx.
		Summary: &query.Stored{
			Node: s.node, Progress: progress,
			Chunks: func(q model.Query) iter.Seq2[[]byte, error] { return s.read(ctx, out, q) },
		},
	}
	if !s.hasPeriods {
		n.Sampled = period.Set{{To: time.Now().Unix() + 1}}
	}
	if p.cfg.Series != nil {
		n.Sources = p.cfg.Series(s.node)
	}
	if p.cfg.Changes != nil {
		n.ReadLog = func(f *state.Filter) (state.Log, error) {
			return p.cfg.Changes.Read(ctx, s.node, f, state.Update{}, n.Progress)
		}
	}
	if filter := req.LogFilter(); filter != nil {
		log, err := p.cfg.Changes.Read(ctx, s.node, filter, req.Tail, n.Progress)
		if err != nil {
			return err
		}
		n.Log = log
	}
	if err := writeSeries(labelled.WithProgress(ctx, n.Progress), out, &n, req); err != nil {
		return err
	}
	read := req.Period(s.resolution)
	s.reportSampleGaps(ctx, out, model.Query{From: read.From, To: read.To - 1})
	return nil
}

// writeSeries writes the records and the report.
func writeSeries(ctx context.Context, out *wire.Writer, n *eval.Node, req *eval.Request) error {
	if !req.Shared || !req.WantsCompact() {
		return yieldSeries(ctx, n, req, out.Group)
	}
	var bundle eval.Bundle
	err := yieldSeries(ctx, n, req, func(frame []byte) error {
		bundle.Add(frame)
		return nil
	})
	if err != nil {
		return err
	}
	return out.Group(bundle.Encode())
}

// yieldSeries runs a request, and calls yield with the frame of each record and of the report.
func yieldSeries(ctx context.Context, n *eval.Node, req *eval.Request, yield func(frame []byte) error) error {
	var frame []byte
	report, err := n.Run(ctx, req, func(operation int, record []byte) error {
		frame = binary.AppendUvarint(frame[:0], uint64(operation))
		frame = append(frame, record...)
		return yield(frame)
	})
	if err != nil {
		return err
	}
	if req.WantsCompact() {
		return yield(report.AppendCompact(frame[:0]))
	}
	encoded, _ := json.Marshal(report) // cannot fail for strings and numbers
	return yield(encoded)
}
