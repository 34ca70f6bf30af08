package remotewrite

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/exp/api/remote"
	writev2 "github.com/prometheus/client_golang/exp/api/remote/genproto/v2"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestMain(m *testing.M) {
	// No test may use the machine's AWS credentials or reach a metadata service.
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			_ = os.Unsetenv(name)
		}
	}
	for name, value := range map[string]string{"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
	goleak.VerifyTestMain(m)
}

// points are values by series and time.
type points map[string]map[int64]float64

func (p points) set(series string, at int64, x float64) {
	if p[series] == nil {
		p[series] = map[int64]float64{}
	}
	p[series][at] = x
}

func (p points) count() (n int) {
	for _, series := range p {
		n += len(series)
	}
	return n
}

// A receiver is a store that takes 2.0, by Prometheus' own library, and is as strict as
// Prometheus: with a sample that is older than the newest of its series, or another value
// for the same time, it refuses the whole request.
type receiver struct {
	mu       sync.Mutex
	got      points
	newest   map[string]int64
	requests []*http.Request
	refused  int
	// fault, if not nil, answers in place of the store.
	fault func(*http.Request) (*http.Response, error)
}

func newReceiver() *receiver { return &receiver{got: points{}, newest: map[string]int64{}} }

func (r *receiver) setFault(fault func(*http.Request) (*http.Response, error)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fault = fault
}

// RoundTrip implements [http.RoundTripper].
func (r *receiver) RoundTrip(req *http.Request) (*http.Response, error) {
	r.mu.Lock()
	r.requests = append(r.requests, req)
	fault := r.fault
	r.mu.Unlock()
	if fault != nil {
		return fault(req)
	}
	return r.take(req)
}

func (r *receiver) take(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	remote.NewWriteHandler(r, remote.MessageTypes{remote.WriteV2MessageType}).ServeHTTP(w, req)
	return w.Result(), nil
}

// Store takes a request, for the library.
func (r *receiver) Store(req *http.Request, _ remote.WriteMessageType) (*remote.WriteResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	response := remote.NewWriteResponse()
	refuse := func(err error) (*remote.WriteResponse, error) {
		r.refused++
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
	taken := points{}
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
		last := r.newest[series]
		for _, p := range s.Samples {
			if p.Timestamp < last || p.Timestamp == last && math.Float64bits(r.got[series][last]) != math.Float64bits(p.Value) {
				return refuse(fmt.Errorf("out of order sample of %s", series))
			}
			last = p.Timestamp
			taken.set(series, p.Timestamp, p.Value)
			response.Samples++
		}
	}
	for series, values := range taken {
		for at, x := range values {
			r.got.set(series, at, x)
			r.newest[series] = max(r.newest[series], at)
		}
	}
	return response, nil
}

// check compares what the store has with what it should have.
func (r *receiver) check(t *testing.T, want points) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.refused > 0 {
		t.Errorf("%d requests were refused", r.refused)
	}
	for _, series := range slices.Sorted(maps.Keys(want)) {
		if !maps.EqualFunc(r.got[series], want[series], func(a, b float64) bool { return math.Float64bits(a) == math.Float64bits(b) }) {
			t.Errorf("%s has %d samples, want %d", series, len(r.got[series]), len(want[series]))
		}
	}
	t.Logf("%d series, %d samples, %d requests", len(want), want.count(), len(r.requests))
	if got, want := len(r.got), len(want); got != want || want == 0 {
		t.Errorf("%d series, want %d", got, want)
	}
}

// A node is sampled, and says what a Prometheus that misses nothing would have of it.
type node struct {
	t      *testing.T
	ring   *ring.Ring
	newest *exposition.Newest
	want   points
	slot   int64 // the next
	// scrape returns the samples of a slot. Without any, the slot is missed.
	scrape func(slot int64) *model.Scrape
}

const slotSeconds = 15

