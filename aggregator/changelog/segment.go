package changelog

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A file of the cluster log is a sequence of segments. The first has whole logs, and the others their changes.
// Numbers are big-endian.
//
//	segment = uint32(length of content) uint32(length of signature) uint64(Unix seconds) signature content
//	content = gzip(head piece…)
//
// The head and the pieces are JSON values. The signature is an aggregator's, because any agent can claim to
// have a file.
const (
	segmentFormat     = 1
	segmentHeaderSize = 16 // bytes
)

// compressedTogether is the size of a write to the compressor, in bytes. A stateless one finds repetitions only within a write,
// and splits a larger one.
const compressedTogether = 32<<10 - 1

var errCutShort = errors.New("a segment is cut short")

// A segmentHead describes the watches up to the time of a segment.
type segmentHead struct {
	Format int `json:"format"`
	summary
}

// A piece is a part of the log of a node or a kind. Each segment has a piece of each log that it continues.
type piece struct {
	logName
	// Whole is set if the piece begins the log anew.
	Whole bool      `json:"whole,omitempty"`
	Log   state.Log `json:"log"`
}

// A logName has either the node or the kind of a log.
type logName struct {
	Node string     `json:"node,omitempty"`
	Kind state.Kind `json:"kind,omitempty"`
}

// filter returns a filter that selects all of the log.
func (n logName) filter() *state.Filter {
	f := timeless(nil)
	if n.Node == "" {
		f.Kinds = []state.Kind{n.Kind}
	}
	return f
}

// segmentStatement returns the text that is signed for a segment at an offset of a file.
func segmentStatement(file string, offset, signed int64, content []byte) []byte {
	return fmt.Appendf(nil, "rollcall cluster log 1 file=%s offset=%d signed=%d sha256=%x", file, offset, signed, sha256.Sum256(content))
}

// encodeSegment returns a segment for an offset of a file.
func encodeSegment(id *identity.Source, file string, offset int64, s summary, pieces iter.Seq[piece]) ([]byte, error) {
	signed := time.Now().Unix() // first, because the pieces reach at least this time
	// A stateful compressor allocates far more memory than a typical segment's size.
	level := gzip.StatelessCompression
	if offset == 0 {
		level = gzip.BestSpeed
	}
	content, err := encodeContent(s, pieces, level)
	if err != nil {
		return nil, err
	}
	signature, err := id.Sign(segmentStatement(file, offset, signed, content))
	if err != nil {
		return nil, err
	}
	header := binary.BigEndian.AppendUint32(nil, uint32(len(content)))
	header = binary.BigEndian.AppendUint32(header, uint32(len(signature)))
	header = binary.BigEndian.AppendUint64(header, uint64(signed))
	return slices.Concat(header, signature, content), nil
}

// encodeContent returns the content of a segment, with a level of gzip.
func encodeContent(s summary, pieces iter.Seq[piece], level int) ([]byte, error) {
	var content bytes.Buffer
	z, err := gzip.NewWriterLevel(&content, level)
	if err != nil {
		return nil, err
	}
	text := bufio.NewWriterSize(z, compressedTogether)
	out := json.NewEncoder(text)
	err = out.Encode(segmentHead{segmentFormat, s})
	for p := range pieces {
		err = cmp.Or(err, out.Encode(p))
	}
	if err := cmp.Or(err, text.Flush(), z.Close()); err != nil {
		return nil, err
	}
	return content.Bytes(), nil
}

// An archived is the content of a file of the cluster log.
type archived struct {
	summary // of the last segment, with the failures of all
	logs    map[logName][]state.Log
	bytes   int64 // of the valid segments
	until   int64 // when the last of them was begun, in Unix seconds
}

// isTorn reports whether a file whose decoding has ended with err lacks its last writes, as after a power loss. A file
// system may leave zeros in their place. No segment ends with eight, because gzip ends with a length.
func isTorn(content []byte, err error) bool {
	return errors.Is(err, errCutShort) || err != nil && bytes.HasSuffix(content, make([]byte, 8))
}

// decodeFile returns the valid segments at the start of a file, and the reason why there are no more.
func decodeFile(id *identity.Source, file string, b []byte) (a archived, _ error) {
	for len(b) > 0 {
		if len(b) < segmentHeaderSize {
			return a, errCutShort
		}
		contentAt := segmentHeaderSize + int64(binary.BigEndian.Uint32(b[4:]))
		size := contentAt + int64(binary.BigEndian.Uint32(b))
		signed := int64(binary.BigEndian.Uint64(b[8:]))
		if size > int64(len(b)) {
			return a, errCutShort
		}
		content := b[contentAt:size]
		signer, err := id.Verify(segmentStatement(file, a.bytes, signed, content), b[segmentHeaderSize:contentAt], time.Unix(signed, 0))
		if err != nil {
			return a, fmt.Errorf("a segment is damaged, or signed under another CA: %w", err)
		}
		if signer.Role != identity.Aggregator {
			return a, fmt.Errorf("a segment was signed by %s, which is not an aggregator", signer)
		}
		if err := a.add(content); err != nil {
			return archived{}, err
		}
		a.bytes, a.until, b = a.bytes+size, signed, b[size:]
	}
	return a, nil
}

// add adds the content of a segment. A log that the segment lacks has passed to its node's agent.
func (a *archived) add(content []byte) error {
	z, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return err
	}
	in := json.NewDecoder(z)
	var head segmentHead
	if err := in.Decode(&head); err != nil {
		return err
	}
	if head.Format != segmentFormat {
		return fmt.Errorf("it has format %d, and this program reads %d", head.Format, segmentFormat)
	}
	for kind, w := range head.Watches {
		w.Failures = joinFailures(append(a.Watches[kind].Failures, w.Failures...))
		head.Watches[kind] = w
	}
	logs := make(map[logName][]state.Log, len(a.logs))
	for in.More() {
		var p piece
		if err := in.Decode(&p); err != nil {
			return err
		}
		if err := p.Log.Validate(); err != nil {
			return err
		}
		if _, begun := logs[p.logName]; !begun && !p.Whole {
			logs[p.logName] = a.logs[p.logName]
		}
		logs[p.logName] = appendPiece(logs[p.logName], p.Log)
	}
	a.summary, a.logs = head.summary, logs
	return nil
}

// appendPiece appends a piece to those of a log. Most only extend its watched time.
func appendPiece(pieces []state.Log, l state.Log) []state.Log {
	if len(pieces) == 0 || len(l.Histories)+len(l.Events) > 0 {
		return append(pieces, l)
	}
	pieces[0].Watched = pieces[0].Watched.Union(l.Watched)
	return pieces
}

// joinFailures joins the parts of each failure, which successive segments have.
func joinFailures(all []Gap) (joined []Gap) {
	for _, g := range all {
		if n := len(joined) - 1; n >= 0 && joined[n].Reason == g.Reason && joined[n].From <= g.From && g.From <= joined[n].To {
			joined[n].To = max(joined[n].To, g.To)
		} else {
			joined = append(joined, g)
		}
	}
	return joined
}
