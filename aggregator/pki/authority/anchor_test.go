package authority

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/enrol"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const oneDay = 24 * time.Hour

// anchorBundle returns what the manual has clients copy.
func (s *store) anchorBundle() string { return s.configMaps[TrustConfigMap].Data[anchorBundleKey] }

func poolOf(bundle string) *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(bundle))
	return pool
}

// serve reconciles, and returns the certificate of the authenticated port.
func serve(t *testing.T, k *Keeper) tls.Certificate {
	t.Helper()
	if err := k.reconcile(t.Context(), time.Now()); err != nil {
		t.Fatal(err)
	}
	cert, err := k.ServingCertificate()
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

// serveReleased is like serve, for an aggregator of 9bb9f453. That release changes only one key of each object.
func serveReleased(t *testing.T, s *store) tls.Certificate {
	t.Helper()
	k, id := keeper(s, "released")
	var authorities []*identity.Authority
	err := update(t.Context(), secretStore{s}, AuthoritySecret, "authorities.pem", func(content []byte) ([]byte, error) {
		found, err := identity.ParseAuthorities(content)
		if err != nil {
			return nil, err
		}
		if authorities, _, err = renewAuthorities(found, "rollcall", time.Now()); err != nil {
			return nil, err
		}
		return identity.EncodeAuthorities(authorities)
	}, k.log)
	if err != nil {
		t.Fatal(err)
	}
	if err := k.publish(t.Context(), cas{authorities: authorities}); err != nil {
		t.Fatal(err)
	}
	if err := k.certify(cas{authorities: authorities}, time.Now()); err != nil {
		t.Fatal(err)
	}
	cert, err := id.Certificate()
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

// verify returns the result of a client that trusts bundle.
func verify(served tls.Certificate, bundle string) error {
	intermediates := x509.NewCertPool()
	for _, der := range served.Certificate[1:] {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		intermediates.AddCert(cert)
	}
	_, err := served.Leaf.Verify(x509.VerifyOptions{DNSName: apiName, Roots: poolOf(bundle), Intermediates: intermediates})
	return err
}

// A span is the first and the last day on which something held.
type span struct{ first, last int }

func (s *span) add(day int) {
	if s.first == 0 {
		s.first = day
	}
	s.last = day
}

func TestFiveYears(t *testing.T) {
	t.Parallel()
	if warned, failed := runYears(t, 5); warned != (span{}) || failed != (span{}) {
		t.Errorf("the first copy failed on the days %v, with a warning on the days %v", failed, warned)
	}
}

func TestAnchorIsReplaced_Slow(t *testing.T) {
	testenv.Slow(t, "eleven years of certificates")
	t.Parallel()
	if warned, failed := runYears(t, 11); warned != (span{3622, 3652}) || failed.first != 3653 {
		t.Errorf("the first copy failed on the days %v, with a warning on the days %v", failed, warned)
	}
}

// runYears runs a fresh installation with each kind of client. It returns the days with a deadline for the anchor, and
// the days on which a copy from the first day fails.
func runYears(t *testing.T, years int) (warned, failed span) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		k, id := keeper(s, "aggregator-1")
		serve(t, k)
		firstCopy := s.anchorBundle()
		var secondCopy string // taken when the warning begins
		for day := 1; day <= years*366; day++ {
			mounted := s.bundle() // a day late
			time.Sleep(oneDay)
			served := serve(t, k)
			deadlines := k.Deadlines()
			if !deadlines.YearlyCA.IsZero() {
				t.Fatalf("day %d: a fresh installation has a deadline for the yearly CA", day)
			}
			if !deadlines.Anchor.IsZero() {
				warned.add(day)
			}
			if day == warned.first {
				secondCopy = s.anchorBundle()
			}
			clients := map[string]string{"the API server, or a client that watches the ConfigMap": mounted}
			if verify(served, firstCopy) == nil {
				clients["the first copy"] = firstCopy
			} else {
				failed.add(day)
			}
			if secondCopy != "" {
				clients["the second copy"] = secondCopy
			}
			// Handshakes take most of the time.
			if day%7 != 0 && day != failed.first {
				continue
			}
			for name, bundle := range clients {
				client := &tls.Config{RootCAs: poolOf(bundle), ServerName: apiName}
				server := &tls.Config{Certificates: []tls.Certificate{served}, SessionTicketsDisabled: true}
				if err := shake(client, server); err != nil {
					t.Fatalf("day %d: %s: %v", day, name, err)
				}
			}
			if err := handshake(id, agent(t, k, s, time.Now())); err != nil {
				t.Fatalf("day %d: members: %v", day, err)
			}
		}
		if n := strings.Count(s.secret(AuthoritySecret, anchorsKey), "BEGIN PRIVATE KEY"); n != 1 {
			t.Errorf("%d keys of anchors are stored", n)
		}
	})
	return warned, failed
}

