package simulated

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// send sends a request to the agent of a node as the member from, and returns the response.
func (c *churn) send(from *identity.Source, node, method, path string, grant copies.Grant) (status int, body []byte) {
	c.t.Helper()
	transport := &http.Transport{
		DialContext: c.network.link(netip.Addr{}).dial, DisableKeepAlives: true,
		TLSClientConfig: from.ClientConfig(identity.Peer{Role: identity.Agent, Name: node}),
	}
	req, err := http.NewRequestWithContext(c.t.Context(), method, "https://"+c.nodes[node].at.String()+path, strings.NewReader("{}"))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Rollcall-Grant", string(grant))
	resp, err := transport.RoundTrip(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil {
		c.t.Fatal(err)
	}
	return resp.StatusCode, body
}

// report returns what the agent of a node stores.
func (c *churn) report(node string) (r copies.Report) {
	c.t.Helper()
	status, body := c.send(c.identity(identity.Aggregator, "test"), node, http.MethodGet, copies.Path, "")
	if err := json.Unmarshal(body, &r); err != nil {
		c.t.Fatalf("the report of %s has status %d: %v", node, status, err)
	}
	return r
}

// holders returns the other nodes whose agents have a copy of a node.
func (c *churn) holders(node string) []string {
	c.t.Helper()
	return slices.DeleteFunc(slices.Clone(c.expected.Nodes()), func(name string) bool {
		return name == node || !slices.ContainsFunc(c.report(name).Copies, func(held copies.Copy) bool { return held.Node == node })
	})
}

// grant returns a grant that from has signed.
func (c *churn) grant(from *identity.Source, node, holder string) copies.Grant {
	c.t.Helper()
	g, err := copies.NewGrant(from, node, holder)
	if err != nil {
		c.t.Fatal(err)
	}
	return g
}

// The last holder of node-1 has the true samples, but reports a grant that it has signed itself.
// It also reports a node that has never existed, with the grant for another.
func TestCopyWithoutGrantIsNotTrusted(t *testing.T) {
	t.Parallel()
	withChurn(t, 4, 11, func(c *churn) {
		holders := c.holders("node-1")
		n := c.nodes[holders[0]]
		forged := c.grant(c.identity(identity.Agent, n.name), "node-1", n.name)
		invented := copies.Copy{Node: "node-9", Grant: c.grant(c.identity(identity.Aggregator, "test"), "node-1", n.name)}
		peer := n.handler
		n.answering(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != copies.Path {
				peer.ServeHTTP(w, withoutAttachments(r))
				return
			}
			honest := httptest.NewRecorder()
			r.Method = http.MethodGet // it ignores orders
			peer.ServeHTTP(honest, r)
			var report copies.Report
			if err := json.Unmarshal(honest.Body.Bytes(), &report); err != nil {
				c.t.Error(err)
			}
			report.Copies[0].Grant = forged
			report.Copies = append(report.Copies, copies.Copy{Node: invented.Node, Grant: invented.Grant, History: report.Ring})
			_ = json.NewEncoder(w).Encode(report)
		})
		c.destroy("node-1", holders[1])
		c.restartAggregators()
		c.wait(repairWithin)
		for i, s := range c.check() {
			if len(s.Absent["node-1"]) != 5 || strings.Contains(s.String(), invented.Node) {
				c.t.Errorf("aggregator %d reports %v and lacks %v, want all 5 slots of node-1 lost", i, s, s.Absent)
			}
		}
	})
}

func TestRequestWithoutGrantIsRefused(t *testing.T) {
	t.Parallel()
	withChurn(t, 4, 12, func(c *churn) {
		agent, aggregator := c.identity(identity.Agent, "stranger"), c.identity(identity.Aggregator, "test")
		const blocks = "/peer/v1/blocks?node=node-1"
		for _, source := range []string{"node-1", c.holders("node-1")[0]} {
			valid := c.grant(aggregator, "node-1", "stranger")
			for name, tc := range map[string]struct {
				method, path string
				grant        copies.Grant
				want         int
			}{
				"with a grant":          {http.MethodPost, blocks, valid, http.StatusOK},
				"without a grant":       {http.MethodPost, blocks, "", http.StatusForbidden},
				"for another node":      {http.MethodPost, blocks, c.grant(aggregator, "node-2", "stranger"), http.StatusForbidden},
				"of another holder":     {http.MethodPost, blocks, c.grant(aggregator, "node-1", "node-2"), http.StatusForbidden},
				"signed by the agent":   {http.MethodPost, blocks, c.grant(agent, "node-1", "stranger"), http.StatusForbidden},
				"a query for samples":   {http.MethodGet, "/peer/v1/chunks?node=node-1", valid, http.StatusForbidden},
				"a request for reports": {http.MethodGet, copies.Path, valid, http.StatusForbidden},
				"an order":              {http.MethodPost, copies.Path, valid, http.StatusForbidden},
			} {
				if status, body := c.send(agent, source, tc.method, tc.path, tc.grant); status != tc.want {
					c.t.Errorf("%s, %s: status %d, want %d: %.100q", source, name, status, tc.want, body)
				}
			}
		}
	})
}

