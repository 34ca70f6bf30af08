package join_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// A recordedNode is the input of all recorded joins: twelve minutes in two blocks, with two namespaces
// and three workloads. One pod ends before it is deleted, one has samples after its deletion, one is
// replaced under the same name, and one is not in the log. Two containers restart.
type recordedNode struct {
	Name   string
	Log    state.Log
	Chunks [][]byte
}

// A recordedJoin holds the requests that 52dc209 planned for a query, and the records that it computed.
type recordedJoin struct {
	Name, PromQL string
	Calls        []struct {
		Request json.RawMessage
		Records [][]byte
	}
}

// The README of package released describes the recording.
func TestReleasedJoins(t *testing.T) {
	node := readRecording[recordedNode](t, "node.json")
	for _, tt := range readRecording[[]recordedJoin](t, "joins.json") {
		t.Run(tt.Name, func(t *testing.T) {
			for _, call := range tt.Calls {
				got := node.serve(t, call.Request)

				// Aggregators merge the groups in any order.
				slices.SortFunc(got, bytes.Compare)
				slices.SortFunc(call.Records, bytes.Compare)
				if !slices.EqualFunc(got, call.Records, bytes.Equal) {
					t.Errorf("%s\n got %x\nwant %x", tt.PromQL, got, call.Records)
				}
			}
		})
	}
}

func readRecording[T any](t *testing.T, name string) T {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", "52dc209", name))
	if err != nil {
		t.Fatal(err)
	}
	var recording T
	if err := json.Unmarshal(b, &recording); err != nil {
		t.Fatal(err)
	}
	return recording
}

// serve decodes and runs a request as the handler of [states.QueryPath] does, and returns the records.
func (n *recordedNode) serve(t *testing.T, body []byte) [][]byte {
	t.Helper()
	var request states.Request
	if err := json.Unmarshal(body, &request); err != nil {
		t.Fatal(err)
	}
	source := &state.Source{
		Node:       n.Name,
		Log:        n.Log.Select(&request.Query.Filter),
		Resolution: 15 * time.Second,
		Chunks:     labelledtest.Summary(n.Name, n.selectChunks).Chunks,
	}
	var records [][]byte
	err := request.Query.Run(source, func(record []byte) error {
		records = append(records, bytes.Clone(record))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// selectChunks returns the chunks of the node or of all pods, in the blocks of a query.
func (n *recordedNode) selectChunks(q model.Query) [][]byte {
	return slices.DeleteFunc(slices.Clone(n.Chunks), func(b []byte) bool {
		c, _ := chunk.Parse(b) // The join reports a malformed chunk.
		isPod := c.Pod != model.PodRef{}
		return isPod != q.Pods || c.Block < model.BlockOf(q.From) || c.Block > q.To
	})
}
