package client

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// Through returns a transport that queries aggregators through an API server.
// It ignores the host of a request's URL. at is the API server's URL of
// [apiv1.ThroughPath].
//
// The transport sends a query as a list request for the nodes or pods
// concerned, which the API server authorizes and audits. It retries at the
// discovery path if the API server forbids that list, as for a tenant's query
// about all namespaces. It also retries there if the aggregator is too old to
// support list requests.
func Through(at *url.URL, transport http.RoundTripper) http.RoundTripper {
	return through{at, transport}
}

type through struct {
	at        *url.URL
	transport http.RoundTripper
}

// RoundTrip implements [http.RoundTripper].
func (t through) RoundTrip(r *http.Request) (*http.Response, error) {
	history := url.Values{apiv1.ThroughParameter: {r.URL.RequestURI()}}.Encode()
	if list := listOf(r.URL); list != "" && r.Method == http.MethodGet {
		// An older aggregator returns the list itself, which the limit keeps
		// short.
		resp, err := t.send(r, list, history+"&limit=1")
		if err != nil || resp.Header.Get(apiv1.ThroughHeader) != "" || resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusForbidden {
			return resp, err
		}
		resp.Body.Close()
	}
	return t.send(r, "", history)
}

// send sends a request to a path below [apiv1.ThroughPath], with another query.
func (t through) send(r *http.Request, below, query string) (*http.Response, error) {
	passedOn, to := r.Clone(r.Context()), *t.at
	to.Path, to.RawQuery = to.Path+below, query
	passedOn.URL, passedOn.Host = &to, ""
	return t.transport.RoundTrip(passedOn)
}

// route matches the routes about nodes and pods. Its groups are the route and the first name.
var route = regexp.MustCompile(`^/api/v1/(node|pod|namespace|workload|event|problem|health|capacity|volume|growth|top|retention|alerts|rules|silences|targets)(?:/([^/]+).*)?$`)

// listOf returns the list of metrics.k8s.io that covers a query, or "" if there is none.
func listOf(u *url.URL) string {
	m := route.FindStringSubmatch(u.Path)
	if m == nil {
		return ""
	}
	kind, namespace := m[1], m[2]
	if kind == "top" {
		kind, namespace = strings.TrimSuffix(m[2], "s"), u.Query().Get("namespace")
	}
	if kind == "growth" {
		namespace = commonNamespace(u.Query().Get("pods"))
	}
	if kind == "alerts" || kind == "rules" || kind == "silences" || kind == "targets" {
		kind, namespace = "problem", u.Query().Get("namespace")
	}
	switch {
	case kind == "node":
		return "/nodes"
	case strings.Contains(namespace, "/"):
		return ""
	case namespace != "":
		return "/namespaces/" + namespace + "/pods"
	case kind == "event" || kind == "problem" || kind == "volume":
		return "" // they concern both nodes and pods
	}
	return "/pods"
}

// commonNamespace returns the namespace of pods such as shop/cart-0,shop/cart-1, or "" if they have several.
func commonNamespace(pods string) string {
	namespace, _, _ := strings.Cut(pods, "/")
	if strings.Count(pods, ",") != strings.Count(pods, ","+namespace+"/") {
		return ""
	}
	return namespace
}
