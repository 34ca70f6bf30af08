package scraper

import (
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

func TestRedirects(t *testing.T) {
	for name, c := range map[string]struct {
		to       string
		disabled bool
		want     string
	}{
		"own path":     {to: "/metrics/"},
		"turned off":   {to: "/metrics/", disabled: true, want: "307 Temporary Redirect"},
		"another pod":  {to: "http://10.0.0.99:80/metrics/", want: "only redirects within its own address"},
		"another port": {to: "http://10.0.0.1:81/metrics/", want: "only redirects within its own address"},
		"endless":      {to: "/metrics", want: "more than 3 times"},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{}, func(n *node) {
				web := n.add("shop", "web", "")
				web.pool.FollowRedirects = !c.disabled
				web.handles(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/metrics" {
						http.Redirect(w, r, c.to, http.StatusTemporaryRedirect)
					}
				})
				n.scrape()
				if got := n.status(web).Error; !strings.Contains(got, c.want) || c.want == "" && got != "" {
					t.Errorf("got %q, want %q", got, c.want)
				}
				if got := slices.Compact(n.dialed); !slices.Equal(got, []string{"10.0.0.1:80"}) {
					t.Errorf("connected to %v", got)
				}
			})
		})
	}
}

// The agent does not rely on the aggregator's checks.
func TestConfinedTargetReachesOnlyItsPod(t *testing.T) {
	for name, change := range map[string]func(*targets.Target){
		"another address": func(t *targets.Target) { t.URL = "http://10.0.0.99:80/metrics" },
		"a token":         func(t *targets.Target) { t.Token, t.URL = true, "https://10.0.0.1:80/metrics" },
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{}, func(n *node) {
				n.token = targets.Token{Value: "secret", Lifetime: time.Hour}
				web := n.add("shop", "web", "a 1\n")
				change(web.Target)
				if got := n.scrape(); len(got) > 0 || len(n.dialed) > 0 {
					t.Errorf("stored %v after connecting to %v", got, n.dialed)
				}
				n.wantStatus(web, targets.HealthUnknown, "trusted namespaces")
			})
		})
	}
}

func TestBodySizeLimit(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", strings.Repeat("\n", 20_000))
		web.pool.Limits.BodyBytes = 10_000
		n.scrape()
		n.wantStatus(web, targets.HealthDown, "the response exceeds 10000 bytes")
	})
}

func TestStalledHandshakeIsClosed(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "")
		web.URL = "https://10.0.0.1:443/metrics"
		silent := memnet.Listen(netip.MustParseAddrPort("10.0.0.1:443"))
		defer silent.Close()
		n.listeners["10.0.0.1:443"] = silent
		n.update()
		conn, err := silent.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetReadDeadline(time.Now().Add(interval))
		if _, err := io.Copy(io.Discard, conn); err != nil {
			t.Errorf("the connection outlasts the scrape: %v", err)
		}
	})
}

// selfSigned returns a certificate for a name, and its key, in PEM.
func selfSigned(t *testing.T, name string) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().Add(24 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}

func TestTLSAndCredentials(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		serverCert, serverKey := selfSigned(t, "web.shop")
		pair, err := tls.X509KeyPair([]byte(serverCert), []byte(serverKey))
		if err != nil {
			t.Fatal(err)
		}
		web := n.add("shop", "web", "")
		web.URL = "https://10.0.0.1:443/metrics"
		n.serve(netip.MustParseAddrPort("10.0.0.1:443"), web, func(l net.Listener) net.Listener {
			return tls.NewListener(l, &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert})
		})
		web.handles(func(w http.ResponseWriter, r *http.Request) {
			client := ""
			for _, c := range r.TLS.PeerCertificates {
				client = c.DNSNames[0]
			}
			_, _ = w.Write([]byte(`a{auth="` + r.Header.Get("Authorization") + `",client="` + client + `"} 1`))
		})
		n.token = targets.Token{Value: "token", Lifetime: 2 * time.Minute}

		web.pool.TLS = targets.TLS{CA: serverCert, ServerName: "other"}
		n.scrape()
		n.wantStatus(web, targets.HealthDown, "certificate is valid for web.shop, not other")

		web.pool.TLS.ServerName = "web.shop"
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "1"}) // without the token

		web.pool.NeedsCredentials = true
		cert, key := selfSigned(t, "agent")
		n.credentials = map[string]targets.Credentials{"web": {Authorization: "Basic abc", Cert: cert, Key: key}}
		n.want(n.scrape(), map[string]string{`a{auth="Basic abc", client="agent", job="web"}`: "1"})

		web.pool.NeedsCredentials, n.credentials = false, nil
		web.Confined, web.Token = false, true
		n.want(n.scrape(), map[string]string{`a{auth="Bearer token", job="web"}`: "1"})

		n.token = targets.Token{} // The last one expires.
		for range 4 {
			n.scrape()
		}
		n.wantStatus(web, targets.HealthUnknown, "lacks the credentials")
		n.wantMarkers("web: credentials")
		if n.lastBatch() != nil || !errors.Is(n.incomplete(), errNoCredentials) {
			t.Errorf("the batch has %v, and the debug page %v", n.lastBatch(), n.incomplete())
		}
	})
}

func TestCompressedResponse(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "")
		web.handles(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Encoding", "gzip")
			body := gzip.NewWriter(w)
			fmt.Fprintf(body, "# %s\nrequested %d\n", strings.Repeat("x", 5000), len(r.Header.Values("Accept-Encoding")))
			_ = body.Close()
		})
		n.want(n.scrape(), map[string]string{`requested{job="web"}`: "0"})
		web.Remote = true
		n.want(n.scrape(), map[string]string{`requested{job="web"}`: "1"})
		web.pool.Limits.BodyBytes = 1000
		n.scrape()
		n.wantStatus(web, targets.HealthDown, "exceeds 1000 bytes")
	})
}

func TestFormatsOfTheMonitorApply(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "")
		web.pool.Accept = "chosen"
		web.handles(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/octet-stream")
			fmt.Fprintf(w, "%s_total 1 # {trace=\"a\"} 1\n# EOF\n", r.Header.Get("Accept"))
		})
		n.scrape()
		n.wantStatus(web, targets.HealthDown, "text format")
		web.pool.AssumeOpenMetrics = true
		n.want(n.scrape(), map[string]string{`chosen_total{job="web"}`: "1"})
	})
}
