package prometheus

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A stay is the range of slots in which a node or a pod has samples, in seconds since the start
// of the current block. Both ends are included.
type stay struct {
	pod         string // "" for the node
	first, last int64
}

// measuredAfter is the time of each measurement in its slot, in seconds.
const measuredAfter = 7

// nodeWith returns a node whose entities each use one core and 1000 bytes of memory. They receive
// 600 bytes a minute, except in odd minutes.
func nodeWith(t *testing.T, name string, stays ...stay) query.Reply {
	t.Helper()
	reply, block := query.Reply{Node: name}, model.BlockOf(time.Now().Unix())
	for _, s := range stays {
		h, names := chunk.Header{Block: block, Resolution: resolution}, []string{""}
		if s.pod != "" {
			h.Pod, names = model.PodRef{Namespace: "shop", Name: s.pod, UID: name}, []string{"", "app"}
		}
		b := chunk.NewBuilder(h)
		for at := s.first; at <= s.last; at += 15 {
			samples := make([]model.Sample, len(names))
			for i := range samples {
				samples[i].Name, samples[i].Start = names[i], block
				samples[i].Set(model.Measured, uint64(block+at+measuredAfter))
				samples[i].Set(model.CPUTotal, uint64(at+1000)*1e9)
				samples[i].Set(model.WorkingSet, 1000)
			}
			if at%60 == 0 {
				samples[0].Set(model.NetworkRx, uint64(1e6+at/120*600))
			}
			if err := b.Append(block+at, samples); err != nil {
				t.Fatal(err)
			}
		}
		reply.Chunks = append(reply.Chunks, b.AppendChunk(nil))
	}
	return reply
}

// valueAt returns the sum of an instant query's result at a second of the current block.
func valueAt(t *testing.T, h http.Handler, text string, second int64) (sum float64) {
	t.Helper()
	w := get(h, "/api/v1/query", "query", text, "time", fmt.Sprint(model.BlockOf(time.Now().Unix())+second))
	var response struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%s: %d %s: %v", text, w.Code, w.Body, err)
	}
	for _, s := range response.Data.Result {
		v, err := strconv.ParseFloat(fmt.Sprint(s.Value[1]), 64)
		if err != nil {
			t.Fatal(err)
		}
		sum += v
	}
	return sum
}

func TestSeriesEnd(t *testing.T) {
	const (
		memory   = `container_memory_working_set_bytes{container!="", pod="%s"}`
		network  = `sgn(container_network_receive_bytes_total{pod="%s"})`
		rate     = `irate(container_cpu_usage_seconds_total{container!="", pod="%s"}[5m])`
		recorded = `node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate{pod="%s"}`
	)
	still(t, func(t *testing.T) {
		f := &fakeFleet{replies: []query.Reply{
			nodeWith(t, "a", stay{"", 0, 420}, stay{"moved", 0, 120}, stay{"ended", 0, 120}, stay{"back", 0, 120}, stay{"back", 150, 420}),
			nodeWith(t, "b", stay{"", 0, 420}, stay{"moved", 135, 420}),
			nodeWith(t, "silent", stay{"", 0, 120}, stay{"", 165, 420}, stay{"kept", 0, 120}, stay{"kept", 165, 420}, stay{"lost", 0, 120}),
		}}
		h := handlerOf(f)
		for _, tt := range []struct {
			format, pod string
			second      int64
			want        float64
		}{
			{memory, "ended", 134, 1000},
			{memory, "ended", 135, 0},
			{memory, "moved", 143, 1000},
			{memory, "back", 150, 0},
			{memory, "back", 157, 1000},
			{memory, "kept", 170, 1000},
			{memory, "lost", 164, 1000},
			{memory, "lost", 165, 0},
			{network, "ended", 134, 1},
			{network, "ended", 135, 0},
			{rate, "ended", 300, 1},
			{recorded, "ended", 134, 1},
			{recorded, "ended", 135, 0},
			{recorded, "moved", 160, 1},
			{recorded, "kept", 170, 1},
		} {
			text := fmt.Sprintf(tt.format, tt.pod)
			f.pulled.Store(0)
			if got := valueAt(t, h, "sum("+text+")", tt.second); math.Abs(got-tt.want) > 1e-9 || tt.format != network && f.pulled.Load() > 0 {
				t.Errorf("sum(%s) at %d s: %v with %d pulls, want %v from the nodes", text, tt.second, got, f.pulled.Load(), tt.want)
			}
			if tt.format == recorded { // "+ 0" prevents the pushdown.
				x := fmt.Sprintf(`container_cpu_usage_seconds_total{container!="", pod="%s"}`, tt.pod)
				text = "irate(" + x + "[5m]) and (" + x + " + 0)"
			}
			if got := valueAt(t, h, text, tt.second); math.Abs(got-tt.want) > 1e-9 {
				t.Errorf("%s at %d s: %v, want %v", text, tt.second, got, tt.want)
			}
		}
	})
}

// The newest values were measured at second 427, so they cannot serve an earlier time.
func TestInstantQuerySecondsAgo(t *testing.T) {
	still(t, func(t *testing.T) {
		h := handlerOf(&fakeFleet{replies: []query.Reply{nodeWith(t, "a", stay{"", 0, 420}, stay{"cart", 0, 420})}})
		for second := int64(415); second <= 437; second++ {
			want := float64(1000 + (second-measuredAfter)/15*15)
			if got := valueAt(t, h, `container_cpu_usage_seconds_total{container="app"}`, second); got != want {
				t.Errorf("at %d s: %v, want %v", second, got, want)
			}
		}
	})
}

func TestOtherSystemsGetMeasurements(t *testing.T) {
	const name = "container_network_receive_bytes_total"
	still(t, func(t *testing.T) {
		block := model.BlockOf(time.Now().Unix())
		h := handlerOf(&fakeFleet{replies: []query.Reply{nodeWith(t, "a", stay{"", 0, 420}, stay{"cart", 0, 405}, stay{"web", 0, 420})}})
		time.Sleep(time.Minute) // PromQL now extrapolates.

		samples := slices.DeleteFunc(strings.Split(get(h, "/federate", "match[]", name+`{pod!=""}`).Body.String(), "\n"),
			func(line string) bool { return !strings.HasPrefix(line, name) })
		want := fmt.Sprintf(`pod="web"} 1.0018e+06 %d000`, block+420+measuredAfter)
		if len(samples) != 1 || !strings.HasSuffix(samples[0], want) {
			t.Errorf("federation returns %q, want only …%s", samples, want)
		}

		w := remoteRead(t, h, "/api/v1/read", &prompb.ReadRequest{Queries: []*prompb.Query{{
			StartTimestampMs: (block + 250) * 1000, EndTimestampMs: time.Now().UnixMilli(),
			Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: name}, {Name: "pod", Value: "cart"}},
		}}})
		var response prompb.ReadResponse
		plain, err := s2.Decode(nil, w.Body.Bytes())
		if err != nil || response.Unmarshal(plain) != nil || len(response.Results[0].Timeseries) != 1 {
			t.Fatalf("remote read returns %v: %v", response, err)
		}
		var got []string
		for _, s := range response.Results[0].Timeseries[0].Samples {
			got = append(got, fmt.Sprintf("%d %.0f %v", s.Timestamp/1000-block, s.Value, value.IsStaleNaN(s.Value)))
		}
		if want := []string{"307 1001200 false", "367 1001800 false", "420 NaN true"}; !slices.Equal(got, want) {
			t.Errorf("remote read returns %q, want %q", got, want)
		}
	})
}
