package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// teams are service accounts that may see one namespace each, nodes, or nothing. A RoleBinding
// is all that a team needs.
const teams = `
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: team, namespace: usage}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: platform, namespace: usage}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: operator, namespace: usage}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: stranger, namespace: usage}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: leaver, namespace: usage}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: team, namespace: usage}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rollcall-metrics-reader}
  subjects: [{kind: ServiceAccount, name: team, namespace: usage}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: leaver, namespace: usage}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: ServiceAccount, name: leaver, namespace: usage}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: platform, namespace: kube-system}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rollcall-metrics-reader}
  subjects: [{kind: ServiceAccount, name: platform, namespace: usage}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata: {name: operator}
  rules: [{apiGroups: [metrics.k8s.io], resources: [nodes], verbs: [list]}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: operator}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: operator}
  subjects: [{kind: ServiceAccount, name: operator, namespace: usage}]
`

// whoSees asks for history as several teams do, through the API server and past it.
func (u *usage) whoSees() {
	u.kubectl([]byte(teams), "apply", "-f", "-")
	aggregator := u.stayingAggregator()
	ways := map[string]func(string) string{
		"directly":               func(path string) string { return "https://" + aggregator.Status.PodIP + ":8443" + path },
		"through the API server": func(path string) string { return u.c.REST.Host + groupVersion + "?history=" + url.QueryEscape(path) },
	}
	client := u.caller(nil)
	tokens := map[string]string{}
	for _, name := range []string{"team", "platform", "operator", "stranger", "leaver"} {
		tokens[name] = u.token(name, "")
	}
	const (
		nodes, pods, ofUsage = "/api/v1/node?latest=true", "/api/v1/pod?latest=true", "/api/v1/pod/usage?latest=true"
		inUsage, inSystem    = `"namespace":"usage"`, `"namespace":"kube-system"`
	)
	count := "/api/v1/query?query=" + url.QueryEscape("count by (namespace) (container_memory_working_set_bytes)")
	for _, tt := range []struct {
		who, path string
		status    int
		has, not  []string
	}{
		{"team", pods, 200, []string{inUsage, "namespaces are not yours to see"}, []string{inSystem, `"namespace":"rollcall"`}},
		{"team", count, 200, []string{inUsage}, []string{inSystem, `"namespace":"rollcall"`}},
		{"team", nodes, 200, []string{`"nodes":[]`}, []string{"node-1", "node-2", "node-3"}},
		{"team", ofUsage, 200, []string{inUsage}, nil},
		{"team", "/api/v1/pod/kube-system", 403, nil, []string{"node-"}},
		{"team", "/api/v1/pod/nowhere", 403, nil, []string{"node-"}},
		{"platform", pods, 200, []string{inSystem}, []string{inUsage}},
		{"platform", count, 200, []string{inSystem}, []string{inUsage}},
		{"platform", ofUsage, 403, nil, nil},
		{"operator", nodes, 200, []string{"node-1", "node-2", "node-3"}, nil},
		{"operator", pods, 200, []string{`"pods":[]`}, []string{inUsage, inSystem}},
		{"operator", count, 200, nil, []string{inUsage, inSystem}},
		{"stranger", pods, 200, []string{`"pods":[]`, "no namespace is yours to see"}, []string{inUsage, inSystem, "node-"}},
		{"stranger", nodes, 200, []string{`"nodes":[]`}, []string{"node-"}},
		{"leaver", ofUsage, 200, []string{inUsage}, nil},
	} {
		for way, address := range ways {
			u.eventually(fmt.Sprintf("%s asks %s for %s", tt.who, way, tt.path), func(ctx context.Context) error {
				status, said, err := send(ctx, client, address(tt.path), tokens[tt.who])
				if err != nil {
					return err
				}
				for _, text := range tt.not {
					if strings.Contains(said, text) {
						u.Errorf("%s finds %s %s by %s: %.500s", tt.who, text, way, tt.path, said)
					}
				}
				for _, text := range tt.has {
					if !strings.Contains(said, text) {
						return fmt.Errorf("no %s in %d %.500s", text, status, said)
					}
				}
				if status != tt.status {
					return fmt.Errorf("%d, want %d: %.500s", status, tt.status, said)
				}
				return nil
			})
		}
	}

	u.kubectl(nil, "delete", "rolebinding", "leaver", "--namespace", usageNamespace)
	gone := time.Now()
	for way, address := range ways {
		u.eventually("the leaver sees nothing more "+way, func(ctx context.Context) error {
			status, said, err := send(ctx, client, address(ofUsage), tokens["leaver"])
			if err == nil && status != http.StatusForbidden {
				err = fmt.Errorf("%d %.100s", status, said)
			}
			return err
		})
	}
	u.Logf("a binding that was deleted had no effect after %v", time.Since(gone).Round(time.Second))

	// Of these nobody is told anything. The API server refuses them itself.
	const refusals = `rollcall_history_callers_total{result="refused"}`
	before := u.metric(aggregator, refusals)
	master := http.Header{"X-Remote-User": {"admin"}, "X-Remote-Group": {"system:masters"}}
	bearer := func(token string) http.Header { return http.Header{"Authorization": {"Bearer " + token}} }
	refused := []struct {
		who    string
		client *tls.Certificate
		header http.Header
	}{
		{"nobody", nil, nil},
		{"an expired token", nil, bearer(u.forged(tokens["team"], func(claims map[string]any) { claims["exp"] = time.Now().Add(-time.Minute).Unix() }))},
		{"a token for another audience", nil, bearer(u.token("team", "rollcall"))},
		{"a foreign token", nil, bearer(tokens["team"][:len(tokens["team"])-8] + "AAAAAAAA")},
		{"the API server's headers", nil, master},
		{"another client of the front proxy's CA, with headers", u.other("somebody-else"), master},
	}
	for _, tt := range refused {
		u.judged(tt.who, ways["directly"](pods), u.caller(tt.client), tt.header, unknown)
	}
	if got := u.metric(aggregator, refusals) - before; got != float64(len(refused)) {
		u.Errorf("%v were counted as refused, want %d", got, len(refused))
	}
	for _, tt := range refused[:4] {
		u.judged(tt.who+", through the API server", ways["through the API server"](pods), client, tt.header, anonymous)
	}
}

