package eval

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/bounded"
)

// A request with standing operations has this form. Its response is as for [Request.Compact].
//
//	request   = byte(standingFormat) uvarint(count) operation… JSON of the other fields
//	operation = varint(start − previous start) varint(end − start) ( uvarint(length) text | byte(0) ID )
//
// The text is the JSON of an operation whose times are 0, and the ID is a hash of the text. No JSON begins with standingFormat.
const standingFormat = 1

const (
	// AgentsKeep is how long an agent keeps an unused text. An aggregator relies on that for AggregatorsKeep.
	AgentsKeep, AggregatorsKeep = 15 * time.Minute, 6 * time.Minute
	// maxStoreBytes limits a [Store]. The built-in rules take about 20 kB.
	maxStoreBytes = 1 << 20
	// maxStoredText limits a text in a store. A longer one has a list of names, which changes often.
	maxStoredText = 2 << 10
	// storeEntryBytes is the memory of an entry without its text.
	storeEntryBytes = 128
)

// ErrUnknownID means that an agent lacks the text of a standing operation. The agent responds with [StatusUnknownID].
var ErrUnknownID = errors.New("the agent lacks the text of an operation")

// StatusUnknownID is the HTTP status for [ErrUnknownID].
const StatusUnknownID = http.StatusPreconditionFailed

// An operationID is long enough that no tenant can write an operation with the ID of another. The text includes the scope.
type operationID [12]byte

func idOf(text []byte) (id operationID) {
	sum := sha256.Sum256(text)
	copy(id[:], sum[:])
	return id
}

// setTimes sets all that differs between the runs of a standing operation.
func (o *Operation) setTimes(start, end int64) {
	o.Start = start
	o.End = end
}

// A Standing is the encoding of an operation that will probably be repeated with other times, as in a rule. It is immutable.
type Standing struct {
	id   operationID
	text []byte
	// start and end are the times of the operation.
	start, end int64
	// wasSent is set if agents probably have the text.
	wasSent bool
}

// A Store holds the texts of standing operations. An agent's store has the texts that it has received, and an aggregator's store
// has the texts that it has sent. It is safe for concurrent use.
type Store struct {
	texts *bounded.Map[operationID, []byte]
}

// NewStore returns an empty store, which drops a text that has been unused for some time.
func NewStore(keep time.Duration) *Store {
	return &Store{bounded.NewMap[operationID, []byte](maxStoreBytes, keep)}
}

// Encode returns the encoding of an operation without a join.
func (s *Store) Encode(o Operation) (*Standing, error) {
	encoded := &Standing{start: o.Start, end: o.End}
	o.setTimes(0, 0)
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	encoded.text = text
	encoded.id = idOf(text)
	_, encoded.wasSent = s.texts.Get(encoded.id)
	return encoded, nil
}

// MarkSent records that an operation has been sent to its nodes.
func (s *Store) MarkSent(o *Standing) { s.keep(o.id, o.text) }

func (s *Store) keep(id operationID, text []byte) {
	if len(text) <= maxStoredText {
		s.texts.Put(id, bytes.Clone(text), storeEntryBytes+len(text))
	}
}

// IsStanding reports whether all operations of a valid request have a standing encoding.
func (r *Request) IsStanding() bool { return len(r.Standing) == len(r.Operations) }

// WantsCompact reports whether the response is as for [Request.Compact].
func (r *Request) WantsCompact() bool { return r.Compact || r.IsStanding() }

// EncodeStanding encodes a request of standing operations. withTexts is for an agent that has returned [ErrUnknownID].
func (r *Request) EncodeStanding(withTexts bool) ([]byte, error) {
	rest := *r
	rest.Operations = nil
	envelope, err := json.Marshal(&rest)
	if err != nil {
		return nil, err
	}
	const usualBytes = 16 // of an operation with its ID
	body := make([]byte, 0, usualBytes*(len(r.Standing)+1)+len(envelope))
	body = binary.AppendUvarint(append(body, standingFormat), uint64(len(r.Standing)))
	var previous int64
	for _, o := range r.Standing {
		body = binary.AppendVarint(body, o.start-previous)
		body = binary.AppendVarint(body, o.end-o.start)
		previous = o.start
		if o.wasSent && !withTexts {
			body = append(append(body, 0), o.id[:]...)
		} else {
			body = append(binary.AppendUvarint(body, uint64(len(o.text))), o.text...)
		}
	}
	return append(body, envelope...), nil
}

var errStanding = errors.New("malformed standing operations")

// ParseRequest is like the function [ParseRequest], but also accepts standing operations. It keeps their texts, and may return
// [ErrUnknownID].
func (s *Store) ParseRequest(body []byte) (*Request, error) {
	if len(body) == 0 || body[0] != standingFormat {
		return ParseRequest(body)
	}
	d := decoder{b: body[1:]}
	count := d.number(MaxOperations)
	p := newOperationParser()
	var operations []Operation
	var standing []*Standing
	size := 0
	var start int64
	for range count {
		start += d.signed()
		end := start + d.signed()
		one, err := s.readStanding(&d)
		if err != nil {
			return nil, err
		}
		size += len(one.text)
		if size > MaxBody {
			return nil, fmt.Errorf("the operations take more than %d bytes", MaxBody)
		}
		o, err := p.parse(one.text)
		if err != nil {
			return nil, err
		}
		o.setTimes(start, end)
		operations = append(operations, o)
		standing = append(standing, one)
	}
	var decoded struct {
		Request
		Operations json.RawMessage `json:"operations"` // It is ignored, so that nothing is compiled unchecked.
	}
	if err := json.Unmarshal(d.b, &decoded); err != nil {
		return nil, err
	}
	r := &decoded.Request
	r.Operations = operations
	r.Standing = standing
	if err := r.Validate(); err != nil {
		return nil, err
	}
	for _, one := range standing {
		s.keep(one.id, one.text)
	}
	return r, nil
}

// readStanding reads the text or the ID of an operation, and returns both.
func (s *Store) readStanding(d *decoder) (*Standing, error) {
	text := d.bytes(d.number(MaxBody))
	if len(text) > 0 {
		return &Standing{id: idOf(text), text: text}, nil
	}
	var id operationID
	copy(id[:], d.bytes(len(id)))
	if d.failed {
		return nil, errStanding
	}
	text, ok := s.texts.Get(id)
	if !ok {
		return nil, ErrUnknownID
	}
	return &Standing{id: id, text: text}, nil
}

// signed reads a varint.
func (d *decoder) signed() int64 {
	v, n := binary.Varint(d.b)
	if !d.require(n > 0) {
		return 0
	}
	d.b = d.b[n:]
	return v
}
