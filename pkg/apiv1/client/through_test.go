package client

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

func TestThrough(t *testing.T) {
	const shop = "/namespaces/shop/pods"
	for name, tt := range map[string]struct {
		path    string
		status  int    // of the response to a list
		history bool   // whether that is history
		want    string // the paths that are requested; the response is that of the last one
	}{
		"nodes":                     {"/api/v1/node?latest=true&q=a", 200, true, "/nodes"},
		"a node":                    {"/api/v1/node/node-1", 200, true, "/nodes"},
		"all pods":                  {"/api/v1/pod", 200, true, "/pods"},
		"a container":               {"/api/v1/pod/shop/cart/app", 200, true, shop},
		"all namespaces":            {"/api/v1/namespace", 200, true, "/pods"},
		"workloads":                 {"/api/v1/workload/shop", 200, true, shop},
		"a ranking of nodes":        {"/api/v1/top/nodes", 200, true, "/nodes"},
		"a ranking in a namespace":  {"/api/v1/top/pods?namespace=shop", 200, true, shop},
		"a ranking of all pods":     {"/api/v1/top/workloads", 200, true, "/pods"},
		"growth in a namespace":     {"/api/v1/growth?pods=shop/a,shop/b", 200, true, shop},
		"growth in several":         {"/api/v1/growth?pods=shop/a,data/b", 200, true, "/pods"},
		"events of a namespace":     {"/api/v1/event/shop", 200, true, shop},
		"problems of the cluster":   {"/api/v1/problem", 200, true, "/"},
		"alerts of the cluster":     {"/api/v1/alerts", 200, true, "/"},
		"a replay in a namespace":   {"/api/v1/rules/replay?namespace=shop", 200, true, shop},
		"targets of a namespace":    {"/api/v1/targets?namespace=shop", 200, true, shop},
		"the page":                  {"/", 200, true, "/"},
		"a released aggregator":     {"/api/v1/pod/shop", 200, false, shop + " /"},
		"the API server forbids it": {"/api/v1/pod", 403, false, "/pods /"},
		"the aggregator forbids it": {"/api/v1/pod/shop", 403, true, shop},
		"the API server is busy":    {"/api/v1/pod/shop", 429, false, shop},
	} {
		t.Run(name, func(t *testing.T) {
			const base = "/cluster" + apiv1.ThroughPath
			var requested []string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				list := strings.TrimPrefix(r.URL.Path, base)
				requested = append(requested, "/"+strings.TrimPrefix(list, "/"))
				if r.FormValue(apiv1.ThroughParameter) != tt.path || list != "" && r.FormValue("limit") != "1" {
					t.Errorf("requested %s", r.URL)
				}
				if list != "" {
					if tt.history {
						w.Header().Set(apiv1.ThroughHeader, "true")
					}
					w.WriteHeader(tt.status)
				}
				fmt.Fprint(w, strings.Join(requested, " "))
			}))
			defer server.Close()
			at, err := url.Parse(server.URL + base)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := Through(at, server.Client().Transport).RoundTrip(httptest.NewRequestWithContext(t.Context(), http.MethodGet, tt.path, nil))
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if got, err := io.ReadAll(resp.Body); err != nil || string(got) != tt.want {
				t.Errorf("requested %q, want %q; %v", got, tt.want, err)
			}
		})
	}
}
