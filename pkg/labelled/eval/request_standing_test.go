package eval

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func selectionIn(namespace string, end int64) Operation {
	return Operation{Kind: Select, Matchers: matching("load"), Start: end - 60_000, End: end, Scope: Scope{Namespaces: []string{namespace}}}
}

// sendStanding returns the body for an operation, and marks it as sent.
func sendStanding(t testing.TB, sent *Store, o Operation, withTexts bool) []byte {
	t.Helper()
	standing, err := sent.Encode(o)
	if err != nil {
		t.Fatal(err)
	}
	sent.MarkSent(standing)
	body, err := (&Request{Operations: []Operation{o}, Standing: []*Standing{standing}, Shared: true, Ended: 7}).EncodeStanding(withTexts)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func wantSameJSON[T any](t *testing.T, got, want T) {
	t.Helper()
	gotText, _ := json.Marshal(got)
	wantText, _ := json.Marshal(want)
	if !bytes.Equal(gotText, wantText) {
		t.Errorf("got %s, want %s", gotText, wantText)
	}
}

func TestStandingOperations(t *testing.T) {
	sent, agent := NewStore(AggregatorsKeep), NewStore(AgentsKeep)
	for _, step := range []struct {
		name                           string
		operation                      Operation
		restart, withTexts, isAbridged bool
		err                            error
	}{
		{name: "the first run", operation: selectionIn("shop", 100_000)},
		{name: "another time", operation: selectionIn("shop", 160_000), isAbridged: true},
		{name: "another scope", operation: selectionIn("vault", 160_000)},
		{name: "a new agent", operation: selectionIn("shop", 220_000), restart: true, isAbridged: true, err: ErrUnknownID},
		{name: "its text", operation: selectionIn("shop", 220_000), withTexts: true},
		{name: "its next run", operation: selectionIn("shop", 280_000), isAbridged: true},
		{name: "a long text", operation: selectionIn(strings.Repeat("x", maxStoredText), 0)},
		{name: "a long text again", operation: selectionIn(strings.Repeat("x", maxStoredText), 0)},
	} {
		if step.restart {
			agent = NewStore(AgentsKeep)
		}
		body := sendStanding(t, sent, step.operation, step.withTexts)
		got, err := agent.ParseRequest(body)
		if !errors.Is(err, step.err) || bytes.Contains(body, []byte("load")) == step.isAbridged {
			t.Fatalf("%s: %v for %q", step.name, err, body)
		}
		if err == nil {
			wantSameJSON(t, got, &Request{Operations: []Operation{step.operation}, Shared: true, Ended: 7})
		}
	}
}

func TestFullStoreKeepsItsOperations(t *testing.T) {
	sent, agent := NewStore(AggregatorsKeep), NewStore(AgentsKeep)
	for i := range 2 * maxStoreBytes / 1000 {
		if _, err := agent.ParseRequest(sendStanding(t, sent, selectionIn(fmt.Sprintf("%01000d", i), 0), false)); err != nil {
			t.Fatal(err)
		}
	}
	if size := agent.texts.Size(); size > maxStoreBytes {
		t.Errorf("the store has %d bytes", size)
	}
	if _, err := agent.ParseRequest(sendStanding(t, sent, selectionIn(fmt.Sprintf("%01000d", 0), 0), false)); err != nil {
		t.Errorf("the first operation: %v", err)
	}
}

func FuzzParseStanding(f *testing.F) {
	body := sendStanding(f, NewStore(AggregatorsKeep), selectionIn("shop", 0), false)
	for i := range len(body) + 1 {
		f.Add(body[:i])
	}
	f.Add([]byte("\x01\x00{}"))
	f.Fuzz(func(t *testing.T, body []byte) {
		if r, err := NewStore(AgentsKeep).ParseRequest(body); err == nil && r.Validate() != nil {
			t.Errorf("an invalid request is accepted: %q", body)
		}
	})
}

func TestCompactReport(t *testing.T) {
	const start = 1_800_000_000
	all := period.Set{{From: start, To: start + 300}, {From: start + 400, To: start + 600}}
	healthy := Report{
		Period: period.Period{From: start, To: start + 600}, Sampled: all, Resolution: 15 * time.Second,
		Collections: []labelled.Collection{{Source: labelled.Proc, Interval: time.Minute, Enabled: all, Stored: all[:1]}},
		Skipped:     []int{0, 255}, Origins: map[int][]uint64{3: {1, 1 << 63}},
		Scrapes: &Scrapes{Gaps: period.Set{{From: start + 600, To: Forever}}, Unmatched: []int{4}},
	}
	troubled := healthy
	troubled.Copy = true
	troubled.Deferred = []int{1, 2}
	troubled.Slow = []int{2}
	troubled.Collections = []labelled.Collection{healthy.Collections[0], {Source: labelled.Host, Enabled: all, Why: "no access"}}
	troubled.Scrapes = &Scrapes{Gaps: all, Down: all[:1]}
	for name, report := range map[string]Report{"empty": {}, "healthy": healthy, "troubled": troubled} {
		encoded := report.AppendCompact(nil)
		got, err := ParseReport(encoded)
		if err != nil || bytes.HasSuffix(encoded, []byte("}")) != (name == "troubled") {
			t.Errorf("%s: %v for %q", name, err, encoded)
		}
		wantSameJSON(t, got, report)
	}
	encoded := healthy.AppendCompact(nil)
	for i := range encoded {
		if _, err := ParseReport(encoded[:i]); err == nil {
			t.Errorf("the first %d bytes are accepted", i)
		}
	}
}
