package manifests

import (
	"fmt"
	"strings"
	"testing"
)

// routes are the kinds of object that expose the page, with their values.
var routes = map[string]string{
	"Ingress":   "ingress.enabled=true,ingress.host=example.com",
	"HTTPRoute": "httpRoute.enabled=true,httpRoute.host=example.com,httpRoute.parentRefs[0].name=public",
}

// A route forwards to port 8000 only if its own value unauthenticated is set.
func TestRouteBackend_Slow(t *testing.T) {
	t.Parallel()
	const authenticated, open = "name: rollcall-metrics-api", "name: rollcall-aggregator"
	for _, tt := range []struct{ kind, values, want string }{
		{"Ingress", "metricsApi.enabled=true", authenticated},
		{"Ingress", "metricsApi.enabled=true,aggregator.loopback=true", authenticated},
		{"Ingress", "metricsApi.enabled=true,httpRoute.unauthenticated=true", authenticated},
		{"Ingress", "ingress.unauthenticated=true", open},
		{"HTTPRoute", "metricsApi.enabled=true", authenticated},
		{"HTTPRoute", "metricsApi.enabled=true,ingress.unauthenticated=true", authenticated},
		{"HTTPRoute", "httpRoute.unauthenticated=true", open},
	} {
		out, err := helm(t, "", "--set", routes[tt.kind], "--set", tt.values)
		if err != nil {
			t.Fatal(err)
		}
		all := parse(t, out)
		if route := text(t, all[tt.kind+" rollcall/rollcall"]); !strings.Contains(route, tt.want) {
			t.Errorf("%s: want %q in\n%s", tt.values, tt.want, route)
		}
		wantPolicy := tt.kind == "HTTPRoute" && tt.want == authenticated
		if _, ok := all["BackendTLSPolicy rollcall/rollcall"]; ok != wantPolicy {
			t.Errorf("%s with %s: has a BackendTLSPolicy: %t, want %t", tt.kind, tt.values, ok, wantPolicy)
		}
	}
}

func TestRouteErrors_Slow(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ kind, values, want string }{
		{"Ingress", "metricsApi.enabled=false", "ingress.enabled needs the authenticated port"},
		{"HTTPRoute", "metricsApi.enabled=false", "httpRoute.enabled needs the authenticated port"},
		{"Ingress", "ingress.unauthenticated=true,aggregator.hostNetwork=true", "needs port 8000"},
		{"Ingress", "ingress.unauthenticated=no", "got string, want boolean"},
		{"Ingress", "ingress.host=https://example.com", "at '/ingress/host'"},
		{"HTTPRoute", "httpRoute.timeouts.request=150", "at '/httpRoute/timeouts/request'"},
		{"HTTPRoute", "httpRoute.host=*.example.com", "at '/httpRoute/host'"},
	} {
		_, err := helm(t, "", "--set", routes[tt.kind], "--set", tt.values)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s with %s: %v, want %q", tt.kind, tt.values, err, tt.want)
		}
	}
}

func TestLinksLeadToTheRoute_Slow(t *testing.T) {
	t.Parallel()
	for kind, route := range routes {
		for externalURL, want := range map[string]string{"": "https://example.com", "https://sso.example.com": "https://sso.example.com"} {
			out, err := helm(t, "{metricsApi: {enabled: true}, alerts: {enabled: true}}", "--set", route, "--set", "alerts.externalURL="+externalURL)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(out, `"--external-url=`+want+`"`) {
				t.Errorf("%s with the URL %q: the links do not lead to %s", kind, externalURL, want)
			}
		}
	}
}

// A gateway that does not support timeouts may reject a route with them, so there are none by default.
func TestRouteTimeouts_Slow(t *testing.T) {
	t.Parallel()
	for timeouts, want := range map[string]string{"{}": "<nil>", "{request: 150s}": "map[request:150s]"} {
		out, err := helm(t, "httpRoute: {unauthenticated: true, timeouts: "+timeouts+"}", "--set", routes["HTTPRoute"])
		if err != nil {
			t.Fatal(err)
		}
		rules := field(parse(t, out)["HTTPRoute rollcall/rollcall"], "spec", "rules").([]any)
		if got := fmt.Sprint(field(rules[0], "timeouts")); got != want {
			t.Errorf("%s: the rule's timeouts are %s, want %s", timeouts, got, want)
		}
	}
}
