package agents

import (
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// maxQuoted limits the text quoted from an agent's error, in bytes. It fits one
	// sentence, and keeps a result with a hundred errors small.
	maxQuoted = 200
	// maxReason is the same limit for a kubelet failure. It fits two sentences, because the
	// remedy comes last.
	maxReason = 400
)

// read reads a node's whole response and calls each for every item. body is resp.Body
// with a size limit. If the returned reader is nil, the caller must discard the items. An
// error with a non-nil reader was reported by the agent, and the items are a partial
// result.
func read(node string, resp *Response, body *limitedBody, each func(wire.Item)) (*wire.Reader, error) {
	if err := checkHead(node, resp); err != nil {
		return nil, err
	}
	in, err := body.reader(resp.Length)
	if err != nil {
		return nil, err
	}
	if name := in.Header.GetNode(); name != node {
		// The certificate names the right node, but the data does not.
		return nil, &Error{Node: node, Outcome: coverage.Unauthorized, Err: fmt.Errorf("it responded for another node, %q", quote(name))}
	}
	if body.memory != nil {
		defer func() { *body.memory = in.Memory() }()
	}
	for {
		item, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		// A few bytes of columns can stand for thousands of samples, so the limits on responses would not bound memory.
		if chunk.IsByColumn(item.Chunk) || chunk.IsByColumn(item.Values) || chunk.IsByColumn(item.Weights) {
			return nil, &Error{Node: node, Outcome: coverage.Truncated, Err: errors.New("it sent a corrupt chunk: the peer API has only format 1")}
		}
		each(item)
	}
	// A connection is reused only if the body was read to its end.
	_, _ = body.Read(body.last[:])
	if why := in.End.GetError(); why != "" {
		return in, &Error{Node: node, Outcome: coverage.Truncated, Part: true, Err: fmt.Errorf("it could not read its history: %s", quote(why))}
	}
	return in, nil
}

// checkHead returns an error unless the response is a stream of frames.
func checkHead(node string, resp *Response) error {
	if resp.Status == http.StatusOK {
		if got := resp.ContentType; got != wire.ContentType {
			// The server does not speak this version of the peer API.
			return &Error{Node: node, Outcome: coverage.VersionSkew, Err: fmt.Errorf("the response is of type %q, not %s", quote(got), wire.ContentType)}
		}
		return nil
	}
	return statusError(node, resp)
}

// statusError returns the error for a response with an unexpected status.
func statusError(node string, resp *Response) error {
	why, _ := io.ReadAll(io.LimitReader(resp.Body, maxQuoted))
	if resp.Status == http.StatusConflict {
		return &Error{Node: node, Outcome: coverage.Refused, Err: state.ErrGap}
	}
	if resp.Status == eval.StatusUnknownID {
		return &Error{Node: node, Outcome: coverage.Refused, Err: eval.ErrUnknownID}
	}
	return &Error{Node: node, Outcome: statusOutcome(resp.Status), Err: fmt.Errorf("status %d: %s", resp.Status, quote(string(why)))}
}

// quote shortens a node's text to one line of valid UTF-8.
func quote(s string) string { return oneLine(s, maxQuoted) }

// sampleGapsOf returns the kubelet failure and the gaps that the agent reported, if any.
func sampleGapsOf(in *wire.Reader) (s query.SampleGaps) {
	for _, g := range in.End.GetGaps() {
		s.Gaps = append(s.Gaps, query.Gap{From: int64(min(g.GetFrom(), math.MaxUint32)), To: int64(min(g.GetTo(), math.MaxUint32))})
	}
	s.Why = oneLine(in.End.GetSilent(), maxReason)
	if s.Why != "" {
		s.Newest = int64(min(in.End.GetNewest(), math.MaxInt64))
		s.Resolution = time.Duration(in.Header.GetResolution()) * time.Second
	}
	return s
}

func oneLine(s string, limit int) string {
	s = strings.ToValidUTF8(s[:min(len(s), limit)], "\uFFFD")
	return strings.Join(strings.Fields(s), " ")
}

// A limitedBody is a response body that fails once it exceeds the request's limit.
type limitedBody struct {
	r io.Reader
	request
	left int64   // bytes; -1 once the limit is exceeded
	last [1]byte // buffer for the read that detects EOF
}

// reader reads the response's header frame. length is the body's size, or -1 if unknown.
func (b *limitedBody) reader(length int64) (*wire.Reader, error) {
	if b.memory == nil || cap(*b.memory) == 0 {
		return wire.NewReader(b, length)
	}
	return wire.NewReaderIn(*b.memory, b)
}

var (
	errOverBudget  = errors.New("the response exceeds the limit for one node")
	errQueryBudget = fmt.Errorf("%w: the query's memory budget is exhausted", errOverBudget)
)

func (b *limitedBody) Read(p []byte) (int, error) {
	if b.left < 0 {
		return 0, b.over()
	}
	// Read one extra byte, to distinguish a body that just fits from one that is too large.
	n, err := b.r.Read(p[:min(int64(len(p)), b.left+1)])
	b.left -= int64(n)
	if b.left < 0 {
		return 0, b.over()
	}
	if b.reserve != nil && n > 0 && !b.reserve(n) {
		return 0, errQueryBudget
	}
	return n, err
}

func (b *limitedBody) over() error {
	return fmt.Errorf("%w, %vB%s", errOverBudget, cli.Bytes(b.limit), b.hint)
}
