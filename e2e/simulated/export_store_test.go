package simulated

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/klauspost/compress/snappy"
	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	promvalue "github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
)

// A remoteStore is the network path to a store of remote write. Unless it leads to a real one, it keeps the samples.
type remoteStore struct {
	t       *testing.T
	url     string
	cluster string
	isReal  bool
	// fromAgents gives remote write to the agents that start from now on. dirs has the directory of their marks, by their disk.
	fromAgents bool
	dirs       map[vfs.FS]string

	down atomic.Bool
	// lockedOut, if not nil, has the nodes whose agents get the status 403.
	lockedOut atomic.Pointer[[]string]
	// rejects makes it respond as a store does to a sample that is too old or repeated, after it has kept the samples.
	rejects atomic.Bool

	mu sync.Mutex
	// samples has the values of each series, without the label cluster, by their time in Unix milliseconds.
	samples map[labels.Labels]map[int64]float64
	// changed lists the series of which a sample was repeated with another value.
	changed []labels.Labels
	// central has the times of the samples that an aggregator has sent, by series.
	central map[labels.Labels][]int64
	// latest has the longest time that a sample has taken to arrive, by metric.
	latest map[string]time.Duration
}

// An agentPath is the path from a node's agent to a store.
type agentPath struct {
	store *remoteStore
	node  string
}

// RoundTrip implements [http.RoundTripper].
func (p agentPath) RoundTrip(r *http.Request) (*http.Response, error) {
	if nodes := p.store.lockedOut.Load(); nodes != nil && slices.Contains(*nodes, p.node) {
		w := httptest.NewRecorder()
		http.Error(w, "this role may not write", http.StatusForbidden)
		return w.Result(), nil
	}
	return p.store.RoundTrip(r)
}

// exportTo makes the agents and aggregators that start from now on send to a store. url is empty for one in memory,
// to which only aggregators send by default.
func (f *fleet) exportTo(url, cluster string) {
	f.store = &remoteStore{
		t: f.t, url: url, cluster: cluster, isReal: url != "", fromAgents: url != "", dirs: map[vfs.FS]string{},
		samples: map[labels.Labels]map[int64]float64{}, central: map[labels.Labels][]int64{}, latest: map[string]time.Duration{},
	}
	if url == "" {
		f.store.url = "http://store/api/v1/write"
	}
	f.flags = append(f.flags, "--export", "--remote-write-url="+f.store.url, "--remote-write-labels=cluster="+cluster)
}

// RoundTrip implements [http.RoundTripper]. The simulated clock stands still while a real store responds, as long as no
// idle connection remains.
func (s *remoteStore) RoundTrip(r *http.Request) (*http.Response, error) {
	if s.down.Load() {
		return nil, errors.New("connection refused")
	}
	if !s.isReal {
		w := httptest.NewRecorder()
		s.receive(w, r)
		return w.Result(), nil
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	copied := *response
	copied.Body = io.NopCloser(bytes.NewReader(body))
	return &copied, err
}

func (s *remoteStore) receive(w http.ResponseWriter, r *http.Request) {
	if strings.Contains(r.Header.Get("Content-Type"), "v2") {
		w.WriteHeader(http.StatusUnsupportedMediaType)
		return
	}
	compressed, readErr := io.ReadAll(r.Body)
	body, snappyErr := snappy.Decode(nil, compressed)
	var request prompb.WriteRequest
	if err := errors.Join(readErr, snappyErr, request.Unmarshal(body)); err != nil {
		s.t.Error(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var b labels.ScratchBuilder
	for _, series := range request.Timeseries {
		l := series.ToLabels(&b, nil)
		if l.Get("cluster") != s.cluster {
			s.t.Errorf("%v lacks the cluster's label", l)
		}
		s.keep(labels.NewBuilder(l).Del("cluster").Labels(), series.Samples, strings.Contains(r.UserAgent(), "aggregator"))
	}
	if s.rejects.Load() {
		http.Error(w, "duplicate sample for timestamp", http.StatusBadRequest)
	}
}

func (s *remoteStore) keep(l labels.Labels, samples []prompb.Sample, isCentral bool) {
	if s.samples[l] == nil {
		s.samples[l] = map[int64]float64{}
	}
	for _, sample := range samples {
		before, isRepeat := s.samples[l][sample.Timestamp]
		if isRepeat && math.Float64bits(before) != math.Float64bits(sample.Value) && !isClose(before, sample.Value, 1e-9) {
			s.changed = append(s.changed, l)
		}
		s.samples[l][sample.Timestamp] = sample.Value
		if isCentral {
			s.central[l] = append(s.central[l], sample.Timestamp)
		}
		if name := l.Get(prommodel.MetricNameLabel); !isRepeat {
			s.latest[name] = max(s.latest[name], time.Since(time.UnixMilli(sample.Timestamp)))
		}
	}
}

// at returns the values that have exactly one timestamp, and the series with a stale marker there, of the series whose
// labels contain a text.
func (s *remoteStore) at(unix int64, text string) (values map[string]float64, ended []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	values = map[string]float64{}
	for l, samples := range s.samples {
		v, ok := samples[unix*1000]
		name := metricOf(l).String()
		switch {
		case !ok || !strings.Contains(name, text):
		case promvalue.IsStaleNaN(v):
			ended = append(ended, name)
		default:
			values[name] = v
		}
	}
	return values, ended
}

func metricOf(l labels.Labels) prommodel.Metric {
	m := prommodel.Metric{}
	l.Range(func(l labels.Label) { m[prommodel.LabelName(l.Name)] = prommodel.LabelValue(l.Value) })
	return m
}

func valuesByMetric(vector prommodel.Vector) map[string]float64 {
	values := map[string]float64{}
	for _, s := range vector {
		values[s.Metric.String()] = float64(s.Value)
	}
	return values
}

// isClose reports whether two values differ by at most a share of the larger one.
func isClose(a, b, share float64) bool { return math.Abs(a-b) <= share*max(math.Abs(a), math.Abs(b)) }

func areClose(a, b map[string]float64, share float64) bool {
	return maps.EqualFunc(a, b, func(a, b float64) bool { return isClose(a, b, share) })
}
