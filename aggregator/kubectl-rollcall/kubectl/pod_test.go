package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// podBesideDeadNode serves a pod on node-2 with further fields. node-1 is dead, and cAdvisor reports nothing.
func podBesideDeadNode(t *testing.T, fields string) string {
	const covered = `"coverage":{"expected":2,"answered":1,"missing":[{"node":"node-1","outcome":"dead"}]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/api/v1/query":
			fmt.Fprintf(w, `{"pods":[{"namespace":"shop","name":"p","node":"node-2","phase":"Running",%s}],%s}`, fields, covered)
		case strings.Contains(r.FormValue("query"), `node="node-2"`):
			fmt.Fprint(w, `{"data":{"result":[]}}`)
		default:
			fmt.Fprint(w, `{"data":{"result":[]},"warnings":["node-1 is dead"]}`)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestPodHasOnlyRemarksThatConcernIt(t *testing.T) {
	owned := func(kind string, age time.Duration) string {
		return fmt.Sprintf(`"workload":{"kind":%q,"name":"w"},"created":%d`, kind, now.Add(-age).Unix())
	}
	const limited = `,"containers":[{"name":"app","limits":{"cpu":100}}]`
	for name, c := range map[string]struct {
		fields                 string
		namesNode, namesSource bool
	}{
		"a random name":                {fields: owned("Deployment", time.Minute)},
		"a name that may have moved":   {fields: owned("StatefulSet", time.Minute), namesNode: true},
		"a pod older than the period":  {fields: owned("StatefulSet", 2*time.Hour)},
		"a name that may be reused":    {fields: owned("StatefulSet", 2*time.Hour) + fmt.Sprintf(`,"ended":%d`, now.Unix()), namesNode: true},
		"a pod with a CPU limit":       {fields: owned("Deployment", time.Minute) + `,"limits":{"cpu":100}`, namesSource: true},
		"a container with a CPU limit": {fields: owned("Deployment", time.Minute) + limited, namesSource: true},
	} {
		out := call(t.Context(), false, "pod", "p", "-n", "shop", "--server", podBesideDeadNode(t, c.fields))
		if !strings.Contains(out, "on node-2") || strings.Contains(out, "node-1") != c.namesNode || strings.Contains(out, "cadvisor") != c.namesSource {
			t.Errorf("%s:\n%s", name, out)
		}
	}
}

func TestPodShowsItsReadiness(t *testing.T) {
	const app = `"containers":[{"name":"app","state":"running"}]`
	for fields, want := range map[string][]string{
		`"ready":false,` + app: {"is Running and not ready.", "running, not ready"},
		`"ready":true,` + app:  {"is Running and ready."},
		app:                    {"is Running."},
	} {
		out := call(t.Context(), false, "pod", "p", "-n", "shop", "--server", podBesideDeadNode(t, fields))
		for _, text := range want {
			if !strings.Contains(out, text) {
				t.Errorf("with %s, the output lacks %q:\n%s", fields, text, out)
			}
		}
	}
}
