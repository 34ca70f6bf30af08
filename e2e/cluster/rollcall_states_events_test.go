package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// An event is one of /api/v1/event.
type event struct {
	Type, Kind, Namespace, Name, Container, Node string
	Reason, Detail, Message                      string
}

// matches reports whether e has all fields that are set in want. The message is a substring.
func (e event) matches(want event) bool {
	for _, pair := range [][2]string{
		{e.Type, want.Type}, {e.Kind, want.Kind}, {e.Namespace, want.Namespace}, {e.Name, want.Name},
		{e.Container, want.Container}, {e.Node, want.Node}, {e.Reason, want.Reason}, {e.Detail, want.Detail},
	} {
		if pair[1] != "" && pair[0] != pair[1] {
			return false
		}
	}
	return strings.Contains(e.Message, want.Message)
}

// countEvents returns the number of events that match.
func countEvents(all []event, want event) int {
	return len(slices.DeleteFunc(slices.Clone(all), func(e event) bool { return !e.matches(want) }))
}

// listEvents returns the events since the start of the story. The address ends in ? or &.
func (w *witness) listEvents(client *http.Client, address, token string) []event {
	w.Helper()
	var r struct {
		answer
		Events []event
	}
	address += fmt.Sprintf("timeout=50s&limit=1000&start=%d&end=%d", w.start.Unix(), time.Now().Unix())
	if err := getJSON(w.Context(), client, address, token, &r); err != nil {
		w.Fatal(err)
	}
	if !r.Coverage.Complete {
		w.Errorf("%s: coverage %+v", address, r.Coverage)
	}
	return r.Events
}

// events checks the events of the story, and the parameters that select them.
func (w *witness) events() {
	list := func(path string) []event { return w.listEvents(plainClient(), w.url+"/api/v1/event"+path, "") }
	all := list("?")
	once := []event{
		{Type: "rollout", Kind: "Deployment", Name: "web"},
		{Type: "rollout", Kind: "Deployment", Name: "leak"},
		{Type: "eviction", Name: "shared"},
		{Type: "failure", Container: "work", Detail: "exit code 2"},
	}
	if w.lost {
		once = append(once, event{Type: "node_lost", Name: w.doomed.Name}, event{Type: "node_deleted", Name: w.doomed.Name})
	}
	for _, want := range once {
		if n := countEvents(all, want); n != 1 {
			w.Errorf("%d events like %+v, want one", n, want)
		}
	}
	kill := event{Type: "oom_kill", Name: w.killed, Container: "hold", Node: w.doomed.Name, Detail: "memory limit 32Mi"}
	for _, want := range []event{
		kill,
		{Type: "restart", Name: "stuck", Container: "prepare"},
		{Type: "warning", Name: w.killed, Reason: "BackOff", Message: "restarting failed container"},
		{Type: "warning", Name: "pending", Reason: "FailedScheduling", Message: "Insufficient cpu"},
		{Type: "warning", Namespace: "default", Name: "private", Reason: "FailedScheduling"},
		{Type: "warning", Kind: "Job", Name: "fails", Reason: "BackoffLimitExceeded"},
	} {
		if countEvents(all, want) == 0 {
			w.Errorf("no event like %+v", want)
		}
	}
	// The runtime sometimes reports a kill as a plain error. Each run ends once, and so may the last.
	ends := countEvents(all, kill) + countEvents(all, event{Type: "restart", Name: w.killed})
	restarts := int(w.value(w.prometheus, fmt.Sprintf(`max_over_time(kube_pod_container_status_restarts_total{pod=%q}[%s])`, w.killed, w.whole())))
	if ends != restarts && ends != restarts+1 {
		w.Errorf("%d kills for %d restarts", ends, restarts)
	}
	if w.Failed() {
		w.Logf("events: %+v", all)
	}

	for path, want := range map[string]event{
		"/shop?":                                        {Namespace: "shop"},
		"/shop?pod=" + w.killed + "&":                   {Name: w.killed},
		"?node=" + w.doomed.Name + "&":                  {Node: w.doomed.Name},
		"/shop?workload=Deployment/leak&type=oom_kill&": kill,
	} {
		// A warning may recur between two requests, which begins a new entry every ten minutes.
		if got := list(path); countEvents(got, want) != len(got) || len(got) < countEvents(all, want) {
			w.Errorf("%s: want the %d events like %+v, got %+v", path, countEvents(all, want), want, got)
		}
	}
}

// tenantClient returns a client for the port 8443 of an aggregator.
func (e *env) tenantClient() *http.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(e.kubectl(nil, "get", "configmap", "--namespace", rollcall, "rollcall-trust", "--output", `jsonpath={.data.anchor\.crt}`)))
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		TLSClientConfig:   &tls.Config{RootCAs: roots, ServerName: serviceOfRollcall + "." + rollcall + ".svc"},
		DisableKeepAlives: true,
	}}
}

// tenants checks that a tenant gets the events of its namespace, and their messages only with the
// right to read events.
func (w *witness) tenants() {
	client := w.tenantClient()
	address := "https://" + w.ip + ":8443/api/v1/event"
	for account, mayRead := range map[string]bool{"viewer": true, "reader": false} {
		token := strings.TrimSpace(w.kubectl(nil, "create", "token", "--namespace=shop", account))
		for _, path := range []string{"?", "/shop?"} {
			all := w.listEvents(client, address+path, token)
			if countEvents(all, event{Type: "oom_kill"}) == 0 || countEvents(all, event{Name: "pending", Reason: "FailedScheduling"}) == 0 {
				w.Errorf("%s, %s: events are missing from %+v", account, path, all)
			}
			for _, e := range all {
				if e.Namespace != "shop" || (e.Message != "") != (mayRead && e.Type == "warning") {
					w.Errorf("%s, %s: %+v", account, path, e)
				}
			}
		}
		if err := expect(w.Context(), client, address+"/default", token, http.StatusForbidden); err != nil {
			w.Errorf("%s: %v", account, err)
		}
	}
}
