package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
)

// A Reason is the cause of a [Refusal]. It is a label value of the refused counter.
type Reason string

const (
	// NoCertificate means that the client presented no certificate.
	NoCertificate Reason = "no_certificate"
	// Untrusted means that no trusted CA signed the certificate for this use.
	Untrusted Reason = "untrusted"
	// Expired means that the certificate has expired or is not yet valid.
	Expired Reason = "expired"
	// Malformed means that the certificate is trusted but names no valid peer.
	Malformed Reason = "malformed"
	// WrongRole means that the peer's role is not accepted.
	WrongRole Reason = "wrong_role"
	// WrongName means that the peer has the right role but another name, such as the agent
	// of another node.
	WrongName Reason = "wrong_name"
)

// reasons returns all reasons, so that every counter exists from the start.
func reasons() []Reason {
	return []Reason{NoCertificate, Untrusted, Expired, Malformed, WrongRole, WrongName}
}

// A Refusal is the reason why this process rejected the certificate of the remote side.
type Refusal struct {
	Reason Reason
	Err    error
}

func (r *Refusal) Error() string { return fmt.Sprintf("peer refused (%s): %v", r.Reason, r.Err) }

func (r *Refusal) Unwrap() error { return r.Err }

// Unauthorized reports whether err means that either side of a connection rejected the
// other's certificate. That includes a wrapped [Refusal], an error of crypto/x509, and a
// certificate alert from the remote side. It excludes timeouts, resets and EOF. A TLS 1.3
// client receives the server's alert on its first read, not during the handshake.
func Unauthorized(err error) bool {
	return has[*Refusal](err) ||
		has[*tls.CertificateVerificationError](err) ||
		has[x509.CertificateInvalidError](err) ||
		has[x509.UnknownAuthorityError](err) ||
		has[x509.HostnameError](err) ||
		refusedByRemote(err)
}

func has[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// certificateAlerts returns the TLS alerts that concern certificates (RFC 8446, section
// 6.2).
func certificateAlerts() []tls.AlertError {
	return []tls.AlertError{
		42,  // bad_certificate
		43,  // unsupported_certificate
		44,  // certificate_revoked
		45,  // certificate_expired
		46,  // certificate_unknown
		48,  // unknown_ca
		49,  // access_denied
		116, // certificate_required
	}
}

// refusedByRemote reports whether err contains a certificate alert. On TCP, crypto/tls
// returns a net.OpError whose Op is "remote error" and whose Err has an unexported type,
// so only the text can be compared. Only QUIC returns a tls.AlertError.
func refusedByRemote(err error) bool {
	for _, alert := range certificateAlerts() {
		if errors.Is(err, alert) {
			return true
		}
		for op, ok := errors.AsType[*net.OpError](err); ok; op, ok = errors.AsType[*net.OpError](op.Err) {
			if op.Op == "remote error" && op.Err != nil && op.Err.Error() == alert.Error() {
				return true
			}
		}
	}
	return false
}