// newNode is of a node whose samples begin some time ago.
func newNode(t *testing.T, ago time.Duration) *node {
	t.Helper()
	r := ring.Open(ring.Config{Dir: "ring", FS: vfs.NewMem(), Resolution: slotSeconds * time.Second, Retention: 24 * time.Hour, DiskTimeout: time.Minute},
		slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	n := &node{t: t, ring: r, newest: exposition.NewNewest(exposition.Target{Node: "node-1"}), want: points{}, scrape: scrapeOf, slot: model.SlotOf(time.Now().Add(-ago), slotSeconds*time.Second)}
	t.Cleanup(func() { _ = r.Close() })
	return n
}

// sample samples all slots up to now.
func (n *node) sample() { n.sampleUntil(time.Now()) }

func (n *node) sampleUntil(end time.Time) {
	n.t.Helper()
	for ; n.slot <= end.Unix(); n.slot += slotSeconds {
		s := n.scrape(n.slot)
		if len(s.Groups) == 0 {
			continue
		}
		if err := n.ring.Append(n.slot, s); err != nil {
			n.t.Fatal(err)
		}
		for i := range s.Groups {
			for j := range s.Groups[i].Samples {
				n.newest.Add(s.Groups[i].Pod, n.slot, &s.Groups[i].Samples[j])
			}
		}
		for i := range s.Volumes {
			n.newest.AddVolume(s.Volumes[i].Pod, n.slot, &s.Volumes[i].Samples[0])
		}
		n.note()
	}
}

// note notes what the exposition has now.
func (n *node) note() {
	families, _ := n.newest.Gather()
	for _, f := range families {
		for _, m := range f.Metric {
			at, value := m.GetTimestampMs(), m.Gauge.GetValue()+m.Counter.GetValue()
			switch f.GetName() {
			case "resource_scrape_error":
				continue
			case exposition.StartTime:
				at = measured(n.slot) * 1000
			}
			series := seriesOf(f, m)
			if _, ok := n.want[series][at]; !ok {
				n.want.set(series, at, value)
			}
		}
	}
}

func seriesOf(f *dto.MetricFamily, m *dto.Metric) string {
	labels := []string{fmt.Sprintf("__name__=%q", f.GetName()), `cluster="test"`}
	for _, l := range m.Label {
		labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
	}
	slices.Sort(labels)
	return strings.Join(labels, ",")
}

// measured is when the kubelet measured what a slot has: every second slot repeats the
// measurement before.
func measured(slot int64) int64 { return slot - slot%(2*slotSeconds) - 3 }

// scrapeOf is of the node, a pod that is replaced by another of its name every half hour,
// and one that has two containers.
func scrapeOf(slot int64) *model.Scrape {
	at := measured(slot)
	entity := func(name string, start int64) model.Sample {
		s := model.Sample{Name: name, Start: start}
		s.Set(model.Measured, uint64(at))
		s.Set(model.CPUTotal, uint64(at-start)*1e8)
		s.Set(model.WorkingSet, uint64(at%977)<<20)
		if slot%(4*slotSeconds) == 0 {
			s.Set(model.RootFS, uint64(at%991)<<20)
			if name == "" {
				s.Set(model.NetworkRxErrors, uint64(at-start))
			}
		}
		return s
	}
	born := slot - slot%1800 - 100
	uid := fmt.Sprint(born / 1800 % 2) // the younger is not always the last
	var volumes []model.PodSamples
	if slot%(4*slotSeconds) == 0 {
		v := model.Sample{}
		v.Set(model.FSUsed, uint64(slot%983))
		volumes = append(volumes, model.PodSamples{Pod: model.PodRef{Namespace: "shop", Name: "data"}, Samples: []model.Sample{v}})
	}
	return &model.Scrape{Volumes: volumes, Groups: []model.PodSamples{
		{Samples: []model.Sample{entity("", 1000)}},
		{Pod: model.PodRef{Namespace: "shop", Name: "cart", UID: uid}, Samples: []model.Sample{entity("", born), entity("app", born)}},
		{Pod: model.PodRef{Namespace: "shop", Name: "pay", UID: "x"}, Samples: []model.Sample{entity("", 2000), entity("app", 2001), entity("proxy", 2002)}},
	}}
}

// response is one that is not a store's.
func response(status int, text string) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{"Location": {"https://new/"}}, Body: io.NopCloser(strings.NewReader(text))}
}

var errAway = errors.New("connection refused")
