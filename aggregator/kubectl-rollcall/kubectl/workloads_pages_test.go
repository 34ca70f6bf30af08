package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

func TestWorkloadsAreReadInPages(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.RawQuery {
		case "limit=10000":
			fmt.Fprint(w, `{"workloads":[{"name":"a"}],"continue":"second","coverage":{"complete":true}}`)
		case "continue=second&limit=10000":
			fmt.Fprint(w, `{"workloads":[{"name":"b"}],"continue":"third","coverage":{"complete":false}}`)
		case "continue=third&limit=10000":
			fmt.Fprint(w, `{"workloads":[{"name":"c"}],"coverage":{"complete":true}}`)
		default:
			http.Error(w, `{"error":{"parameter":"limit","message":"it is required"}}`, http.StatusBadRequest)
		}
	}))
	defer server.Close()
	got, err := getWorkloads(t.Context(), &client.Client{HTTP: server.Client(), API: server.URL}, "workload", url.Values{})
	if err != nil || len(got.Workloads) != 3 || got.Coverage.Complete {
		t.Errorf("got %+v and the error %v, want three workloads and an incomplete coverage", got, err)
	}
}
