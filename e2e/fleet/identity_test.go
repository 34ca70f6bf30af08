package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// The peer API answers aggregators of this fleet and nobody else; who is
// refused is counted.
func TestPeerAPIRefusesStrangers(t *testing.T) {
	t.Parallel()
	r := startFleet(t, 44, Config{Nodes: 2, Pods: 5, Resolution: defaultSlots})
	other, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	issue := func(a *identitytest.Authority, p identity.Peer, opts ...identitytest.Option) identity.Files {
		f, err := a.Issue(p, opts...)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	stranger := identity.Peer{Role: identity.Aggregator, Name: "stranger"}
	cases := []struct {
		name   string
		files  identity.Files
		reason string // "" is accepted
	}{
		{"an aggregator", issue(r.authority, stranger), ""},
		{"no certificate", identity.Files{}, "no_certificate"},
		{"another node's agent", issue(r.authority, identity.Peer{Role: identity.Agent, Name: "node-2"}), "wrong_role"},
		{"an aggregator of another CA", issue(other, stranger), "untrusted"},
		{"an expired aggregator", issue(r.authority, identity.Peer{Role: identity.Aggregator, Name: "old"}, identitytest.Expired()), "expired"},
	}
	n := r.nodes[0]
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			url := "https://" + n.cfg.PeerListen + wire.ChunksPath + "?from=0&to=1"
			err, tries := askPeer(t, r.Fleet, url, c.files), 1
			// Whoever still writes when an agent hangs up may be told of that before the reason
			// is read.
			for ; tries < 20 && (errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)); tries++ {
				err = askPeer(t, r.Fleet, url, c.files)
			}
			if (err == nil) != (c.reason == "") {
				t.Fatalf("asking: %v", err)
			}
			if c.reason == "" {
				return
			}
			// Agents pass the handshake, because holders fetch history.
			if !identity.Unauthorized(err) && (c.reason != "wrong_role" || !errors.Is(err, errForbidden)) {
				t.Errorf("%v does not count as unauthorized", err)
			}
			if count := refused(t, n.cfg.MetricsListen, c.reason); count != tries {
				t.Errorf("%d refused as %s, want %d", count, c.reason, tries)
			}
		})
	}
}

// refused returns how many handshakes a process has refused for a reason, by its
// metrics.
func refused(t *testing.T, listen, reason string) int {
	t.Helper()
	counter := `rollcall_identity_refused_total{reason="` + reason + `"} `
	_, rest, _ := strings.Cut(body(t, "http://"+listen+"/metrics"), counter)
	value, _, _ := strings.Cut(rest, "\n")
	count, err := strconv.Atoi(value)
	if err != nil {
		t.Fatalf("%s: %v", counter, err)
	}
	return count
}

var errForbidden = errors.New("status 403")

// askPeer sends a request to an agent with the certificate in files.
func askPeer(t *testing.T, f *Fleet, url string, files identity.Files) error {
	t.Helper()
	ca, err := os.ReadFile(f.authority.CA())
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	// What is tested is whom the agent accepts; its own certificate has no IP.
	cfg := &tls.Config{RootCAs: pool, InsecureSkipVerify: true}
	if files.Cert != "" {
		cert, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			t.Fatal(err)
		}
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil }
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
	resp, err := web.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return err
	}
	if resp.StatusCode == http.StatusForbidden {
		return errForbidden
	}
	if resp.StatusCode != http.StatusOK {
		t.Errorf("status %d", resp.StatusCode)
	}
	return nil
}

// Whoever answers at a node's address with another node's certificate is not
// believed: the node is missing as unauthorized, and the others are there.
func TestImpostorAtANodesAddress(t *testing.T) {
	t.Parallel()
	r := startFleet(t, 45, Config{Nodes: 3, Pods: 5, Resolution: defaultSlots})
	victim, liar := r.nodes[1], r.nodes[2]
	r.order("/nodes/node-2/agent?action=stop")

	// The gossip key is all that it takes to be in the roster as node-2.
	member := victim.cfg.Roster
	member.Name, member.Role, member.PeerPort = victim.name, identity.Agent, 9810
	gossip, err := roster.Start(t.Context(), member, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := gossip.Kill(); err != nil {
			t.Error(err)
		}
	}()
	cert, err := tls.LoadX509KeyPair(liar.cfg.Identity.Cert, liar.cfg.Identity.Key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", victim.cfg.PeerListen)
	if err != nil {
		t.Fatal(err)
	}
	impostor := httptest.NewUnstartedServer(http.NotFoundHandler())
	if err := impostor.Listener.Close(); err != nil {
		t.Fatal(err)
	}
	impostor.Listener = l
	impostor.Config.ErrorLog = log.New(io.Discard, "", 0)
	impostor.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	impostor.StartTLS()
	defer impostor.Close()

	r.eventually("node-2 is unauthorized", func() bool {
		_, a := ask(t, r.url()+"/api/v1/node?window=1m")
		return a.Coverage.outcome("node-2") == "unauthorized" && a.Coverage.Answered == 2
	})
	if refused(t, r.aggregators[0].cfg.MetricsListen, "wrong_name") == 0 {
		t.Error("the aggregator has not counted the impostor")
	}
}
