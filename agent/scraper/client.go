package scraper

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// accept prefers the text format. Like Prometheus 3, it allows any name. It does not offer protobuf, which only native
	// histograms need.
	accept = "text/plain;version=1.0.0;escaping=allow-utf-8;q=0.6,text/plain;version=0.0.4;q=0.5," +
		"application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.4,*/*;q=0.1"
	// maxBody limits a response, and maxConfinedBody that of a confined target, in bytes. The API
	// server of a large cluster returns tens of megabytes.
	maxBody, maxConfinedBody = 128 << 20, 16 << 20
	// maxHeader limits the header of a response, in bytes.
	maxHeader    = 16 << 10
	maxRedirects = 3
)

// A dialFunc connects to an address.
type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// newClient returns the client of a target. It uses no proxy, and connects only to the address of the target's URL.
func newClient(s *settings, dial dialFunc) (*http.Client, error) {
	config, err := tlsConfig(s.pool.TLS, s.credentials)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DialContext: dial, TLSClientConfig: config, MaxResponseHeaderBytes: maxHeader,
		DisableCompression: true, // See decompress.
	}
	follow := s.pool.FollowRedirects
	return &http.Client{Transport: transport, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		first := via[0].URL
		switch {
		case !follow:
			return http.ErrUseLastResponse
		case next.URL.Scheme != first.Scheme || next.URL.Host != first.Host:
			return fmt.Errorf("the target redirects to %.100q; only redirects within its own address are followed", next.URL.Scheme+"://"+next.URL.Host)
		case len(via) > maxRedirects:
			return fmt.Errorf("the target redirects more than %d times", maxRedirects)
		}
		return nil
	}}, nil
}

func tlsConfig(t targets.TLS, c targets.Credentials) (*tls.Config, error) {
	config := &tls.Config{
		ServerName: t.ServerName, MinVersion: t.MinVersion, MaxVersion: t.MaxVersion,
		InsecureSkipVerify: t.InsecureSkipVerify, //nolint:gosec // The monitor's owner chooses it.
	}
	if t.CA != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(t.CA)) {
			return nil, errors.New("tlsConfig.ca has no certificate in PEM")
		}
	}
	if c.Cert != "" || c.Key != "" {
		pair, err := tls.X509KeyPair([]byte(c.Cert), []byte(c.Key))
		if err != nil {
			return nil, fmt.Errorf("tlsConfig.cert and keySecret: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// A response is that of a target, with the status 200.
type response struct {
	body                    io.Reader
	openMetrics, compressed bool
}

// fetch requests a target, and calls read with its response.
func fetch(ctx context.Context, client *http.Client, s *settings, authorization string, read func(response) error) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.target.URL, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", cmp.Or(s.pool.Accept, accept))
	if s.target.Remote && !s.pool.NoCompression { // Other responses do not leave the node.
		req.Header.Set("Accept-Encoding", "gzip")
	}
	req.Header.Set("User-Agent", "rollcall-agent")
	req.Header.Set("X-Prometheus-Scrape-Timeout-Seconds", strconv.FormatFloat(s.target.Timeout.Seconds(), 'f', -1, 64))
	if authorization != "" {
		req.Header.Set("Authorization", authorization)
	}
	resp, err := client.Do(req)
	if wrapped, ok := errors.AsType[*url.Error](err); ok { // The status already has the URL.
		return wrapped.Err
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the scrape returned the HTTP status %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	encoding := strings.ToLower(resp.Header.Get("Content-Encoding"))
	if !slices.Contains([]string{"", "identity", "gzip"}, encoding) {
		return fmt.Errorf("the response has the encoding %.32q, which was not requested", encoding)
	}
	mediaType, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")) // An invalid one counts as unknown.
	openMetrics := mediaType == "application/openmetrics-text" || mediaType != "text/plain" && s.pool.AssumeOpenMetrics
	err = read(response{body: limitBody(resp.Body, &s.labeler), openMetrics: openMetrics, compressed: encoding == "gzip"})
	// Some servers return metrics with any type, so it is no error by itself.
	if err != nil && (mediaType == "text/html" || mediaType == "application/json") {
		return fmt.Errorf("the scrape returned %s; check the path and the port: %w", mediaType, err)
	}
	return err
}

// A limitedBody fails beyond some bytes.
type limitedBody struct {
	in          io.Reader
	read, limit int64
	// byMonitor is set if the limit is the monitor's.
	byMonitor bool
	remedy    string
}

func limitBody(in io.Reader, s *labeler) io.Reader {
	b := &limitedBody{in: in, limit: maxBody, remedy: "let the target return fewer lines"}
	if s.target.Confined {
		b.limit = maxConfinedBody
		b.remedy += ", or see alerts.trustedNamespaces"
	}
	if own := s.pool.Limits.BodyBytes; own > 0 && own <= b.limit {
		b.limit = own
		b.byMonitor = true
	}
	return b
}

func (b *limitedBody) Read(p []byte) (int, error) {
	n, err := b.in.Read(p)
	b.read += int64(n)
	const format = "the response exceeds %d bytes"
	switch {
	case b.read <= b.limit:
		return n, err
	case b.byMonitor:
		return 0, overMonitorLimit(format, b.limit)
	}
	return 0, overLimit(whyResponse, format+"; %s", b.limit, b.remedy)
}
