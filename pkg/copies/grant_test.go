package copies_test

import (
	"crypto/x509"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
)

// newAuthority returns a function that issues identities under a new CA.
func newAuthority(t *testing.T) func(identity.Role) *identity.Source {
	t.Helper()
	authority, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(authority.Cert)
	return func(role identity.Role) *identity.Source {
		peer := identity.Peer{Role: role, Name: "member"}
		cert, err := authority.IssueInMemory(peer)
		if err != nil {
			t.Fatal(err)
		}
		id := identity.New(peer, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err := id.Install(cert, roots); err != nil {
			t.Fatal(err)
		}
		return id
	}
}

func TestGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := newAuthority(t), newAuthority(t)
		grant := func(id *identity.Source) copies.Grant {
			g, err := copies.NewGrant(id, "node", "holder")
			if err != nil {
				t.Fatal(err)
			}
			return g
		}
		verifier, valid, now := ours(identity.Agent), grant(ours(identity.Aggregator)), time.Now()
		for name, c := range map[string]struct {
			grant        copies.Grant
			node, holder string
		}{
			"empty":              {"", "node", "holder"},
			"truncated":          {valid[:len(valid)/2], "node", "holder"},
			"another time":       {valid[:9] + "_" + valid[10:], "node", "holder"},
			"another node":       {valid, "other", "holder"},
			"another holder":     {valid, "node", "other"},
			"signed by an agent": {grant(ours(identity.Agent)), "node", "holder"},
			"another CA":         {grant(theirs(identity.Aggregator)), "node", "holder"},
		} {
			if _, err := c.grant.Verify(verifier, c.node, c.holder); err == nil {
				t.Errorf("%s: the grant was accepted", name)
			}
		}
		time.Sleep(20 * 365 * 24 * time.Hour) // the signer's certificate expires
		if issued, err := valid.Verify(verifier, "node", "holder"); err != nil || !issued.Equal(now) {
			t.Errorf("Verify = %v, %v; want %v", issued, err, now)
		}
	})
}
