package check

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

func TestWarnOfAlerting(t *testing.T) {
	const none = `{"data":{"result":[]}}`
	for want, responses := range map[string]answers{
		"":                       {none, none},
		`do not reach "slack-1"`: {`{"data":{"result":[{"metric":{"receiver":"slack-1"},"value":[0,"1"]}]}}`, none},
		"failed to load":         {none, `{"data":{"result":[{"metric":{},"value":[0,"1"]}]}}`},
	} {
		var out strings.Builder
		warnOfAlerting(t.Context(), &client.Client{HTTP: &http.Client{Transport: &responses}, API: "http://aggregator"}, &out)
		if got := out.String(); !strings.Contains(got, want) || strings.Count(got, "\n") != min(len(want), 1) {
			t.Errorf("printed %q, want %q", got, want)
		}
	}
}
