// Package remotewritetest provides a store for tests of remote write.
package remotewritetest

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/exp/api/remote"
	writev2 "github.com/prometheus/client_golang/exp/api/remote/genproto/v2"
	"google.golang.org/protobuf/proto"
)

// Points are values by series and time.
type Points map[string]map[int64]float64

// Set sets the value of a series at a time, in Unix milliseconds.
func (p Points) Set(series string, at int64, x float64) {
	if p[series] == nil {
		p[series] = map[int64]float64{}
	}
	p[series][at] = x
}

// Count returns the number of samples.
func (p Points) Count() (n int) {
	for _, series := range p {
		n += len(series)
	}
	return n
}

// A Store accepts 2.0, by Prometheus' own library, and is as strict as
// Prometheus: with a sample that is older than the newest of its series, or another value
// for the same time, it refuses the whole request.
type Store struct {
	mu       sync.Mutex
	Got      Points
	newest   map[string]int64
	Requests []*http.Request
	Refused  int // requests
	// fault, if not nil, answers in place of the store.
	fault func(*http.Request) (*http.Response, error)
}

// NewStore returns an empty Store.
func NewStore() *Store { return &Store{Got: Points{}, newest: map[string]int64{}} }

// SetFault makes a function respond in place of the store. Nil ends the fault.
func (store *Store) SetFault(fault func(*http.Request) (*http.Response, error)) {
	store.mu.Lock()
	defer store.mu.Unlock()
	store.fault = fault
}

// RoundTrip implements [http.RoundTripper].
func (store *Store) RoundTrip(req *http.Request) (*http.Response, error) {
	store.mu.Lock()
	store.Requests = append(store.Requests, req)
	fault := store.fault
	store.mu.Unlock()
	if fault != nil {
		return fault(req)
	}
	return store.Take(req)
}

// Take handles a request regardless of the fault.
func (store *Store) Take(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	store.Handler().ServeHTTP(w, req)
	return w.Result(), nil
}

// Handler returns the store as the handler of a server. It ignores the fault.
func (store *Store) Handler() http.Handler {
	return remote.NewWriteHandler(handler{store}, remote.MessageTypes{remote.WriteV2MessageType})
}

// A handler is the store as the library calls it.
type handler struct{ store *Store }

func (h handler) Store(req *http.Request, _ remote.WriteMessageType) (*remote.WriteResponse, error) {
	store := h.store
	store.mu.Lock()
	defer store.mu.Unlock()
	response := remote.NewWriteResponse()
	refuse := func(err error) (*remote.WriteResponse, error) {
		store.Refused++
		response.SetStatusCode(http.StatusBadRequest)
		return response, err
	}
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return refuse(err)
	}
	var message writev2.Request
	if err := proto.Unmarshal(body, &message); err != nil {
		return refuse(err)
	}
	taken := Points{}
	for _, s := range message.Timeseries {
		var labels []string
		for i := 0; i < len(s.LabelsRefs); i += 2 {
			labels = append(labels, fmt.Sprintf("%s=%q", message.Symbols[s.LabelsRefs[i]], message.Symbols[s.LabelsRefs[i+1]]))
		}
		described := message.Symbols[s.Metadata.HelpRef] != "" && s.Metadata.Type != 0
		scraped := slices.Contains(labels, `job="web"`) // These have no metadata.
		if !slices.IsSorted(labels) || described == scraped {
			return refuse(fmt.Errorf("bad series %v with %v", labels, s.Metadata))
		}
		series := strings.Join(labels, ",")
		last := store.newest[series]
		for _, p := range s.Samples {
			if p.Timestamp < last || p.Timestamp == last && math.Float64bits(store.Got[series][last]) != math.Float64bits(p.Value) {
				return refuse(fmt.Errorf("out of order sample of %s", series))
			}
			last = p.Timestamp
			taken.Set(series, p.Timestamp, p.Value)
			response.Samples++
		}
	}
	for series, values := range taken {
		for at, x := range values {
			store.Got.Set(series, at, x)
			store.newest[series] = max(store.newest[series], at)
		}
	}
	return response, nil
}

// Check compares what the store has with what it should have.
func (store *Store) Check(t *testing.T, want Points) {
	t.Helper()
	store.mu.Lock()
	defer store.mu.Unlock()
	if store.Refused > 0 {
		t.Errorf("%d requests were refused", store.Refused)
	}
	for _, series := range slices.Sorted(maps.Keys(want)) {
		if !maps.EqualFunc(store.Got[series], want[series], func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }) {
			t.Errorf("%s has %d samples, want %d", series, len(store.Got[series]), len(want[series]))
		}
	}
	t.Logf("%d series, %d samples, %d requests", len(want), want.Count(), len(store.Requests))
	if got, want := len(store.Got), len(want); got != want || want == 0 {
		t.Errorf("%d series, want %d", got, want)
	}
}

// Response returns a response without the headers of the protocol.
func Response(status int, text string) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{"Location": {"https://new/"}}, Body: io.NopCloser(strings.NewReader(text))}
}

// ErrDown is the error of a store that is down.
var ErrDown = errors.New("connection refused")
