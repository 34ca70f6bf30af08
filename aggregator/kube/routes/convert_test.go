package routes

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
)

func TestConvertCustom(t *testing.T) {
	for name, c := range map[string]struct {
		resource   serving.Resource
		spec, want string
	}{
		"parents": {
			serving.HTTPRoutes, `{parentRefs: [{name: a, sectionName: x}, {name: a}, {namespace: edge, name: b}, {kind: Service, name: c}]}`,
			"[edge/b shop/a] []",
		},
		"backends": {
			serving.HTTPRoutes, `{rules: [{}, {backendRefs: [{name: a, port: 80, weight: 0}, {group: x.io, kind: Bucket, name: b}]}]}`,
			"[] [{ []} { [{shop a 80 true} {shop   false}]}]",
		},
		"the old group": {serving.OldIngressRoutes, `{routes: [{match: m, services: [{name: a, port: http}]}]}`, "[] [{m [{shop a http false}]}]"},
		"a long name":   {serving.IngressRoutes, `{routes: [{services: [{name: ` + strings.Repeat("a", 64) + `}]}]}`, "[] [{ [{shop   false}]}]"},
		"mirroring": {
			serving.TraefikServices, `{mirroring: {name: a, port: 80, mirrors: [{name: b, port: 81}]}}`,
			"[] [{ [{shop b 81 false} {shop a 80 false} {shop   false} {shop   false}]}]",
		},
		"malformed": {serving.IngressRoutes, `{routes: [7]}`, "[] []"},
		"no spec":   {serving.HTTPRoutes, `null`, "[] []"},
	} {
		t.Run(name, func(t *testing.T) {
			var u unstructured.Unstructured
			if err := yaml.Unmarshal([]byte("{metadata: {namespace: shop}, spec: "+c.spec+"}"), &u.Object); err != nil {
				t.Fatal(err)
			}
			r := convertCustom(c.resource, &u)
			if got := fmt.Sprint(r.Gateways, r.Rules); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestNamespacesThatCount(t *testing.T) {
	feed := Services(nil, []string{"shop-admin"})
	for namespace, want := range map[string]bool{"shop-admin": true, "shop": true, "shop-admin-eu": true, "sho": false, "shop-admins": false, "bank": false} {
		if got := feed.counts(namespace); got != want {
			t.Errorf("%s: got %v, want %v", namespace, got, want)
		}
	}
}