// withoutAPIServer stops the API server until its reviews have expired. Until then, a team gets
// its history. An administrator with a certificate needs no review.
func (u *usage) withoutAPIServer() {
	u.kubectl([]byte(teams), "apply", "-f", "-")
	client, address := u.caller(nil), "https://"+u.aggregator().Status.PodIP+":8443/api/v1/pod/usage?latest=true"
	admin, podMetrics := u.caller(u.pair("admin")), "https://"+u.aggregator().Status.PodIP+":8443"+groupVersion+"/pods"
	const answer = `"namespace":"usage"`
	answers := func(token string) {
		u.Helper()
		u.eventually("a team gets an answer", func(ctx context.Context) error {
			return expect(ctx, client, address, token, http.StatusOK, answer)
		})
	}
	answers(u.token("team", ""))

	// Of another token nothing is known yet.
	token := u.token("team", "")
	known := time.Now()
	if err := expect(u.Context(), client, address, token, http.StatusOK, answer); err != nil {
		u.Fatal(err)
	}
	// The API server is down for the second half of that minute.
	select {
	case <-time.After(30 * time.Second):
	case <-u.Context().Done():
	}
	u.c.StopAPIServer()
	u.judged("an admin, while the API server is stopped", podMetrics, admin, nil, allowed)
	answered := 0
	u.eventually("the team is not known any more", func(ctx context.Context) error {
		status, said, err := send(ctx, client, address, token)
		switch {
		case err != nil:
			return err
		case status == http.StatusOK && strings.Contains(said, answer):
			answered++
			return errors.New("it gets answers")
		case status != http.StatusServiceUnavailable || !strings.Contains(said, "the API server cannot review"):
			u.Errorf("%d %.500s", status, said)
		case time.Since(known) < time.Minute:
			u.Errorf("%v after it was known: %d %.500s", time.Since(known), status, said)
		}
		return nil
	})
	u.Logf("without the API server, a team got %d answers, and none %v after it was known", answered, time.Since(known).Round(time.Second))
	if err := u.c.StartAPIServer(u.Context()); err != nil {
		u.Fatal(err)
	}
	answers(token)
	u.believed(u.c.Nodes...)
	u.eventually("the APIService is available", func(ctx context.Context) error { return u.available(ctx, serviceOfRollcall) })
	u.eventually("all values", u.all)
}
