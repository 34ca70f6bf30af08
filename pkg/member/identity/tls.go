package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// ServerConfig returns a TLS configuration that accepts peers with the role allow, and
// the peers in also. The client's certificate must be signed by a trusted CA, permit
// client authentication and be currently valid. Every handshake uses the newest
// certificate and CAs.
//
// Other clients fail the handshake with a [Refusal]. Refusals are counted by reason, and
// each reason is logged at most once a minute.
//
// PeerOf(state.PeerCertificates[0]) identifies an accepted client. VerifiedChains is
// empty, because this package does the verification.
func (s *Source) ServerConfig(allow Role, also ...Peer) *tls.Config {
	return s.serverConfig(allow, false, also)
}

// MemberConfig is like ServerConfig, but accepts both roles. Handlers must check [ClientOf].
func (s *Source) MemberConfig() *tls.Config { return s.serverConfig(anyRole, false, nil) }

// anyRole makes a server accept both roles.
const anyRole Role = "*"

// ClientOf returns the client of a connection that a server of this package has accepted. It
// returns the zero Peer if state is nil or the client has no certificate.
func ClientOf(state *tls.ConnectionState) Peer {
	if state == nil || len(state.PeerCertificates) == 0 {
		return Peer{}
	}
	peer, _ := PeerOf(state.PeerCertificates[0])
	return peer
}

// EnrolmentConfig is like ServerConfig, but also accepts clients without a certificate,
// so that they can request one. Handlers must check state.PeerCertificates.
func (s *Source) EnrolmentConfig(allow Role) *tls.Config { return s.serverConfig(allow, true, nil) }

func (s *Source) serverConfig(allow Role, anonymous bool, also []Peer) *tls.Config {
	// crypto/tls and net/http inspect this configuration before there is a connection.
	outer := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"}}
	// A configuration per connection allows the CAs to change, and provides the remote
	// address.
	outer.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		m := s.latest()
		if m == nil {
			return nil, errNoCertificate
		}
		return s.connectionConfig(m, allow, anonymous, also, hello.Conn.RemoteAddr().String()), nil
	}
	return outer
}

func (s *Source) connectionConfig(m *material, allow Role, anonymous bool, also []Peer, remote string) *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{m.cert},
		// net/http would add h2 to the outer configuration, but HTTP/2 costs more
		// CPU and memory here than HTTP/1.1 does.
		NextProtos: []string{"http/1.1"},
		// Connections stay open for hours, so resumption saves nothing. A ticket would also
		// outlive the certificate and the CA that it was issued under.
		SessionTicketsDisabled: true,
		// Request instead of require, so that a client without a certificate gets
		// to VerifyConnection and is counted.
		ClientAuth: tls.RequestClientCert,
		VerifyConnection: func(state tls.ConnectionState) error {
			if anonymous && len(state.PeerCertificates) == 0 {
				return nil
			}
			peer, refusal := m.verify(state.PeerCertificates, x509.ExtKeyUsageClientAuth)
			if refusal == nil && allow != anyRole && peer.Role != allow && !slices.Contains(also, peer) {
				refusal = &Refusal{WrongRole, fmt.Errorf("%s is not an %s", peer, allow)}
			}
			if refusal == nil {
				return nil
			}
			s.Report(refusal, remote)
			return refusal
		},
	}
}

// Report counts and logs that the client at remote was refused. A handler behind
// [Source.MemberConfig] calls it for the clients that it refuses itself.
func (s *Source) Report(refusal *Refusal, remote string) {
	s.metrics.refused[refusal.Reason].Inc()
	if skipped, ok := s.refused.Allow(string(refusal.Reason)); ok {
		s.log.Warn("client refused", "reason", refusal.Reason, "remote", remote, "error", refusal.Err, "not_logged_before", skipped)
	}
}

// ClientConfig returns a TLS configuration that accepts only the server want. The
// server's certificate must be signed by a trusted CA, permit server authentication and
// be currently valid. Every handshake uses the newest certificate and CAs.
//
// Other servers fail the handshake with a [Refusal], which is counted but not logged.
func (s *Source) ClientConfig(want Peer) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		// Omit Go's default hybrid with ML-KEM. With 5000 handshakes, it took a sixth of the
		// CPU time of an aggregator's start. Resource usage does not need to stay secret from
		// future quantum computers.
		CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256},
		// The verification of crypto/tls requires a DNS name or an address, and a peer has no
		// stable one. VerifyConnection is always called and does the whole verification
		// instead.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			m := s.latest()
			if m == nil {
				return errNoCertificate
			}
			peer, refusal := m.verify(state.PeerCertificates, x509.ExtKeyUsageServerAuth)
			switch {
			case refusal != nil:
			case peer.Role != want.Role:
				refusal = &Refusal{WrongRole, fmt.Errorf("wanted %s, found %s", want, peer)}
			case peer.Name != want.Name:
				refusal = &Refusal{WrongName, fmt.Errorf("wanted %s, found %s", want, peer)}
			default:
				return nil
			}
			s.metrics.refused[refusal.Reason].Inc()
			return refusal
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &s.latest().cert, nil // only after VerifyConnection
		},
	}
}

// TrustConfig returns a TLS configuration for a client that has no certificate yet. It
// accepts any server with the role whose certificate is signed by one of roots, permits
// server authentication and is currently valid. Other servers fail the handshake with a
// [Refusal].
func TrustConfig(roots *x509.CertPool, role Role) *tls.Config {
	m := &material{roots: roots}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // VerifyConnection verifies, as in ClientConfig
		VerifyConnection: func(state tls.ConnectionState) error {
			peer, refusal := m.verify(state.PeerCertificates, x509.ExtKeyUsageServerAuth)
			if refusal == nil && peer.Role != role {
				refusal = &Refusal{WrongRole, fmt.Errorf("wanted an %s, found %s", role, peer)}
			}
			if refusal != nil {
				return refusal
			}
			return nil
		},
	}
}

// verify validates the remote side's certificate chain, leaf first, and returns its peer.
func (m *material) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) (Peer, *Refusal) {
	return m.verifyAt(chain, usage, time.Now())
}

// verifyAt is like verify, but the certificates must be valid at the given time.
func (m *material) verifyAt(chain []*x509.Certificate, usage x509.ExtKeyUsage, at time.Time) (Peer, *Refusal) {
	if len(chain) == 0 {
		return Peer{}, &Refusal{NoCertificate, errors.New("no certificate")}
	}
	intermediates := x509.NewCertPool()
	for _, cert := range chain[1:] {
		intermediates.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots:         m.roots,
		CurrentTime:   at,
		Intermediates: intermediates,
		KeyUsages:     []x509.ExtKeyUsage{usage},
	})
	if err != nil {
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			return Peer{}, &Refusal{Expired, err}
		}
		return Peer{}, &Refusal{Untrusted, err}
	}
	peer, err := PeerOf(chain[0])
	if err != nil {
		return Peer{}, &Refusal{Malformed, err}
	}
	return peer, nil
}
