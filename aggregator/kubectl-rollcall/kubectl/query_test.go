package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// promQLServer returns fixed results, and records the parameters of each request.
func promQLServer(t *testing.T, requests *strings.Builder) string {
	end := now.Unix()
	results := map[string]string{
		"up": `"data":{"resultType":"vector","result":[
			{"metric":{"__name__":"up","job":"cart","pod":"cart-0","Zone":"a"},"value":[1.5,"1"]},
			{"metric":{"__name__":"up","job":"cart","pod":"=cart\u001b-1"},"value":[1.5,"0"]}]}`,
		"ratio": fmt.Sprintf(`"data":{"resultType":"matrix","result":[
			{"metric":{"pod":"cart-0"},"values":[[%d,"0.123456"],[%d,"NaN"],[%d,"123456789.5"]]},
			{"metric":{"pod":"cart-1"},"values":[[%[1]d,"+Inf"]]}]},
			"warnings":["PromQL warning: node-3 lacks the time from 2026-11-21T09:00:00Z"],"infos":["PromQL info: the history is short"]`, end-3600, end-1800, end),
		"none":   `"data":{"resultType":"vector","result":[]}`,
		"1+1":    `"data":{"resultType":"scalar","result":[1.5,"2"]}`,
		"broken": `"errorType":"bad_data","error":"1:7: parse error"`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(requests, "GET", r.URL)
		if r.FormValue("query") == "broken" {
			w.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprintf(w, `{"status":"success",%s}`, results[r.FormValue("query")])
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestQuery(t *testing.T) {
	var all strings.Builder
	server := promQLServer(t, &all)
	for _, line := range []string{
		"up", "up -o wide", "up --no-headers", "up -o csv", "up -o json", "up --at 03:12", "1+1", "none", "broken",
		"ratio --since 1h", "ratio --since 70m --step 30m -o csv", "ratio --since 1h --strict", "none --at 03:00-04:00", "none --since 14d",
		"up --at 03:00-04:00 --since 1h", "up --step 1m", "up --since 1h --step 0", "up -n shop", "up -o name", "sum by (pod)",
	} {
		fmt.Fprintln(&all, "\n# kubectl rollcall query", line)
		output := call(t.Context(), false, append([]string{"query", "--server", server}, strings.Fields(line)...)...)
		all.WriteString(output)
	}
	golden.Compare(t, "query.txt", all.String())
}

func TestWarningsAreInTheUsersZone(t *testing.T) {
	var out, requests strings.Builder
	o := &options{out: &out, err: &out, now: func() time.Time { return now.In(time.FixedZone("", 2*3600)) }}
	run(t.Context(), o, "", []string{"query", "ratio", "--since", "1h", "--server", promQLServer(t, &requests)})
	for _, want := range []string{"From 2026-11-21 10:30:00 to", "lacks the time from 2026-11-21 11:00:00."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}

func TestErrorsAreInTheUsersZone(t *testing.T) {
	var out, requests strings.Builder
	o := &options{out: &out, err: &out, now: func() time.Time { return now.In(time.FixedZone("", 2*3600)) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"errorType":"unavailable","error":"the result lacks the time from 2026-11-21T09:00:00Z"}`, http.StatusServiceUnavailable)
	}))
	defer server.Close()
	for _, url := range []string{server.URL, promQLServer(t, &requests)} {
		out.Reset()
		code := run(t.Context(), o, "", []string{"query", "ratio", "--since", "1h", "--strict", "--server", url})
		if code != 1 || !strings.Contains(out.String(), "lacks the time from 2026-11-21 11:00:00") {
			t.Errorf("got %d and %s", code, &out)
		}
	}
}

func TestQuotedTimesStay(t *testing.T) {
	const remark = `at="2026-11-21T09:00:00Z" since 2026-11-21T09:00:00Z`
	if got, want := inZone(remark, time.UTC), `at="2026-11-21T09:00:00Z" since 2026-11-21 09:00:00`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
