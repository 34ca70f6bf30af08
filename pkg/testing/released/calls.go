package released

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// Traffic is what the agents of [Version.Unpack] received and sent before they were killed.
type Traffic struct {
	// Time is when the agents were killed, in Unix seconds.
	Time int64 `json:"time"`
	// Queries are the aggregator's queries of the history. Some read the copies of [Departed].
	Queries []Call `json:"queries"`
	// Updates are its updates of the change log of the first of [Histories], oldest first.
	Updates []Call `json:"updates"`
	// Transfers are the requests of the first of [Histories] for the blocks of [Departed], oldest first.
	Transfers []Call `json:"transfers"`

	// TargetUpdates are the aggregator's updates of the targets of the first of [Histories], oldest first.
	// Targets is the status of these targets as JSON. Releases before [FirstWithScraping] have neither.
	TargetUpdates []Call          `json:"targetUpdates"`
	Targets       json.RawMessage `json:"targets"`
}

// Departed is a node that was deleted with its disk. Only copies have its history.
const Departed = "node-3"

// Rebooted is the one of [Histories] that has lost power, since [FirstWithPacks].
const Rebooted = "node-2"

// A Call is a request to the peer API, and its response.
type Call struct {
	// Agent is the node whose agent responded.
	Agent string `json:"agent"`
	// Cause is the client's request that led to the call. It is empty if there was none.
	Cause    string `json:"cause,omitempty"`
	Method   string `json:"method"`
	URL      string `json:"url"`
	Body     []byte `json:"body,omitempty"`
	Status   int    `json:"status"`
	Response []byte `json:"response,omitempty"`
}

// Traffic returns the recorded traffic. Releases before [FirstWithCopies] have none.
func (v Version) Traffic(t testing.TB) (traffic Traffic) {
	t.Helper()
	v.Decode(t, "traffic.json", &traffic)
	return traffic
}

// Decode decodes a JSON file of the release into value.
func (v Version) Decode(t testing.TB, name string, value any) {
	t.Helper()
	if err := json.Unmarshal(v.File(t, name), value); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
}

// SleepUntil advances the clock of a synctest bubble to the time of a recording, in Unix seconds.
// At a later time, the recorded data would have expired.
func SleepUntil(unix int64) { time.Sleep(time.Until(time.Unix(unix, 0))) }

// Differs compares a stream of frames with the recorded response. It describes the first difference
// that would matter to the release, or returns "". Records in JSON may have new fields.
func (c *Call) Differs(t testing.TB, response []byte) string {
	t.Helper()
	want, err := splitFrames(c.Response)
	if err != nil {
		t.Fatal(err)
	}
	got, err := splitFrames(response)
	if err != nil {
		return err.Error()
	}
	c.normalize(got)
	c.normalize(want)
	for i := range min(len(got), len(want)) {
		g, w := got[i], want[i]
		switch {
		case g.kind == w.kind && bytes.Equal(g.content, w.content):
		case g.kind == w.kind && json.Valid(w.content):
			if m := Missing(t, w.content, g.content); m != "" {
				return fmt.Sprintf("frame %d: %s", i, m)
			}
		default:
			return fmt.Sprintf("frame %d is %d:%.300q, want %d:%.300q", i, g.kind, g.content, w.kind, w.content)
		}
	}
	if len(got) != len(want) {
		return fmt.Sprintf("got %d frames, want %d", len(got), len(want))
	}
	return ""
}

// normalize sorts what an agent may send in any order: the records of states and of sums, and the
// pods within a sum.
func (c *Call) normalize(frames []frame) {
	path, _, _ := strings.Cut(c.URL, "?")
	switch path {
	case "/peer/v1/states":
		slices.SortFunc(frames, frame.compare)
	case "/peer/v1/sums":
		for i, f := range frames {
			if f.kind == groupFrame {
				frames[i].content = sortPods(f.content)
			}
		}
		slices.SortFunc(frames, frame.compare)
	}
}

// sortPods sorts the names in a record of package sum, which begins with a namespace, the number of
// its pods, and their names. It returns an invalid record unchanged.
func sortPods(record []byte) []byte {
	_, namespaceSize := protowire.ConsumeBytes(record)
	if namespaceSize < 0 {
		return record
	}
	count, countSize := protowire.ConsumeVarint(record[namespaceSize:])
	if countSize < 0 {
		return record
	}
	head, rest := record[:namespaceSize+countSize], record[namespaceSize+countSize:]
	var pods [][]byte
	for range count {
		_, size := protowire.ConsumeBytes(rest)
		if size < 0 {
			return record
		}
		pods = append(pods, rest[:size])
		rest = rest[size:]
	}
	slices.SortFunc(pods, bytes.Compare)
	return slices.Concat(head, slices.Concat(pods...), rest)
}

// The numbers of fields in wire.proto.
const (
	headerFrame, groupFrame, progressFrame protowire.Number = 1, 6, 7
	// retentionField is the last field of a header that does not change with time.
	retentionField protowire.Number = 3
)

type frame struct {
	kind    protowire.Number
	content []byte
}

func (f frame) compare(other frame) int {
	return cmp.Or(cmp.Compare(f.kind, other.kind), bytes.Compare(f.content, other.content))
}

// splitFrames returns the frames of a response, without the parts that depend on when it was sent.
func splitFrames(body []byte) (all []frame, _ error) {
	for len(body) > 0 {
		message, n := protowire.ConsumeBytes(body)
		if n < 0 {
			return nil, errors.New("the response is truncated")
		}
		body = body[n:]
		var f frame
		fields(message, func(field protowire.Number, value []byte, _ uint64) { f = frame{field, value} })
		switch f.kind {
		case progressFrame:
		case headerFrame:
			all = append(all, frame{headerFrame, describeHeader(f.content)})
		default:
			all = append(all, f)
		}
	}
	return all, nil
}

func describeHeader(header []byte) (text []byte) {
	fields(header, func(field protowire.Number, value []byte, number uint64) {
		if field <= retentionField {
			text = fmt.Appendf(text, "field %d: %q %d; ", field, value, number)
		}
	})
	return text
}
