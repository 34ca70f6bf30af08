package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/klauspost/compress/snappy"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// MaxAttachmentBytes limits the JSON of [Attachments], and the result of each. An agent omits a larger result, which the
// aggregator then requests separately.
const MaxAttachmentBytes = 64 << 10

// Attachments are periodic requests that go with a request for the newest values, as the JSON of a POST to [wire.LatestPath].
// An agent may ignore any of them.
type Attachments struct {
	// Poll, if not nil, requests a [wire.ReportGroup].
	Poll *Poll `json:"poll,omitempty"`
	// Confirmation, if not nil, requests a [wire.ReplyGroup].
	Confirmation *Confirmation `json:"confirmation,omitempty"`
	// RemoteWrite, if not nil, requests a [wire.RemoteWriteGroup].
	RemoteWrite *delegation.Request `json:"remoteWrite,omitempty"`
}

// A Poll requests the agent's [copies.Report].
type Poll struct {
	// Known is the hash of a report that the aggregator has, or empty.
	Known string `json:"known,omitempty"`
}

// A Confirmation is an update of targets without a list.
type Confirmation struct {
	targets.Update
	// Known is the hash of a reply that the aggregator has, or empty.
	Known string `json:"known,omitempty"`
}

// serveLatest serves [wire.LatestPath].
func (p *server) serveLatest(w http.ResponseWriter, r *http.Request) {
	attached, err := parseAttachments(w, r)
	if err != nil {
		p.reject(w, fmt.Errorf("invalid attachments: %w", err))
		return
	}
	serve(p, w, r, wire.ParseLatest, nil, func(s *source, ctx context.Context, out *wire.Writer, q wire.Latest) (bool, error) {
		known, failed := p.latest(ctx, s, out, q)
		p.writeAttached(out, attached)
		return known, failed
	})
}

func parseAttachments(w http.ResponseWriter, r *http.Request) (a Attachments, _ error) {
	if r.Method != http.MethodPost {
		return a, nil
	}
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, MaxAttachmentBytes)).Decode(&a); err != nil {
		return a, err
	}
	if a.Confirmation != nil && a.Confirmation.List != nil {
		return a, errors.New("a confirmation has a list")
	}
	return a, nil
}

// writeAttached writes the results of the attachments.
func (p *server) writeAttached(out *wire.Writer, a Attachments) {
	if a.Poll != nil && p.cfg.Report != nil {
		report := p.cfg.Report()
		report.Abridge(a.Poll.Known)
		writeResult(out, wire.ReportGroup, report)
	}
	if a.Confirmation != nil && p.cfg.Confirm != nil {
		reply := p.cfg.Confirm(a.Confirmation.Update)
		reply.Abridge(a.Confirmation.Known)
		writeResult(out, wire.ReplyGroup, reply)
	}
	if a.RemoteWrite != nil && p.cfg.RemoteWrite != nil {
		writeResult(out, wire.RemoteWriteGroup, p.cfg.RemoteWrite(*a.RemoteWrite))
	}
}

func writeResult[T copies.Report | targets.Reply | delegation.Report](out *wire.Writer, kind byte, result T) {
	text, _ := json.Marshal(result) // cannot fail for these types
	if len(text) <= MaxAttachmentBytes {
		_ = out.Group(append([]byte{kind}, snappy.Encode(nil, text)...)) // The end of the response reports any error.
	}
}
