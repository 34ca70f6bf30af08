package cluster

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/apiserver"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/enrol"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// enrolWrite limits the time to sign a certificate, including the API server's token review.
	enrolWrite = 15 * time.Second
	// rosterWait is how long an enrolment waits for the roster of an aggregator that has just
	// started. It checks the roster every rosterPoll.
	rosterWait, rosterPoll = 2 * time.Second, 50 * time.Millisecond
)

// enrolmentServer returns the server of --enrol-listen. Agents request certificates from it. Other
// aggregators read its change logs when they start, the IDs of its gossip keys to rotate them, and whether it
// reaches the API server.
func (c *connection) enrolmentServer(ctx context.Context, b app.Backend) (obs.Server, error) {
	listener, err := b.Listen(ctx, "--enrol-listen", c.flags.enrolListen)
	if err != nil {
		return obs.Server{}, err
	}
	tokens := enrol.NewTokens(c.kube.AuthenticationV1().TokenReviews(), c.flags.namespace, c.flags.account)
	agentOf := func(ctx context.Context, node string) netip.AddrPort { return c.agentOf(ctx, node, b.Settled) }
	mux := http.NewServeMux()
	mux.Handle("/", enrol.Handler(tokens, c.keeper, agentOf, c.env.Log, c.env.Registry))
	mux.Handle("GET "+changelog.HandoverPath, b.Handover)
	mux.Handle("GET "+apiserver.Path, b.APIServer)
	mux.HandleFunc("GET "+debug.KeysPage, func(w http.ResponseWriter, r *http.Request) {
		// EnrolmentConfig accepts client certificates only from aggregators.
		if len(r.TLS.PeerCertificates) == 0 {
			http.Error(w, "aggregators only", http.StatusForbidden)
			return
		}
		b.Survey.ServeOwn(w, r)
	})
	return obs.Server{
		Name: "enrolment", Listener: listener, TLS: c.env.Identity.EnrolmentConfig(identity.Aggregator), Handler: mux, WriteTimeout: enrolWrite,
	}, nil
}

// agentOf returns the address of a node's running agent, or the zero value. During an update, the
// agent that enrols takes over from that one.
func (c *connection) agentOf(ctx context.Context, node string, settled func() error) (at netip.AddrPort) {
	_ = wait.PollUntilContextTimeout(ctx, rosterPoll, rosterWait, true, func(context.Context) (bool, error) {
		if m, state := c.env.Roster().Lookup(identity.Agent, node); state == roster.Alive {
			at = netip.AddrPortFrom(m.Addr, m.PeerPort)
			return true, nil
		}
		return settled() == nil, nil
	})
	return at
}
