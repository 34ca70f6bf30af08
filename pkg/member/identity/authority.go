package identity

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"
)

// Types of PEM blocks.
const (
	pemCertificate = "CERTIFICATE"
	pemKey         = "PRIVATE KEY" // PKCS #8
)

// Backdated is how long before its creation a certificate becomes valid. It allows for
// members whose clocks are behind.
const Backdated = time.Hour

// An Authority is a CA that signs peers' certificates. When it is replaced, its key is
// destroyed and it only verifies. An Authority is immutable.
type Authority struct {
	Cert *x509.Certificate
	key  crypto.Signer // nil once retired
}

// NewAuthority creates a CA with an ECDSA P-256 key and the given validity period. It
// cannot sign intermediate CAs.
func NewAuthority(name string, from, to time.Time) (*Authority, error) {
	return selfSigned(caTemplate(name, from, to))
}

// NewAnchor creates a CA for clients that are not members. It signs other CAs with [Authority.CrossSign]. A chain
// that ends in it is valid only for the servers of Services, whose names end in ".svc".
func NewAnchor(name string, from, to time.Time) (*Authority, error) {
	c := caTemplate(name, from, to)
	c.MaxPathLen = 1
	c.MaxPathLenZero = false
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	c.PermittedDNSDomains = []string{"svc"}
	c.ExcludedIPRanges = []*net.IPNet{
		{IP: net.IPv4zero.To4(), Mask: net.CIDRMask(0, 32)},
		{IP: net.IPv6zero, Mask: net.CIDRMask(0, 128)},
	}
	return selfSigned(c)
}

// caTemplate returns the fields of a CA that cannot sign intermediate CAs.
func caTemplate(name string, from, to time.Time) *x509.Certificate {
	c := template(name, from, to)
	c.IsCA, c.BasicConstraintsValid, c.MaxPathLenZero = true, true, true
	c.KeyUsage = x509.KeyUsageCertSign
	return c
}

func selfSigned(c *x509.Certificate) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create CA: %w", err)
	}
	cert, err := create(c, c, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("create CA: %w", err)
	}
	return &Authority{Cert: cert, key: key}, nil
}

// Signs reports whether the CA still has its key.
func (a *Authority) Signs() bool { return a.key != nil }

// Retired returns a copy of the CA without its key.
func (a *Authority) Retired() *Authority { return &Authority{Cert: a.Cert} }

// Issue signs a server and client certificate for a peer's public key, with the given
// validity period. Its only subject alternative name is the peer's URI. The change
// functions may modify the certificate before it is signed.
func (a *Authority) Issue(peer Peer, key crypto.PublicKey, from, to time.Time, change ...func(*x509.Certificate)) (*x509.Certificate, error) {
	if a.key == nil {
		return nil, fmt.Errorf("issue %v: the CA has no key any more", peer)
	}
	c := template(peer.Name, from, to)
	c.URIs = []*url.URL{peer.URI()}
	c.KeyUsage = x509.KeyUsageDigitalSignature
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, f := range change {
		f(c)
	}
	cert, err := create(c, a.Cert, key, a.key)
	if err != nil {
		return nil, fmt.Errorf("issue %v: %w", peer, err)
	}
	return cert, nil
}

// CrossSign returns an intermediate certificate with the name and the public key of ca. A server that sends it after
// a certificate from ca is accepted by clients that trust either ca or a. The receiver must be from [NewAnchor].
func (a *Authority) CrossSign(ca *x509.Certificate, from, to time.Time) (*x509.Certificate, error) {
	if a.key == nil {
		return nil, errors.New("cross-sign CA: the anchor has no key")
	}
	c := caTemplate(ca.Subject.CommonName, from, to)
	c.RawSubject = ca.RawSubject
	c.SubjectKeyId = ca.SubjectKeyId
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	cert, err := create(c, a.Cert, ca.PublicKey, a.key)
	if err != nil {
		return nil, fmt.Errorf("cross-sign CA: %w", err)
	}
	return cert, nil
}

// create signs a certificate.
func create(c, parent *x509.Certificate, key crypto.PublicKey, signer crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key, signer)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}

// template returns the fields that all certificates share. Package x509 adds a random
// serial number.
func template(name string, from, to time.Time) *x509.Certificate {
	return &x509.Certificate{
		// RFC 5280 limits a common name to 64 bytes. Rollcall does not use it.
		Subject:   pkix.Name{CommonName: name[:min(len(name), 64)]},
		NotBefore: from,
		NotAfter:  to,
	}
}

// EncodeAuthorities encodes CAs as PEM. Each certificate is followed by its key, if it
// has one.
func EncodeAuthorities(authorities []*Authority) ([]byte, error) {
	var b bytes.Buffer
	for _, a := range authorities {
		b.Write(EncodeCertificate(a.Cert))
		if a.key == nil {
			continue
		}
		der, err := x509.MarshalPKCS8PrivateKey(a.key)
		if err != nil {
			return nil, fmt.Errorf("encode CA key: %w", err)
		}
		b.Write(pem.EncodeToMemory(&pem.Block{Type: pemKey, Bytes: der}))
	}
	return b.Bytes(), nil
}

// EncodeCertificate encodes a certificate as PEM.
func EncodeCertificate(cert *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: cert.Raw})
}

// ParseAuthorities is the inverse of [EncodeAuthorities]. Its errors never include key
// material.
func ParseAuthorities(content []byte) ([]*Authority, error) {
	var authorities []*Authority
	for n := 1; ; n++ {
		block, rest := pem.Decode(content)
		if block == nil {
			if len(bytes.TrimSpace(rest)) > 0 {
				return nil, fmt.Errorf("after %d PEM blocks: not PEM", n-1)
			}
			return authorities, nil
		}
		content = rest
		var err error
		if authorities, err = withBlock(authorities, block); err != nil {
			return nil, fmt.Errorf("PEM block %d: %w", n, err)
		}
	}
}

func withBlock(authorities []*Authority, block *pem.Block) ([]*Authority, error) {
	switch block.Type {
	case pemCertificate:
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		if !cert.IsCA {
			return nil, errors.New("not the certificate of a CA")
		}
		return append(authorities, &Authority{Cert: cert}), nil
	case pemKey:
		if len(authorities) == 0 || authorities[len(authorities)-1].key != nil {
			return nil, errors.New("a key without its certificate before it")
		}
		parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			return nil, errors.New("not a PKCS #8 private key")
		}
		a := authorities[len(authorities)-1]
		key, ok := parsed.(crypto.Signer)
		if !ok || !publicEqual(key.Public(), a.Cert.PublicKey) {
			return nil, errors.New("not the key of the certificate before it")
		}
		a.key = key
		return authorities, nil
	}
	return nil, fmt.Errorf("type %q, want %s or %s", block.Type, pemCertificate, pemKey)
}

func publicEqual(a, b crypto.PublicKey) bool {
	k, ok := a.(interface{ Equal(crypto.PublicKey) bool })
	return ok && k.Equal(b)
}
