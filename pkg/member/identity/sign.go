package identity

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"time"
)

// signed is the ASN.1 structure that [Source.Sign] returns.
type signed struct {
	Signature []byte
	Chain     [][]byte // DER, leaf first
}

// Sign signs message with this process's key. The result includes the certificate chain, so that
// any member can check it with [Source.Verify]. The message should begin with a fixed text that
// names its purpose.
func (s *Source) Sign(message []byte) ([]byte, error) {
	m := s.latest()
	if m == nil {
		return nil, errNoCertificate
	}
	key, ok := m.cert.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, errors.New("the private key cannot sign")
	}
	hash := crypto.SHA256
	if _, ok := key.Public().(ed25519.PublicKey); ok {
		hash = 0 // Ed25519 hashes the message itself
	} else {
		digest := sha256.Sum256(message)
		message = digest[:]
	}
	signature, err := key.Sign(rand.Reader, message, hash)
	if err != nil {
		return nil, err
	}
	return asn1.Marshal(signed{signature, m.cert.Certificate})
}

// Verify checks a result of [Source.Sign] and returns the signer. The signer's certificate must
// have been valid at the given time, and its CA must be trusted now.
func (s *Source) Verify(message, signature []byte, at time.Time) (Peer, error) {
	m := s.latest()
	if m == nil {
		return Peer{}, errNoCertificate
	}
	var in signed
	if _, err := asn1.Unmarshal(signature, &in); err != nil {
		return Peer{}, fmt.Errorf("parse the signature: %w", err)
	}
	chain := make([]*x509.Certificate, len(in.Chain))
	for i, der := range in.Chain {
		var err error
		if chain[i], err = x509.ParseCertificate(der); err != nil {
			return Peer{}, err
		}
	}
	signer, refusal := m.verifyAt(chain, x509.ExtKeyUsageClientAuth, at)
	if refusal != nil {
		return Peer{}, refusal
	}
	algorithm := x509.PureEd25519
	switch chain[0].PublicKey.(type) {
	case *ecdsa.PublicKey:
		algorithm = x509.ECDSAWithSHA256
	case *rsa.PublicKey:
		algorithm = x509.SHA256WithRSA
	}
	if err := chain[0].CheckSignature(algorithm, message, in.Signature); err != nil {
		return Peer{}, err
	}
	return signer, nil
}
