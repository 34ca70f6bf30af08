package usercert

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const (
	service  = "rollcall-metrics-api.rollcall.svc"
	fullName = service + ".cluster.local"
	day      = 24 * time.Hour
)

// issue writes the files of a Secret, with a certificate that is valid from the given time.
func issue(t *testing.T, dir string, from time.Time, lifetime time.Duration, names ...string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: names, NotBefore: from, NotAfter: from.Add(lifetime)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir, "tls.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	write(t, dir, "tls.key", pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}))
}

func write(t *testing.T, dir, name string, content []byte) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestProblems(t *testing.T) {
	now := time.Now()
	for name, tt := range map[string]struct {
		prepare func(dir string)
		want    string
		served  bool
	}{
		"valid":         {func(dir string) { issue(t, dir, now, day, service, fullName) }, "", true},
		"no Secret":     {func(string) {}, "tls.crt is missing", false},
		"no key":        {func(dir string) { write(t, dir, "tls.crt", nil) }, "tls.key is missing", false},
		"not PEM":       {func(dir string) { issue(t, dir, now, day, fullName); write(t, dir, "tls.crt", []byte("x")) }, "PEM data in certificate", false},
		"reserved name": {func(dir string) { issue(t, dir, now, day, service) }, "add " + fullName, false},
		"not valid yet": {func(dir string) { issue(t, dir, now.Add(day), day, fullName) }, "not valid before", false},
		"expired":       {func(dir string) { issue(t, dir, now.Add(-2*day), day, fullName) }, "expired at", true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			tt.prepare(dir)
			var log bytes.Buffer
			d := Open(dir, service, slog.New(slog.NewTextHandler(&log, nil)))
			d.reload()
			if tt.want == "" && d.Problem() != "" {
				t.Errorf("problem %q", d.Problem())
			}
			if tt.want != "" && strings.Count(log.String(), tt.want) != 1 {
				t.Errorf("want %q once in the log: %s", tt.want, &log)
			}
			if served := d.For(fullName) != nil; served != tt.served {
				t.Errorf("served: %v", served)
			}
			if d.For(service) != nil || d.For(strings.ToUpper(service)) != nil {
				t.Error("the API server gets the user's certificate")
			}
		})
	}
}

func TestReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		d := Open(dir, service, slog.New(slog.DiscardHandler))
		go d.Run(t.Context())
		expect := func(when, name string, fails bool) {
			t.Helper()
			time.Sleep(readEvery)
			synctest.Wait()
			if cert := d.For(name); cert == nil || cert.Leaf.VerifyHostname(name) != nil {
				t.Errorf("%s: no certificate for %s", when, name)
			}
			if (d.Err() != nil) != fails {
				t.Errorf("%s: error %v", when, d.Err())
			}
		}
		issue(t, dir, time.Now(), day, "first.example.com")
		expect("created late", "first.example.com", false)
		write(t, dir, "tls.key", nil)
		expect("broken", "first.example.com", true)
		issue(t, dir, time.Now(), day, "second.example.com")
		expect("renewed", "second.example.com", false)
	})
}

// cert-manager renews a certificate when a third of its lifetime is left. It then stops doing so.
func TestDeadline(t *testing.T) {
	for name, tt := range map[string]struct{ lifetime, renewed, notice time.Duration }{
		"an hour": {time.Hour, day, 18 * time.Minute},
		"90 days": {90 * day, 5 * 365 * day, 27 * day},
		"a year":  {365 * day, 5 * 365 * day, 31 * day},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				d := Open(dir, service, slog.New(slog.DiscardHandler))
				for start := time.Now(); time.Since(start) < tt.renewed; {
					issue(t, dir, time.Now(), tt.lifetime, fullName)
					d.reload()
					time.Sleep(tt.lifetime*2/3 + time.Minute) // with the kubelet's delay
					if !d.Deadline().IsZero() {
						t.Fatalf("a deadline after %v, although the certificate is renewed", time.Since(start))
					}
				}
				end := d.For(fullName).Leaf.NotAfter
				time.Sleep(time.Until(end) - tt.notice - time.Second)
				if !d.Deadline().IsZero() {
					t.Error("the deadline is reported too early")
				}
				for _, wait := range []time.Duration{time.Second, tt.lifetime} {
					time.Sleep(wait)
					if !d.Deadline().Equal(end) {
						t.Errorf("deadline %v, want %v", d.Deadline(), end)
					}
				}
			})
		})
	}
}
