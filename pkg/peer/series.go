package peer

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// series serves [eval.Path].
func (p *server) series(w http.ResponseWriter, r *http.Request) {
	var body []byte
	var req *eval.Request
	node, _, err := p.cutNode(r.URL)
	if err == nil {
		body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, eval.MaxBody))
	}
	if err == nil {
		req, err = eval.ParseRequest(body)
	}
	if err != nil {
		p.reject(w, fmt.Errorf("invalid query: %w", err))
		return
	}
	s := p.source(r.Context(), node)
	s.queue = p.queueFor(s, req.Period(s.resolution))
	p.respond(w, r, s, func(ctx context.Context, out *wire.Writer) (bool, error) {
		n := eval.Node{
			Reader: p.cfg.Series(node), Resolution: s.resolution, Sampled: s.periods, Copy: node != p.cfg.Node,
			Progress: func() { _ = s.progress(ctx, out) }, // Run checks ctx
		}
		if !s.hasPeriods {
			n.Sampled = period.Set{{To: time.Now().Unix() + 1}}
		}
		var frame []byte
		report, err := n.Run(ctx, req, func(operation int, record []byte) error {
			frame = append(binary.AppendUvarint(frame[:0], uint64(operation)), record...)
			return out.Group(frame)
		})
		if err != nil {
			return true, err
		}
		s.reportSilence(ctx, out, model.Query{From: report.Period.From, To: report.Period.To - 1})
		encoded, _ := json.Marshal(report) // cannot fail for strings and numbers
		return true, out.Group(encoded)
	})
}
