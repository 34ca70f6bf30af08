package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// afterRemoval returns the URL of an aggregator whose cluster has only node-1. A copy has the
// history of node-2, and that of node-3 is lost.
func afterRemoval(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		usage := func(mean int) string { return fmt.Sprintf(`"cpu":{"mean":%d}`, mean) }
		const copied = `"coverage":{"expected":1,"answered":1,"complete":true,"fromCopies":1}`
		switch latest := r.FormValue("latest") != ""; {
		case latest && r.URL.Path == "/api/v1/node":
			fmt.Fprint(w, `{"nodes":[{"name":"node-1"}],"coverage":{"expected":1,"answered":1,"complete":true}}`)
		case latest:
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"error":{"code":"not_found","message":"no such node"}}`)
		case r.FormValue("node") == "":
			fmt.Fprintf(w, `{"items":[{"name":"node-1",%s},{"name":"node-2",%[1]s}],"coverage":{"expected":3,"answered":3,"fromCopies":1,"lostNodes":1,"lost":[{"node":"node-3","from":%d,"to":%d,"why":"no_copy"}]}}`,
				usage(1), now.Unix()-900, now.Unix()-600)
		case r.URL.Path == "/api/v1/top/nodes":
			fmt.Fprintf(w, `{"items":[{"name":"node-2",%s}],%s}`, usage(1), copied)
		default:
			fmt.Fprintf(w, `{"items":[{"namespace":"shop","name":"idle",%s},{"namespace":"shop","name":"working",%s}],%s}`, usage(1), usage(900), copied)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestGoneNodes(t *testing.T) {
	lost := fmt.Sprintf("The history of node-3 from %s to %s is lost: it was not copied.", moment(now.Unix()-900, now.Location()), moment(now.Unix()-600, now.Location()))
	for command, c := range map[string]struct {
		inOrder []string
		not     string
	}{
		"top nodes":         {[]string{"node-1 ", "node-2 (gone)", "node-3 (gone)", lost}, "node-1 (gone)"},
		"top nodes node-2":  {[]string{"node-2 (gone)"}, "lost"},
		"top nodes -o json": {[]string{`"gone": true`, `"complete": false`, `"why": "no_copy"`}, "(gone)"},
		"node node-2":       {[]string{"node-2 (gone)", "working", "idle"}, "missing"},
	} {
		t.Run(command, func(t *testing.T) {
			args := strings.Fields(command)
			got := call(t.Context(), false, append([]string{args[0], "--server", afterRemoval(t)}, args[1:]...)...)
			rest := got
			for _, want := range c.inOrder {
				var found bool
				if _, rest, found = strings.Cut(rest, want); !found {
					t.Fatalf("no %q at its place in:\n%s", want, got)
				}
			}
			if strings.Contains(got, c.not) {
				t.Errorf("%q is in:\n%s", c.not, got)
			}
		})
	}
}