// A copy of an earlier release's bundle fails on the same day as without an update, after a month of warnings.
func TestCopyOfReleasedBundle(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		copied, updated, fails int
		warned                 span
	}{
		"early update":                {0, 10, 342, span{311, 341}},
		"successor is published":      {0, 338, 342, span{338, 341}},
		"copy of both CAs":            {340, 345, 677, span{646, 676}},
		"no update, for comparison":   {0, 9999, 342, span{}},
		"copy of both CAs, no update": {340, 9999, 677, span{}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStore()
				k, _ := keeper(s, "aggregator-1")
				start := time.Now()
				var copied string
				var warned, failed span
				for day := range tt.fails + 10 {
					var served tls.Certificate
					if day < tt.updated {
						served = serveReleased(t, s)
					} else {
						served = serve(t, k)
					}
					if day == tt.copied {
						copied = s.bundle()
					}
					if copied != "" && verify(served, copied) != nil {
						failed.add(day)
					}
					if deadline := k.Deadlines().YearlyCA; !deadline.IsZero() {
						warned.add(day)
						if got := deadline.Sub(start); got.Round(time.Hour) != time.Duration(tt.fails)*oneDay {
							t.Fatalf("day %d: the deadline is after %v", day, got)
						}
					}
					time.Sleep(oneDay + time.Second) // A renewal is due just after a full day.
				}
				if failed.first != tt.fails || warned != tt.warned {
					t.Errorf("failed on day %d, with a warning on the days %v", failed.first, warned)
				}
			})
		})
	}
}

func TestNoDeadlinesWithoutThePort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		serveReleased(t, s)
		time.Sleep(330 * oneDay)
		k, _ := keeperOf(s, "aggregator-1")
		serve(t, k)
		if d := k.Deadlines(); d != (Deadlines{}) {
			t.Errorf("deadlines %+v", d)
		}
	})
}

// Both releases run together, then only the earlier one while it replaces the CA, and then only this one.
func TestAnchorSurvivesRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		serveReleased(t, s)
		time.Sleep(oneDay)
		k, _ := keeper(s, "aggregator-1")
		serve(t, k)
		copied := s.anchorBundle()
		updates := s.updates
		for _, served := range []tls.Certificate{serveReleased(t, s), serve(t, k)} {
			for _, bundle := range []string{copied, s.bundle()} {
				if err := verify(served, bundle); err != nil {
					t.Errorf("during the update: %v", err)
				}
			}
		}
		if s.updates != updates {
			t.Error("the releases revert each other's changes")
		}
		for range 40 {
			time.Sleep(10 * oneDay)
			serveReleased(t, s)
		}
		k, _ = keeper(s, "aggregator-2")
		if err := verify(serve(t, k), copied); err != nil {
			t.Errorf("after the second update: %v", err)
		}
	})
}

