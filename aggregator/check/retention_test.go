package check

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

func TestWarnOfRetention(t *testing.T) {
	const unchecked = "the limits of the retention were not checked: "
	for fields, want := range map[string]string{
		`"problems":[{"type":"node_hot"}]`:                                            "",
		`"problems":[{"type":"retention","detail":"Raise it."}]`:                      "warning: Raise it.",
		`"problems":[{"type":"retention","node":"a","count":1,"detail":"Raise it."}]`: "warning: node a: Raise it.",
		`"problems":[{"type":"retention","node":"a","count":3,"detail":"Raise it."}]`: "warning: node a and 2 more: Raise it.",
		`"unchecked":[{"types":["retention"],"why":"starting"}]`:                      unchecked + "starting",
		`"total":2000`:                          "",
		`"total":2000,"counts":{"retention":1}`: "warning: a limit may not last for the retention, but the cluster has too many other problems to list it",
	} {
		var out strings.Builder
		responses := answers{`{"coverage":{"expected":1},` + fields + "}"}
		warnOfRetention(t.Context(), &client.Client{HTTP: &http.Client{Transport: &responses}, API: "http://aggregator"}, &out)
		if got := strings.TrimSpace(out.String()); got != want {
			t.Errorf("%s: printed %q, want %q", fields, got, want)
		}
	}
}
