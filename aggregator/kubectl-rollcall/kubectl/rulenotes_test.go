package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRepeatedNoteIsPrintedOnce(t *testing.T) {
	rules := strings.Repeat(`{"type":"recording","name":"slo:rate30d","health":"ok","warning":"the retention is 1d"},`, 500)
	rules += `{"type":"recording","name":"other","health":"err","lastError":"timeout"}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"data":{"enabled":true,"groups":[{"file":"a.yaml","rules":[%s]}]}}`, rules)
	}))
	defer server.Close()
	for flag, counts := range map[string]map[string]int{
		"-A":           {"retention": 1, "[1]": 501, "500 rules (such as slo:rate30d)": 1, "timeout": 1, "[2]": 0},
		"--no-headers": {"retention": 500, "[1]": 0},
		"-owide":       {"retention": 500, "SEE": 0},
		"-ocsv":        {"retention": 500},
		"-ojson":       {"retention": 500},
	} {
		out := call(t.Context(), false, "alerts", "rules", flag, "--server", server.URL)
		for text, want := range counts {
			if got := strings.Count(out, text); got != want {
				t.Errorf("%s prints %q %d times, want %d", flag, text, got, want)
			}
		}
	}
}
