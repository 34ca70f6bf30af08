package monitors

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

func TestKeys(t *testing.T) {
	statuses := map[string]int{"private": http.StatusForbidden, "absent": http.StatusNotFound, "flaky": http.StatusBadGateway}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch status := statuses[path.Base(r.URL.Path)]; {
		case status != 0:
			w.WriteHeader(status)
		case strings.Contains(r.URL.Path, "/configmaps/"):
			_, _ = io.WriteString(w, `{"apiVersion": "v1", "kind": "ConfigMap", "data": {"k": "public"}}`)
		default:
			_, _ = io.WriteString(w, `{"apiVersion": "v1", "kind": "Secret", "data": {"k": "aGlkZGVu"}}`)
		}
	}))
	defer api.Close()
	keys := Keys{Client: typed.NewForConfigOrDie(&rest.Config{Host: api.URL}), Home: "rollcall", OwnSecrets: []string{"authority"}}

	for name, c := range map[string]struct {
		ref            monitor.KeyRef
		value, failure string
		temporary      bool
	}{
		"Secret":              {ref: monitor.KeyRef{Namespace: "shop", Name: "s", Key: "k"}, value: "hidden"},
		"ConfigMap":           {ref: monitor.KeyRef{ConfigMap: true, Namespace: "shop", Name: "c", Key: "k"}, value: "public"},
		"no such key":         {ref: monitor.KeyRef{Namespace: "shop", Name: "s", Key: "other"}, failure: `has no key "other"`},
		"no such Secret":      {ref: monitor.KeyRef{Namespace: "shop", Name: "absent", Key: "k"}, failure: "does not exist"},
		"not granted":         {ref: monitor.KeyRef{Namespace: "shop", Name: "private", Key: "k"}, failure: "a Role in the namespace shop"},
		"server error":        {ref: monitor.KeyRef{Namespace: "shop", Name: "flaky", Key: "k"}, failure: "not available", temporary: true},
		"Rollcall's own":      {ref: monitor.KeyRef{Namespace: "rollcall", Name: "authority", Key: "k"}, failure: "Rollcall's own"},
		"same name elsewhere": {ref: monitor.KeyRef{Namespace: "shop", Name: "authority", Key: "k"}, value: "hidden"},
		"path as a name":      {ref: monitor.KeyRef{Namespace: "shop", Name: "../../rollcall/secrets/authority", Key: "k"}, failure: "is not the name"},
	} {
		t.Run(name, func(t *testing.T) {
			value, err := keys.Read(t.Context(), c.ref)
			if value != c.value || (err != nil) != (c.failure != "") || !strings.Contains(fmt.Sprint(err), c.failure) {
				t.Errorf("got %q and %v, want %q and %q", value, err, c.value, c.failure)
			}
			if errors.Is(err, discovery.ErrTemporary) != c.temporary {
				t.Errorf("%v: want temporary to be %v", err, c.temporary)
			}
		})
	}
}
