package check

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

func TestUnserved(t *testing.T) {
	const (
		served = `{"coverage":{"expected":2,"answered":2,"complete":true}}`
		listed = `{"coverage":{"expected":2,"answered":2,"complete":true,"unsupported":[{"node":"idle","reason":"taint"},{"node":"win","reason":"Windows"}]`
		onWin  = `{"data":{"result":[{"metric":{"node":"linux"},"value":[0,"1"]},{"metric":{"node":"win"},"value":[0,"1"]}]}}`
		onNone = `{"data":{"result":[{"metric":{"node":"linux"},"value":[0,"1"]}]}`
	)
	for name, tt := range map[string]struct {
		answers answers
		want    string // a part of the warning; empty if there is none
	}{
		"all are served":         {answers{served}, ""},
		"no pods on those nodes": {answers{listed + "}}", onNone + "}"}, ""},
		"pods on one of them":    {answers{listed + "}}", onWin}, "metrics-server:\n  win: Windows\nSet the Helm value agentless.enabled"},
		"pods are not watched":   {answers{listed + "}}", `{"data":{"result":[]}}`}, "any pods on 2 unsupported nodes get no metrics"},
		"pods are incomplete":    {answers{listed + "}}", onNone + `,"warnings":["no states"]}`}, "any pods on 2"},
		"the query fails":        {answers{listed + "}}", ""}, "any pods on 2"},
		"not all are listed":     {answers{listed + `,"unsupportedNotListed":7}}`, onNone + "}"}, "  and 7 more\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			if err := run(t.Context(), &client.Client{HTTP: &http.Client{Transport: &tt.answers}, API: "http://aggregator"}, time.Minute, &out); err != nil {
				t.Fatal(err)
			}
			if got := out.String(); strings.Contains(got, "warning: ") != (tt.want != "") || !strings.Contains(got, tt.want) {
				t.Errorf("printed %q, want %q", got, tt.want)
			}
		})
	}
}