func TestMembersRefuseTheAnchor(t *testing.T) {
	s := newStore()
	k, id := keeper(s, "aggregator-1")
	serve(t, k)
	anchor := k.known.Load().anchors[0]
	for _, forMembers := range []string{s.bundle(), s.secret(AuthoritySecret, authoritiesKey)} {
		if strings.Contains(forMembers, bundle([]*identity.Authority{anchor})) {
			t.Error("members of all releases would trust the anchor")
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := issue([]*identity.Authority{anchor}, id.Self(), key.Public(), enrol.Lifetime, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	signedByAnchor, err := id.With(tls.Certificate{Certificate: [][]byte{cert.Raw, anchor.Cert.Raw}, PrivateKey: key, Leaf: cert})
	if err != nil {
		t.Fatal(err)
	}
	grant, err := signedByAnchor.Sign([]byte("grant"))
	if err != nil {
		t.Fatal(err)
	}
	// Grants and handshakes have the same verification.
	for _, member := range []*identity.Source{id, agent(t, k, s, time.Now())} {
		if _, err := member.Verify([]byte("grant"), grant, time.Now()); err == nil {
			t.Errorf("%v accepts a certificate from the anchor", member.Self())
		}
	}
}

func TestChangesOfTheSecret(t *testing.T) {
	remove := func(keys ...string) func(*testing.T, *store) {
		return func(_ *testing.T, s *store) {
			for _, key := range keys {
				delete(s.secrets[AuthoritySecret].Data, key)
			}
		}
	}
	removeAll := remove(authoritiesKey, anchorsKey)
	for name, tt := range map[string]struct {
		change               func(*testing.T, *store)
		restart, keepsAnchor bool
	}{
		"restart":                      {remove(), true, true},
		"emptied by mistake":           {removeAll, false, true},
		"anchor removed by mistake":    {remove(anchorsKey), false, true},
		"emptied after a break-in":     {removeAll, true, false},
		"CA removed after a break-in":  {remove(authoritiesKey), true, false},
		"an aggregator has missed one": {func(t *testing.T, s *store) { removeAll(t, s); serveReleased(t, s) }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore()
			k, _ := keeper(s, "aggregator-1")
			serve(t, k)
			anchor := bundle(k.known.Load().anchors)
			tt.change(t, s)
			if tt.restart {
				k, _ = keeper(s, "aggregator-2")
			}
			served := serve(t, k)
			if err := verify(served, anchor); (err == nil) != tt.keepsAnchor {
				t.Errorf("with the earlier anchor: %v", err)
			}
			if published := strings.Contains(s.anchorBundle(), anchor); published != tt.keepsAnchor {
				t.Errorf("the earlier anchor is published: %v", published)
			}
			if err := verify(served, bundle(k.known.Load().anchors)); err != nil {
				t.Errorf("with the current anchor: %v", err)
			}
		})
	}
}

func TestInvalidAnchorDoesNotStopMembers(t *testing.T) {
	s := newStore()
	s.set(AuthoritySecret, anchorsKey, []byte("x"))
	serveReleased(t, s)
	k, id := keeper(s, "aggregator-1")
	if err := k.reconcile(t.Context(), time.Now()); err == nil || !strings.Contains(err.Error(), "key anchors.v1.pem") {
		t.Errorf("error %v", err)
	}
	if err := handshake(id, agent(t, k, s, time.Now())); err != nil {
		t.Errorf("members: %v", err)
	}
	served, err := k.ServingCertificate()
	if err != nil {
		t.Fatal(err)
	}
	if err := verify(served, s.bundle()); err != nil {
		t.Errorf("the API server: %v", err)
	}
	if s.secret(AuthoritySecret, anchorsKey) != "x" {
		t.Error("overwrote what it could not read")
	}
}

// OpenSSL builds only one chain, and a copy may have an expired CA with the name of the current one.
func TestOpenSSLVerifiesTheChain(t *testing.T) {
	testenv.OptionalProgram(t, "openssl")
	program, err := exec.LookPath("openssl")
	if err != nil {
		testenv.Missing(t, err)
	}
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	s := newStore()
	k, _ := keeper(s, "aggregator-1")
	start := time.Now()
	var copied string
	for _, day := range []int{0, 336, 344, 400, 1826, 3000, 3630, 3653, 3700} {
		now := start.Add(time.Duration(day) * oneDay)
		if err := k.reconcile(t.Context(), now); err != nil {
			t.Fatal(err)
		}
		if day == 0 {
			copied = s.anchorBundle()
		}
		served, err := k.ServingCertificate()
		if err != nil {
			t.Fatal(err)
		}
		var chain []byte
		for _, der := range served.Certificate {
			chain = append(chain, identity.EncodeCertificate(&x509.Certificate{Raw: der})...)
		}
		chainFile := write("chain.pem", string(chain))
		for name, bundle := range map[string]string{"copy": copied, "ca.crt": s.bundle()} {
			out, err := exec.CommandContext(t.Context(), program, "verify", "-x509_strict", "-purpose", "sslserver", "-verify_hostname", apiName,
				"-attime", fmt.Sprint(now.Unix()), "-trusted", write("roots.pem", bundle), "-untrusted", chainFile, chainFile).CombinedOutput()
			if err != nil {
				t.Errorf("day %d, %s: %v: %s", day, name, err, out)
			}
		}
		if day == 3630 {
			copied = s.anchorBundle()
		}
	}
}
