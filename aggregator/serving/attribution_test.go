package serving

import (
	"fmt"
	"strings"
	"testing"
)

// Package routes tests Traefik's other names, against a recording.
func TestNames(t *testing.T) {
	const router = "httproute-shop-front-gw-edge-public-ep-web-secure-0-0123456789abcdef0123"
	x := NewIndex(nil)
	deploy(x, "shop/web", "shop/api")
	x.SetRoute(newRoute(HTTPRoutes, "shop/front", "shop/web"))
	x.SetRoute(newRoute(HTTPRoutes, "shop/split", "shop/api", "shop/web"))
	drained := newRoute(HTTPRoutes, "shop/drained", "shop/api", "shop/web")
	drained.Rules[0].Destinations[0].IsDrained = true
	x.SetRoute(drained)
	x.SetRoute(newRoute(HTTPRoutes, "shop/abroad", "shop/web", "bank/vault"))
	x.SetRoute(newRoute(HTTPRoutes, "shop/dangling", "shop/web", "shop/gone"))
	const split = "HTTPRoute split also sends these requests to Service api"
	for naming, values := range map[Naming]map[string]string{
		ByService: {"web": attributed, "api": unrelated, "": unrelated},
		ByTraefik: {
			"shop-web-80@kubernetesgateway": attributed, "shop-web-80@kubernetes": unrelated,
			router + "-svc-shop-web-0@kubernetesgateway": attributed,
			router + "-wrr@kubernetesgateway":            attributed,
			// A tenant has named its route after the first.
			router + "-gw-edge-public-ep-web-0-0123456789abcdef0123-svc-shop-web-0@kubernetesgateway": unrelated,
		},
		ByKong: {
			"shop.web.80": attributed, "shop.web.http-web": attributed, "shop.web.8080": unrelated, "shop-web-80": unrelated,
			"httproute.shop.front.0": attributed, "httproute.shop.web.0": unrelated, "httproute.shop.split.0": split,
		},
		ByHAProxy: {
			"shop_web_http-web": attributed, "shop_svc_web_http-web": attributed, "shop_web_8080": attributed, "stats": unrelated,
			"shop_front__rule0": attributed, "shop_split__rule0": split,
		},
		ByEnvoy: {
			"shop_web_80": attributed, "shop_api_80": unrelated,
			"httproute/shop/front/rule/0": attributed, "httproute/shop/front/rule/1": unrelated, "httproute/shop/split/rule/0": split,
			"httproute/shop/split/rule/0/backend/1": attributed, "httproute/shop/split/rule/0/backend/0": unrelated,
			"httproute/shop/drained/rule/0": attributed, "httproute/shop/dangling/rule/0": attributed,
			"httproute/shop/abroad/rule/0": "HTTPRoute abroad also sends these requests to a backend that is no Service of this namespace",
		},
	} {
		for value, want := range values {
			if got := verdict(t, x, "shop/web", naming, value); got != want {
				t.Errorf("%s: got %q, want %q", value, got, want)
			}
		}
	}
}

func TestOtherNamespaces(t *testing.T) {
	const value = "shop-admin-api-80@kubernetescrd"
	split := func(route, service string) Route { return newRoute(IngressRoutes, route, service, "nowhere/else") }
	for name, c := range map[string]struct {
		route            Route
		victim, namesake string
	}{
		"a Service without a route":    {Route{}, attributed, unrelated},
		"a route of another provider":  {newRoute(Ingresses, "shop-admin/r", "shop-admin/api"), attributed, unrelated},
		"a reference to the Service":   {split("shop-admin/r", "shop/admin-api"), attributed, unrelated},
		"a reference to no Service":    {split("tenant/r", "shop-admin-api/80"), attributed, unrelated},
		"a reference in another guise": {split("tenant/r", "shop/admin--api"), attributed, unrelated},
		"the same name in Traefik":     {split("shop-admin/r", "shop-admin/api"), sameName, sameName},
	} {
		t.Run(name, func(t *testing.T) {
			x := NewIndex(nil)
			deploy(x, "shop/admin-api", "shop-admin/api")
			x.SetRoute(split("shop/r", "shop/admin-api"))
			x.SetRoute(c.route)
			if got := verdict(t, x, "shop/admin-api", ByTraefik, value); got != c.victim {
				t.Errorf("shop: got %q, want %q", got, c.victim)
			}
			if got := verdict(t, x, "shop-admin/api", ByTraefik, value); got != c.namesake {
				t.Errorf("shop-admin: got %q, want %q", got, c.namesake)
			}
		})
	}
}

func TestRoutesOfTenantAreBounded(t *testing.T) {
	x := NewIndex(nil)
	deploy(x, "shop/web", "tenant/web")
	for i := range maxClaims / 4 {
		x.SetRoute(newRoute(HTTPRoutes, fmt.Sprint("tenant/r", i), "shop/web", "tenant/web"))
	}
	if len(x.claims) > maxClaims {
		t.Errorf("the index has %d names", len(x.claims))
	}
	for _, b := range x.Workload("shop", deployment("web")).Backends {
		if b.Unattributed != "" || strings.Contains(b.Pattern, "tenant") {
			t.Errorf("shop has the backend %.200v", b)
		}
	}
	for _, b := range x.Workload("tenant", deployment("web")).Backends {
		if b.Unattributed == "" || strings.Count(b.Pattern, "|") > maxNames {
			t.Errorf("the tenant has the backend %.200v", b)
		}
	}
}
