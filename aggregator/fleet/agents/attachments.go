package agents

import (
	"encoding/json"

	"github.com/klauspost/compress/snappy"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A PollFunc returns the poll to attach to a request for a node's newest values, or nil if none is due. The client then calls done
// once: with the report, which is not validated, or with nil if there is none. The newest values wait for both functions.
type PollFunc func(node string) (_ *peer.Poll, done func(*copies.Report))

// A ConfirmFunc is like a [PollFunc] for the confirmation of a node's targets.
type ConfirmFunc func(node string) (_ *peer.Confirmation, done func(*targets.Reply))

// A RemoteWriteFunc is like a [PollFunc] for the report on a node's remote write. It is called only for agents that have one.
type RemoteWriteFunc func(node string) (_ *delegation.Request, done func(*delegation.Report))

// AttachRemoteWrite lets [Client.Latest] carry requests for these reports. It must be called before the first request.
func (c *Client) AttachRemoteWrite(f RemoteWriteFunc) { c.remoteWrite = f }

// AttachPolls lets [Client.Latest] carry polls. It must be called before the first request.
func (c *Client) AttachPolls(f PollFunc) { c.poll = f }

// AttachConfirmations lets [Client.Latest] carry confirmations. It must be called before the first request.
func (c *Client) AttachConfirmations(f ConfirmFunc) { c.confirm = f }

// attached holds the attachments of one request. The zero value has none.
type attached struct {
	peer.Attachments
	polled    func(*copies.Report)
	confirmed func(*targets.Reply)
	reported  func(*delegation.Report)
	// report, reply and writeReport have the compressed JSON of the results.
	report, reply, writeReport []byte
}

// attach returns the attachments that are due for a node. The caller must call [attached.finish].
func (c *Client) attach(node string) (a attached) {
	if c.poll != nil {
		a.Poll, a.polled = c.poll(node)
	}
	if c.confirm != nil {
		a.Confirmation, a.confirmed = c.confirm(node)
	}
	if m, _ := c.roster.Lookup(identity.Agent, node); c.remoteWrite != nil && m.Capabilities.Has(roster.CanReportRemoteWrite) {
		a.RemoteWrite, a.reported = c.remoteWrite(node)
	}
	return a
}

// body returns the body of the request, or nil if there are no attachments or an agent would reject them.
func (a *attached) body() []byte {
	if a.Attachments == (peer.Attachments{}) {
		return nil
	}
	text, err := json.Marshal(a.Attachments)
	if err != nil || len(text) > peer.MaxAttachmentBytes {
		return nil
	}
	return text
}

// finish passes the results on. header is nil unless the whole response has arrived.
func (a *attached) finish(header *wire.Header) {
	if a.Poll != nil {
		a.polled(a.parseReport(header))
	}
	if a.Confirmation != nil {
		a.confirmed(parseResult[targets.Reply](header, a.reply))
	}
	if a.RemoteWrite != nil {
		a.reported(parseResult[delegation.Report](header, a.writeReport))
	}
}

func (a *attached) parseReport(header *wire.Header) *copies.Report {
	if header == nil {
		return nil
	}
	report, err := parseReport(resultText(a.report))
	if err != nil {
		return nil
	}
	report.Time = int64(header.GetTime()) // The clock of one response has one value.
	return &report
}

func parseResult[T targets.Reply | delegation.Report](header *wire.Header, compressed []byte) *T {
	if header == nil {
		return nil
	}
	result := new(T)
	if json.Unmarshal(resultText(compressed), result) != nil {
		return nil
	}
	return result
}

// resultText returns the JSON of an attachment's result, or nil if that is absent, invalid or too large.
func resultText(compressed []byte) []byte {
	if size, err := snappy.DecodedLen(compressed); err != nil || size > peer.MaxAttachmentBytes {
		return nil
	}
	text, err := snappy.Decode(nil, compressed)
	if err != nil {
		return nil
	}
	return text
}
