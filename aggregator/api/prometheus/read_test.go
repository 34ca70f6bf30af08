package prometheus

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func remoteRead(t *testing.T, h http.Handler, path string, asked *prompb.ReadRequest) *httptest.ResponseRecorder {
	t.Helper()
	plain, err := asked.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodPost, path, bytes.NewReader(s2.EncodeSnappy(nil, plain)))
	r.Header.Set("Content-Type", "application/x-protobuf")
	r.Header.Set("Accept-Encoding", "snappy")
	h.ServeHTTP(w, r)
	return w
}

// A Prometheus that reads remotely gets the samples that a query gets, in both forms.
func TestRead(t *testing.T) {
	h := handlerOf(newFleet(t, 2))
	end := time.Now().Unix()
	name := "container_cpu_usage_seconds_total"
	asked := &prompb.ReadRequest{Queries: []*prompb.Query{
		{StartTimestampMs: (end-3000)*1000 + 1, EndTimestampMs: end * 1000, Matchers: []*prompb.LabelMatcher{
			{Type: prompb.LabelMatcher_EQ, Name: "__name__", Value: name}, {Type: prompb.LabelMatcher_RE, Name: "namespace", Value: "sh.+"},
			{Type: prompb.LabelMatcher_NEQ, Name: "container", Value: "envoy"}, {Type: prompb.LabelMatcher_NRE, Name: "pod", Value: "pod-1-.*"},
		}},
		{StartTimestampMs: (end - 60) * 1000, EndTimestampMs: end * 1000, Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: "nothing_at_all"}}},
	}}
	var known struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]any
			}
		}
	}
	text := name + `{namespace=~"sh.+",container!="envoy",pod!~"pod-1-.*"}[3000s]`
	if err := json.Unmarshal(get(h, "/api/v1/query", "query", text, "time", fmt.Sprint(end)).Body.Bytes(), &known); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{}
	for _, s := range known.Data.Result {
		for _, v := range s.Values {
			at, _ := v[0].(float64)
			want[labels.FromMap(s.Metric).String()] += fmt.Sprintf("%d %v ", int64(at*1000), v[1])
		}
	}
	if len(want) < 4 {
		t.Fatalf("only %d series are known", len(want))
	}
	sample := func(t int64, v float64) string {
		if value.IsStaleNaN(v) { // A query does not show stale markers.
			return ""
		}
		return fmt.Sprintf("%d %s ", t, appendFloat(nil, v))
	}

	t.Run("samples", func(t *testing.T) {
		w := remoteRead(t, h, "/api/v1/read", asked)
		plain, err := s2.Decode(nil, w.Body.Bytes())
		var answer prompb.ReadResponse
		if err == nil {
			err = answer.Unmarshal(plain)
		}
		if err != nil || w.Header().Get("Content-Encoding") != "snappy" || len(answer.Results) != 2 || len(answer.Results[1].Timeseries) != 0 {
			t.Fatalf("%d %v: %v, %d results", w.Code, w.Header(), err, len(answer.Results))
		}
		got := map[string]string{}
		var b labels.ScratchBuilder
		for _, s := range answer.Results[0].Timeseries {
			for _, x := range s.Samples {
				got[s.ToLabels(&b, nil).String()] += sample(x.Timestamp, x.Value)
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("%v\nwant %v", got, want)
		}
	})

	t.Run("stream", func(t *testing.T) {
		asked.AcceptedResponseTypes = []prompb.ReadRequest_ResponseType{prompb.ReadRequest_STREAMED_XOR_CHUNKS, prompb.ReadRequest_SAMPLES}
		w := remoteRead(t, h, "/prometheus/api/v1/read", asked)
		if kind := w.Header().Get("Content-Type"); !strings.HasPrefix(kind, "application/x-streamed-protobuf") {
			t.Fatalf("%d %s %s", w.Code, kind, w.Body)
		}
		got := map[string]string{}
		var order []labels.Labels
		var b labels.ScratchBuilder
		for body := w.Body.Bytes(); len(body) > 0; {
			size, n := binary.Uvarint(body)
			message := body[n+4 : n+4+int(size)]
			var one prompb.ChunkedReadResponse
			if err := one.Unmarshal(message); err != nil || len(one.ChunkedSeries) != 1 || one.QueryIndex != 0 ||
				binary.BigEndian.Uint32(body[n:]) != crc32.Checksum(message, crc32.MakeTable(crc32.Castagnoli)) {
				t.Fatalf("%v: %v", &one, err)
			}
			body = body[n+4+int(size):]
			l := one.ChunkedSeries[0].ToLabels(&b, nil)
			order = append(order, l)
			for _, c := range one.ChunkedSeries[0].Chunks {
				data, err := chunkenc.FromData(chunkenc.EncXOR, c.Data)
				if err != nil || data.NumSamples() > chunkSamples {
					t.Fatalf("%d samples: %v", data.NumSamples(), err)
				}
				for it := data.Iterator(nil); it.Next() != chunkenc.ValNone; {
					at, v := it.At()
					if at < c.MinTimeMs || at > c.MaxTimeMs {
						t.Errorf("a sample at %d in a chunk of %d to %d", at, c.MinTimeMs, c.MaxTimeMs)
					}
					got[l.String()] += sample(at, v)
				}
			}
		}
		if !maps.Equal(got, want) || !slices.IsSortedFunc(order, labels.Compare) {
			t.Errorf("%v\nwant %v", got, want)
		}
	})
}

func TestReadRefuses(t *testing.T) {
	f := newFleet(t, 2)
	f.missing = []coverage.Missing{{Node: "node-3", Outcome: coverage.Timeout}}
	now := time.Now().UnixMilli()
	of := func(m ...*prompb.LabelMatcher) *prompb.ReadRequest {
		return &prompb.ReadRequest{Queries: []*prompb.Query{{StartTimestampMs: now - 1800_000, EndTimestampMs: now, Matchers: m}}}
	}
	name := &prompb.LabelMatcher{Name: "__name__", Value: "container_cpu_usage_seconds_total"}
	unknown := of(name)
	unknown.AcceptedResponseTypes = []prompb.ReadRequest_ResponseType{7}
	for _, c := range []struct {
		name, path string
		asked      *prompb.ReadRequest
		most       int
		status     int
		want       string
	}{
		{"what some nodes lack", "/api/v1/read", of(name), 1e6, 200, ""},
		{"the same, strictly", "/strict/api/v1/read", of(name), 1e6, 503, "1 of 3 nodes did not answer"},
		{"too many samples", "/api/v1/read", of(name), 100, 422, "more than 100 samples"},
		{"too many series of objects", "/api/v1/read", of(&prompb.LabelMatcher{Name: "__name__", Value: "kube_pod_info"}), 100, 422, "more than 100 samples"},
		{"a bad pattern", "/api/v1/read", of(&prompb.LabelMatcher{Type: prompb.LabelMatcher_RE, Name: "pod", Value: "("}), 1e6, 400, `a matcher of label \"pod\"`},
		{"no known form", "/api/v1/read", unknown, 1e6, 400, "none of the accepted types"},
	} {
		w := remoteRead(t, handlerOf(f, func(cfg *promql.Config) { cfg.MaxSamples = c.most }), c.path, c.asked)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %.300s, want %d %s", c.name, w.Code, w.Body, c.status, c.want)
		}
	}
	w := httptest.NewRecorder()
	handlerOf(f).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/api/v1/read", strings.NewReader("hello")))
	if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "not a snappy-compressed prometheus.ReadRequest") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
