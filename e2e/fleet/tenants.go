package main

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const tenantsPort = 8443

// tenantsHandler stands in for the authenticated port. A caller's token is the name of the one
// namespace that it may see.
func tenantsHandler(b app.Backend) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, pattern := b.Public.Handler(r); pattern != "" {
			b.Public.ServeHTTP(w, r)
			return
		}
		all := b.Snapshot.Current(r.Context()).Namespaces()
		own, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
		if !slices.Contains(all, own) {
			w.Header().Set("WWW-Authenticate", "Bearer")
			apiv1.Refuse(w, query.Errorf(apiv1.Unauthorized, "send a namespace's name as the token"))
			return
		}
		b.Routes.ServeHTTP(w, r.WithContext(query.WithCaller(r.Context(), query.NewCaller(tenant{own, len(all) - 1}))))
	})
}

// A tenant may see the pods of a namespace, and not those of others.
type tenant struct {
	own    string
	others int
}

// Nodes implements [query.Rights], as Pods and Events do.
func (tenant) Nodes(context.Context) (bool, error) { return false, nil }

func (t tenant) Pods(_ context.Context, namespace string) (query.Namespaces, error) {
	if namespace != "" && namespace != t.own {
		return query.Namespaces{}, nil
	}
	return query.Namespaces{Names: []string{t.own}, Hidden: t.others}, nil
}

func (t tenant) Events(context.Context, []string) (query.Namespaces, error) {
	return query.Namespaces{Names: []string{t.own}}, nil
}
