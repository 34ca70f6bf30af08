package holder

import (
	"net/http"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

func TestRoutesOfTheClusterLog(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a := f.start("a")
		next, other := f.identity(identity.Agent, "a"), f.identity(identity.Agent, "b")
		const get, post = http.MethodGet, http.MethodPost
		for i, step := range []struct {
			client         *identity.Source
			method, target string
			status         int
		}{
			{f.aggregator, get, "?file=f", http.StatusNotFound},
			{f.aggregator, post, "?file=f&offset=0", http.StatusNoContent},
			{f.aggregator, post, "?file=f&offset=1", http.StatusNoContent},
			{f.aggregator, post, "?file=f&offset=1", http.StatusConflict},
			{f.aggregator, post, "?file=f&offset=-1", http.StatusBadRequest},
			{f.aggregator, post, "?file=../f&offset=0", http.StatusBadRequest},
			{f.aggregator, get, "?file=../cluster/f", http.StatusNotFound},
			{other, get, "?file=f", http.StatusForbidden},
			{other, post, "?file=f&offset=0", http.StatusForbidden},
			{other, post, "/delete?file=f", http.StatusForbidden},
			{next, post, "?file=f&offset=0", http.StatusForbidden},
			{next, post, "/delete?file=f", http.StatusForbidden},
			{next, get, "?file=f", http.StatusOK},
			{f.aggregator, get, "?file=f", http.StatusOK},
			{f.aggregator, post, "/delete?file=f", http.StatusNoContent},
			{f.aggregator, get, "?file=f", http.StatusNotFound},
		} {
			status, content := a.request(step.client, step.method, copies.ClusterPath+step.target, "", []byte("x"))
			if status != step.status || status == http.StatusOK && string(content) != "xx" {
				t.Errorf("step %d: status %d, %q; want %d", i, status, content, step.status)
			}
		}
	})
}

func TestClusterLogIsHandedOver(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		old := f.start("a")
		for _, name := range []string{"a", "gone", "z"} {
			old.request(f.aggregator, http.MethodPost, copies.ClusterPath+"?offset=0&file="+name, "", []byte(name))
		}
		f.must(old.disk.Remove("data/cluster/gone"))
		next := f.start("a")
		if next.Inherit(t.Context(), old.address) == nil {
			t.Error("no error for the missing file")
		}
		for _, name := range []string{"a", "z"} {
			if _, content := next.request(f.aggregator, http.MethodGet, copies.ClusterPath+"?file="+name, "", nil); string(content) != name {
				t.Errorf("the file %s has %q", name, content)
			}
		}
		if files := next.Report().Cluster; len(files) != 2 {
			t.Errorf("reported %v", files)
		}
	})
}
