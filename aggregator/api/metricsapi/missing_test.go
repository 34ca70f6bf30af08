package metricsapi

import (
	"context"
	"fmt"
	"testing"

	"k8s.io/apiserver/pkg/warning"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

type warnings []string

func (w *warnings) AddWarning(_, text string) { *w = append(*w, text) }

// TestWarning: a warning is short, however many nodes are missing.
func TestWarning(t *testing.T) {
	type missing = coverage.Missing
	for name, c := range map[string]struct {
		missing []missing
		want    string
	}{
		"none": {nil, "[]"},
		"one":  {[]missing{{Node: "a", Outcome: coverage.Timeout, Err: "no answer within 1.5s"}}, "[1 pod left out: node a: timeout (no answer within 1.5s)]"},
		"one reason, with other names, addresses and times": {[]missing{
			{Node: "ip-10-0-0-7", Outcome: coverage.Refused, Err: "dial tcp 10.0.0.7:9810: after 3ms: ip-10-0-0-7 refuses"},
			{Node: "x7k2p", Outcome: coverage.Refused, Err: "dial tcp 10.0.0.12:9810: after 1.2s: x7k2p refuses"},
		}, "[2 pods left out: nodes ip-10-0-0-7, x7k2p: refused (dial tcp 10.0.0.7:9810: after 3ms: ip-10-0-0-7 refuses)]"},
		"two reasons, the one of more pods first": {[]missing{
			{Node: "a", Outcome: coverage.Dead},
			{Node: "b", Outcome: coverage.Refused, Err: "status 403"}, {Node: "b", Outcome: coverage.Refused, Err: "status 403"},
		}, "[3 pods left out: node b: refused (status 403); node a: its agent is down or unreachable]"},
		"a dead agent, whether or not the roster has had it": {[]missing{
			{Node: "n1", Outcome: coverage.Dead, Err: "it stopped"}, {Node: "n2", Outcome: coverage.NotInRoster, Err: "it has not joined"},
		}, "[2 pods left out: nodes n1, n2: its agent is down or unreachable]"},
		"more reasons than anyone reads": {[]missing{
			{Node: "a", Err: "one"}, {Node: "b", Err: "two"}, {Node: "c", Err: "three"}, {Node: "d", Err: "four"}, {Node: "e", Err: "five"},
		}, "[5 pods left out: node a:  (one); node b:  (two); node c:  (three); 2 more nodes for other reasons]"},
	} {
		t.Run(name, func(t *testing.T) {
			lost := absent{}
			for i := range c.missing {
				lost.add(&c.missing[i])
			}
			var got warnings
			lost.warn(warning.WithWarningRecorder(context.Background(), &got), "pod")
			if fmt.Sprint(got) != c.want {
				t.Errorf("%v, want %s", got, c.want)
			}
		})
	}
	lost := absent{}
	for i := range 5000 {
		lost.add(&coverage.Missing{Node: fmt.Sprint("node-", i), Outcome: coverage.Refused, Err: "no kubelet"})
	}
	var got warnings
	lost.warn(warning.WithWarningRecorder(context.Background(), &got), "node")
	if want := "[5000 nodes left out: nodes node-0, node-1, node-10 and 4997 more: refused (no kubelet)]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
}
