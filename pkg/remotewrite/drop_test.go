package remotewrite

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
)

func TestDrop(t *testing.T) {
	series := []exposition.Label{{Name: "__name__", Value: "go_threads"}, {Name: "namespace", Value: "a,b}"}}
	for text, want := range map[string]bool{
		``:                                 false,
		`go_threads`:                       true,
		`go_thread`:                        false,
		"up,\r\n go_threads\n":             true,
		`up {job="a"} go_threads{}`:        true,
		`{__name__=~"go_.+"}`:              true,
		`{__name__=~"go_"}`:                false,
		`{ namespace = "a,b}", }`:          true,
		`go_threads{namespace!="a,b}"}`:    false,
		`go_threads{pod=""}`:               true,
		`go_threads{pod!~".*"}`:            false,
		"{__name__=~`go_\\w+`,pod!=\"x\"}": true,
	} {
		cfg, _ := configure(t, env{"DROP": text})
		dropped, err := cfg.Drop.parse()
		if err != nil {
			t.Errorf("%q: %v", text, err)
		}
		r := Request{dropped: dropped, version: v1}
		r.Add(Metadata{}, series, AppendSample(nil, 1, 1), 1)
		if got := r.samples == 0; got != want {
			t.Errorf("%q drops the series: %t, want %t", text, got, want)
		}
	}
}

func TestInvalidDrop(t *testing.T) {
	for text, cause := range map[string]string{
		`{}`:            "needs a metric name",
		`{pod=~".*"}`:   "needs a metric name",
		`go_*`:          "needs a metric name",
		`go_.+`:         "needs a metric name",
		`{pod="a"`:      "closing brace",
		`{pod=a}`:       "double quotes",
		`{pod=~"a\.b"}`: "written twice",
		`{pod=~"("}`:    "missing closing )",
	} {
		cfg, _ := configure(t, env{"DROP": text})
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: error %v, want %q", text, err, cause)
		}
	}
}

// The recipe's flag must not undo the Secret's selectors.
func TestDropFlagAddsToEnvironment(t *testing.T) {
	cfg, _ := configure(t, env{"DROP": "a"}, "--remote-write-drop=b", "--remote-write-drop=c")
	if dropped, err := cfg.Drop.parse(); err != nil || len(dropped) != 3 {
		t.Errorf("got %v and the error %v, want three selectors", dropped, err)
	}
}
