package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestMemoryLimit_Slow sends large queries, one at a time and then all at once, to an aggregator in
// a cgroup with the memory limit of the manifests. The kernel kills it if it exceeds the limit.
func TestMemoryLimit_Slow(t *testing.T) {
	testenv.Slow(t, "builds the aggregator, and queries a day of 600 pods")
	const limit = 512 << 20
	probe, err := container.Start(container.Config{Dir: t.TempDir(), Program: "/bin/true", MemoryLimit: limit})
	if err != nil {
		testenv.Missing(t, err)
	}
	if err := probe.Stop(); err != nil {
		t.Fatal(err)
	}
	binary := build(t, "aggregator")
	var capped *container.Container
	r := startFleet(t, 57, virtualConfig(57, 20, 1), func(f *Fleet) {
		a := f.aggregators[0]
		a.begin = func(context.Context) (run func(context.Context) error, err error) {
			args := append(a.arguments(), "--node-timeout", "5m", "--request-timeout", "10m")
			capped, err = container.Start(container.Config{Dir: t.TempDir(), Program: binary, Args: args, MemoryLimit: limit})
			return func(ctx context.Context) error { <-ctx.Done(); return capped.Stop() }, err
		}
	})

	end := time.Now().Unix()
	type request struct{ path, contentType, body string } // a GET if it has no body
	over := func(seconds int64, query string) request {
		form := url.Values{"query": {query}, "start": {fmt.Sprint(end - seconds)}, "end": {fmt.Sprint(end)}, "step": {"15"}}
		return request{"/api/v1/query_range", "application/x-www-form-urlencoded", form.Encode()}
	}
	read := func(seconds int64, name string) request {
		message, err := (&prompb.ReadRequest{Queries: []*prompb.Query{{
			StartTimestampMs: (end - seconds) * 1000, EndTimestampMs: end * 1000, Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: name}},
		}}}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		return request{"/api/v1/read", "application/x-protobuf", string(s2.EncodeSnappy(nil, message))}
	}
	var names strings.Builder
	for i := 0; names.Len() < 450_000; i++ {
		fmt.Fprintf(&names, "|%x-checkout-%d", uint32(i)*2654435761, i)
	}
	sum := func(term string, n int) string { return strings.Join(slices.Repeat([]string{term}, n), " + ") }
	const (
		hour, day = 3600, 86400
		bytes     = "container_memory_working_set_bytes"
		raw       = bytes + `{container!=""}`
		byPod     = "sum by (pod) (" + bytes + ")"
		refused   = http.StatusUnprocessableEntity
	)
	cases := []struct {
		name string
		request
		status int
	}{
		{"one sum", over(day, byPod), http.StatusOK},
		{"twenty sums", over(day, sum(byPod, 20)), refused},
		{"raw samples", over(18*hour, raw), http.StatusOK},
		{"twenty raw selectors", over(6*hour, sum(raw, 20)), refused},
		{"objects", over(day, "kube_pod_info"), http.StatusOK},
		{"a subquery", over(0, "quantile_over_time(0.5, vector(1)[2d:1s])"), http.StatusOK},
		{"a series per value", over(hour, `count_values("v", `+raw+` / time())`), refused},
		{"growing labels", over(0, strings.Repeat("label_join(", 30)+raw+strings.Repeat(`, "pod", "", "pod", "pod")`, 30)), refused},
		{"a long list", over(hour, bytes+`{pod=~"(a.*`+names.String()+`)"}`), http.StatusOK},
		{"remote read", read(6*hour, bytes), http.StatusOK},
		{"remote read of a day", read(day, "kube_pod_info"), http.StatusOK},
		{"federation", request{path: "/federate?" + url.Values{"match[]": {`{__name__=~".+"}`}}.Encode()}, http.StatusOK},
		{"/api/v1", request{path: "/api/v1/pod?window=2h"}, http.StatusOK},
	}
	patient := &http.Client{Timeout: 15 * time.Minute}
	defer patient.CloseIdleConnections()
	status := func(q request) int {
		var resp *http.Response
		var err error
		if q.body == "" {
			resp, err = patient.Get(r.url() + q.path)
		} else {
			resp, err = patient.Post(r.url()+q.path, q.contentType, strings.NewReader(q.body))
		}
		if err == nil {
			_, err = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
		}
		if err != nil {
			t.Errorf("%s: %v; the aggregator: %v", q.path, err, capped.Err())
			return 0
		}
		return resp.StatusCode
	}
	measure := func(name string, work func()) {
		usage, err := container.Measure(func() error { work(); return nil }, capped)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		t.Logf("%s: %.0f MiB", name, usage[capped].MiB())
	}
	for _, tc := range cases {
		measure(tc.name, func() {
			if got := status(tc.request); got != tc.status {
				t.Errorf("%s: status %d, want %d", tc.name, got, tc.status)
			}
		})
	}
	measure("all at once", func() {
		var clients sync.WaitGroup
		for _, tc := range slices.Repeat(cases, 2) {
			clients.Go(func() {
				if got := status(tc.request); got != tc.status && got != http.StatusTooManyRequests {
					t.Errorf("%s, beside others: status %d, want %d", tc.name, got, tc.status)
				}
			})
		}
		clients.Wait()
	})
}