// shopOnly implements [query.Rights] for a tenant who may see the pods of shop, and no nodes.
type shopOnly struct{}

func (shopOnly) Nodes(context.Context) (bool, error) { return false, nil }

func (shopOnly) Pods(context.Context, string) (query.Namespaces, error) {
	return query.Namespaces{Names: []string{"shop"}, Hidden: 2}, nil
}

func (shopOnly) Events(context.Context, []string) (query.Namespaces, error) {
	return query.Namespaces{}, nil
}

// A tenant gets its own pods from copies. It learns that history is lost, but not of which node.
func TestTenantsSeeNoMoreFromCopies(t *testing.T) {
	t.Parallel()
	withChurn(t, 7, 13, func(c *churn) {
		holders := c.holders("node-1")
		c.destroy(append(holders, "node-1")...)
		c.wait(repairWithin)
		copied := c.expected.Nodes()[0]
		c.destroy(copied)
		c.wait(repairWithin)
		get := func(path string) (body string, reports string) {
			w := httptest.NewRecorder()
			ctx := query.WithCaller(c.t.Context(), query.NewCaller(shopOnly{}))
			c.all[0].ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			var r struct{ Coverage, Warnings, Infos, Error json.RawMessage }
			if err := json.Unmarshal(w.Body.Bytes(), &r); err != nil {
				c.t.Fatalf("%s: %v", path, err)
			}
			return w.Body.String(), fmt.Sprintf("%s %s %s %s", r.Coverage, r.Warnings, r.Infos, r.Error)
		}
		during := fmt.Sprintf("start=%d&end=%d", c.epoch, c.epoch+60)
		promQL := func(expr string) string {
			return "/api/v1/query_range?step=15&" + during + "&query=" + url.QueryEscape(expr)
		}
		for path, want := range map[string]string{
			"/api/v1/pod?" + during:                                       "web-" + copied,
			"/api/v1/pod/shop?" + during:                                  "web-" + copied,
			"/api/v1/namespace?" + during:                                 `"shop"`,
			promQL(`container_memory_working_set_bytes`):                  "web-" + copied,
			promQL(`sum by (pod) (container_memory_working_set_bytes)`):   "web-" + copied,
			"/strict" + promQL(`sum(container_memory_working_set_bytes)`): "lost",
		} {
			body, reports := get(path)
			if !strings.Contains(body, want) || !strings.Contains(reports, "lost") {
				c.t.Errorf("%s lacks %s, or does not report the loss: %s", path, want, body)
			}
			if strings.Contains(body, "job-") || strings.Contains(body, "batch") || strings.Contains(reports, "node-") {
				c.t.Errorf("%s shows too much: %s", path, body)
			}
		}
		for _, path := range []string{
			"/api/v1/node?" + during, "/api/v1/pod/batch?" + during, promQL("node_memory_working_set_bytes"), promQL("kube_node_status_capacity"), promQL("up"),
		} {
			if body, _ := get(path); strings.Contains(body, "node-") {
				c.t.Errorf("%s shows too much: %s", path, body)
			}
		}
		for _, route := range []string{"/api/v1/node/%s?", "/api/v1/pod?node=%s&"} {
			_, unknown := get(fmt.Sprintf(route, "node-9") + during)
			for _, node := range []string{"node-1", copied} {
				if _, got := get(fmt.Sprintf(route, node) + during); got != unknown {
					c.t.Errorf("%s reveals that %s has existed: %s, but %s for an unknown node", route, node, got, unknown)
				}
			}
		}
	})
}

// The copies of node-1 have the newest slot, and the new aggregators have no values of their own.
func TestNewestValuesNeverComeFromACopy(t *testing.T) {
	t.Parallel()
	withChurn(t, 3, 14, func(c *churn) {
		pod := fmt.Sprintf("shop/web-node-1-%d", c.epoch+1)
		c.expect(pod, "app …")
		c.terminate("node-1")
		c.restartAggregators()
		c.wait(2 * time.Second)
		c.expect("node-1", "none: …")
		c.expect(pod, "none: …")
		for _, a := range c.all {
			if r := a.get("/api/v1/node?latest=true"); len(r.Nodes) != 2 || len(r.Coverage.Missing) != 1 {
				c.t.Errorf("the newest values of nodes: %s", r.Body)
			}
			if r := a.get("/api/v1/pod/" + pod + "?latest=true"); len(r.Pods) > 0 {
				c.t.Errorf("the newest values of the pod: %s", r.Body)
			}
		}
		c.wait(repairWithin)
		c.checkWhole("node-1")
	})
}
