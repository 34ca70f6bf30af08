package released

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Node is the node in the recorded exchanges. Its agent holds [History].
const Node = "node-1"

// An Exchange is a recorded request from an aggregator to an agent, with the
// response. Both ran the released version.
type Exchange struct {
	// URL is the client's request to the aggregator, and ClientResponse is its response.
	// Both are empty if Latest is set, because the aggregator sends that
	// request independently of clients.
	URL            string          `json:"url,omitempty"`
	ClientResponse json.RawMessage `json:"shown,omitempty"`
	Latest         *wire.Latest    `json:"latest,omitempty"`
	// Request and Answer are the HTTP/1.1 messages between aggregator and
	// agent.
	Request []byte `json:"request"`
	Answer  []byte `json:"answer"`
}

// Exchanges returns all recorded exchanges.
func (v Version) Exchanges(t testing.TB) []Exchange {
	t.Helper()
	b, err := v.read("peer.json")
	if Recording() && errors.Is(err, fs.ErrNotExist) {
		return unrecorded()
	}
	var all []Exchange
	if err = errors.Join(err, json.Unmarshal(b, &all)); err != nil {
		t.Fatal(err)
	}
	if len(all) == 0 {
		t.Fatal("nothing is recorded")
	}
	return all
}

// unrecorded returns the exchanges to record, without their messages.
func unrecorded() []Exchange {
	at := func(slot int64) int64 { return Begin + slot*Resolution }
	all := []Exchange{
		{Latest: &wire.Latest{To: at(63)}},
		{Latest: &wire.Latest{To: at(62), Since: at(10)}},
		{Latest: &wire.Latest{To: at(63), Since: at(40), Late: true}},
		{Latest: &wire.Latest{To: at(40)}}, // from the chunks
	}
	window := fmt.Sprintf("?start=%d&end=%d", at(0), at(63))
	for _, url := range []string{
		"node" + window,
		"node/" + Node + window + "&metrics=cpu,cpuTotal,networkRx,rootfs,measured",
		"node" + window + "&step=1m",
		"pod" + window,
		"pod/shop" + window + "&step=5m&agg=max&metrics=cpu,memory,ephemeral",
		"pod/shop/cart-0" + window + "&step=5m&agg=min",
		"pod/shop/cart-0/app" + window + "&step=5m&agg=last&metrics=cpu,cpuTotal",
		"pod/batch/job-1" + fmt.Sprintf("?start=%d&end=%d", at(40), at(50)), // exists, but not in this range
		"pod/shop/cart-9" + window,                                          // unknown
	} {
		all = append(all, Exchange{URL: "/api/v1/" + url})
	}
	return all
}

// An Aggregator adapts a function that queries one agent to a [query.Source].
type Aggregator func(ctx context.Context, node string, q model.Query, reserve func(bytes int) bool) (query.Reply, error)

// Select implements [query.Source].
func (fetch Aggregator) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	a, err := fetch(ctx, Node, q.Query, nil)
	return query.Collect(&q, []query.Reply{a}, coverage.Coverage{Expected: 1, Asked: 1, Answered: 1}), err
}

// Answered returns the status and content type of the agent's response, as in
// "200 text/plain", and its body.
func (e *Exchange) Answered(t testing.TB) (head string, body []byte) {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(e.Answer)), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(resp.StatusCode, " ", resp.Header.Get("Content-Type")), body
}
