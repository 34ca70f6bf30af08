package kubelet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"

	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
)

// A dialer opens TLS connections to the kubelet.
type dialer struct {
	cfg    Config
	target string          // host:port
	closed context.Context // done when the Client is closed
}

// dial opens one connection. It rereads the CA and the client certificate, because they rotate and
// new connections are rare. The transport's context outlives the request, since the next request
// may use the connection, so dial sets its own limits.
func (d *dialer) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.cfg.Timeout)
	defer cancel()
	defer context.AfterFunc(d.closed, cancel)()

	config, err := d.tlsConfig()
	if err != nil {
		return nil, err
	}
	var tcp net.Dialer
	conn, err := tcp.DialContext(ctx, "tcp", d.target)
	if err != nil {
		return nil, err
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, &handshakeError{err}
	}
	return secured, nil
}

func (d *dialer) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{
		ServerName: d.cfg.Node,
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"http/1.1"},
		// crypto/tls can check only one name, so verify replaces its verification.
		InsecureSkipVerify: true,
	}
	if !d.cfg.InsecureTLS {
		roots, err := d.roots()
		if err != nil {
			return nil, err
		}
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return d.verify(roots, state.PeerCertificates)
		}
	}
	if d.cfg.ClientCert != "" {
		pair, err := keyPair(d.cfg.ClientCert, d.cfg.ClientKey)
		if err != nil {
			return nil, fmt.Errorf("read --kubelet-client-certificate %s and --kubelet-client-key %s: %w", d.cfg.ClientCert, d.cfg.ClientKey, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// keyPair reads a certificate and its key.
func keyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// roots returns the CAs in CAFile, or nil for the system's CAs.
func (d *dialer) roots() (*x509.CertPool, error) {
	if d.cfg.CAFile == "" {
		return nil, nil
	}
	pem, err := textfile.Read(d.cfg.CAFile)
	if err != nil {
		return nil, fmt.Errorf("read --kubelet-certificate-authority: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("--kubelet-certificate-authority: no PEM certificate in %s", d.cfg.CAFile)
	}
	return pool, nil
}

// verify checks that the kubelet's certificate is signed by one of the roots, is for serving, is
// valid now and is issued to this node. It accepts either the node's name or its address. Both are
// configured and identify this node. Certificates signed by the cluster's CA carry both, but many
// others carry only one.
func (d *dialer) verify(roots *x509.CertPool, chain []*x509.Certificate) error {
	if len(chain) == 0 {
		return fmt.Errorf("the kubelet sent no certificate")
	}
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	leaf := chain[0]
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates}); err != nil {
		return err
	}
	byName := leaf.VerifyHostname(d.cfg.Node)
	if byName == nil || leaf.VerifyHostname(d.cfg.Address) == nil {
		return nil
	}
	return byName
}

// A handshakeError distinguishes a failed TLS handshake from a failed connection.
type handshakeError struct{ err error }

func (e *handshakeError) Error() string { return "TLS handshake: " + e.err.Error() }
func (e *handshakeError) Unwrap() error { return e.err }
