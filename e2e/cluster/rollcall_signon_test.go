package main

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// signOnURL is where browsers find the page behind single sign-on, in the cluster's sandbox.
const signOnURL = "https://127.0.0.1:4443"

// signOn looks at the page as browsers do behind oauth2-proxy, by the commands of
// docs/ingress.md.
func (u *usage) signOn() {
	program := os.Getenv("ROLLCALL_OAUTH2_PROXY")
	if program == "" {
		testenv.Missing(u.T, "set ROLLCALL_OAUTH2_PROXY to the path of an oauth2-proxy")
	}
	issuer, err := newIssuer(map[string][]string{"member": {"shop-team"}})
	if err != nil {
		u.Fatal(err)
	}
	u.listen(issuerURL, issuer)
	// In place of an Ingress.
	u.listen(signOnURL, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: "127.0.0.1:4180"})
		r.Out.Host = r.In.Host
		r.SetXForwarded()
	}})

	d := u.document("docs/ingress.md", "oauth2-proxy ", "exec "+program+" ",
		"https://login.example.com", issuerURL, "https://metrics.example.com", signOnURL,
		"rollcall-metrics-api.rollcall.svc", "rollcall-metrics-api.rollcall.svc:8443", "--cookie-refresh=5m", "--cookie-refresh=1s")
	const section = "Single sign-on"
	u.kubectl(nil, "create", "rolebinding", "shop-team", "--namespace", usageNamespace, "--clusterrole=view", "--group=shop-team")
	hosts := "127.0.0.1 localhost\n" + u.stayingAggregator().Status.PodIP + " rollcall-metrics-api.rollcall.svc\n"
	ours := u.kubectl(nil, "get", "configmap", "--namespace", rollcall, "rollcall-trust", "--output", `jsonpath={.data.anchor\.crt}`)
	for name, text := range map[string]string{
		"hosts": hosts, "anchor.crt": ours + "\n" + u.pki("ca.crt"), "client-secret": "secret", "cookie-secret": "0123456789abcdef",
	} {
		if err := os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o600); err != nil {
			u.Fatal(err)
		}
	}
	// Only this sandbox sees it.
	if _, err := u.c.Bash(u.Context(), d.dir, "mount --bind hosts /etc/hosts"); err != nil {
		u.Fatal(err)
	}
	var ended error
	end := make(chan struct{})
	go func() {
		defer close(end)
		_, ended = d.try(section, 0)
	}()
	u.Cleanup(func() {
		<-end
		if _, err := u.c.Bash(context.Background(), d.dir, "umount /etc/hosts"); err != nil {
			u.Error(err)
		}
	})

	member, visitor := u.browser("member"), u.browser("visitor")
	const pods = signOnURL + "/api/v1/pod?latest=true"
	u.eventually("who has not signed in is told so", func(ctx context.Context) error {
		select {
		case <-end:
			u.Fatalf("oauth2-proxy has ended: %v", ended)
		default:
		}
		return expect(ctx, member, pods, "", http.StatusUnauthorized)
	})
	for _, browser := range []*http.Client{member, visitor} {
		if err := expect(u.Context(), browser, signOnURL, "", http.StatusOK, "<title>Rollcall"); err != nil {
			u.Fatal(err)
		}
	}
	const inUsage, others = `"namespace":"usage"`, "namespaces are not yours to see"
	u.eventually("a member sees its team's pods", func(ctx context.Context) error {
		return expect(ctx, member, pods, "", http.StatusOK, inUsage, others)
	})
	u.eventually("a visitor sees nothing", func(ctx context.Context) error {
		return expect(ctx, visitor, pods, "", http.StatusOK, `"pods":[]`, "no namespace is yours to see")
	})
	u.eventually("tokens are renewed", func(ctx context.Context) error {
		if err := expect(ctx, member, pods, "", http.StatusOK, inUsage, others); err != nil {
			u.Error(err)
		}
		if issuer.renewed.Load() == 0 {
			return errors.New("none was")
		}
		return nil
	})
	if err := errors.Join(
		expect(u.Context(), member, signOnURL+"/oauth2/sign_out?rd=%2Fping", "", http.StatusOK),
		expect(u.Context(), member, pods, "", http.StatusUnauthorized),
	); err != nil {
		u.Errorf("signed out: %v", err)
	}
}

// listen serves a URL of this host until the test ends, with a certificate of the cluster's CA.
func (u *usage) listen(address string, h http.Handler) {
	u.Helper()
	listener, err := net.Listen("tcp", strings.TrimPrefix(address, "https://"))
	if err != nil {
		u.Fatal(err)
	}
	srv := &http.Server{Handler: h, TLSConfig: &tls.Config{Certificates: []tls.Certificate{*u.pair("apiserver")}}}
	ended := make(chan struct{})
	go func() { defer close(ended); _ = srv.ServeTLS(listener, "", "") }() // until it is closed
	u.Cleanup(func() { _ = srv.Close(); <-ended })
}

// asBrowser asks for pages.
type asBrowser struct{ http.RoundTripper }

func (a asBrowser) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Accept", "text/html")
	r.Header.Set("Accept-Language", "en")
	return a.RoundTripper.RoundTrip(r)
}

// browser is one whose user the issuer knows.
func (u *usage) browser(user string) *http.Client {
	u.Helper()
	issuer, err := url.Parse(issuerURL)
	if err != nil {
		u.Fatal(err)
	}
	b := u.client()
	b.Transport = asBrowser{b.Transport}
	if b.Jar, err = cookiejar.New(nil); err != nil {
		u.Fatal(err)
	}
	b.Jar.SetCookies(issuer, []*http.Cookie{{Name: "user", Value: user}})
	return b
}
