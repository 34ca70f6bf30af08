package app

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// loadIdentity reads the aggregator's certificate from files. With an authority it returns an
// empty source, which the authority fills later. That of a standalone aggregator stays empty.
func loadIdentity(cfg Config, log *slog.Logger, reg prometheus.Registerer) (*identity.Source, error) {
	if cfg.Authority || cfg.Standalone {
		return identity.New(identity.Peer{Role: identity.Aggregator, Name: cfg.Name}, log, reg), nil
	}
	id, err := identity.Load(cfg.Identity, log, reg)
	if err != nil {
		return nil, err
	}
	if self := id.Self(); self.Role != identity.Aggregator {
		return nil, fmt.Errorf("--tls-cert-file %s is the certificate of %v, which agents reject; it needs the URI SAN rollcall://aggregator/NAME", cfg.Identity.Cert, self)
	}
	return id, nil
}

// newSurvey returns the survey of the gossip keys of this aggregator and the other members.
func newSurvey(members *membership, peers aggregatorClient, client *agents.Client) *debug.Survey {
	fetch := func(ctx context.Context, m roster.Member) (*http.Response, error) {
		if m.Role == identity.Agent {
			return client.Debug(ctx, m.Name, "keys", "")
		}
		return peers.get(ctx, m, debug.KeysPage)
	}
	return &debug.Survey{
		Self: identity.Peer{Role: identity.Aggregator, Name: members.cfg.Name}, Own: members.gossip.keyIDs,
		Roster: func() debug.Members { return members.gossip.snapshot() }, Expected: members.expected.Nodes, Fetch: fetch,
	}
}

// An aggregatorClient sends requests to the enrolment port of other aggregators.
type aggregatorClient struct {
	id   *identity.Source
	dial func(ctx context.Context, network, addr string) (net.Conn, error) // nil means a net.Dialer
}

func (c aggregatorClient) get(ctx context.Context, m roster.Member, path string) (*http.Response, error) {
	at := net.JoinHostPort(m.Addr.String(), strconv.Itoa(int(m.PeerPort)))
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+at+path, nil)
	if err != nil {
		return nil, err
	}
	// Such requests are rare, so the connection is not kept.
	transport := &http.Transport{DialContext: c.dial, TLSClientConfig: c.id.ClientConfig(m.Peer()), TLSHandshakeTimeout: obs.DefaultReadHeaderTimeout, DisableKeepAlives: true}
	return transport.RoundTrip(req)
}
