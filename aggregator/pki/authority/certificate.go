package authority

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/enrol"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// Issue signs a certificate whose only name is the peer's URI. It fails if there is no CA
// yet, or if this machine's clock is wrong.
func (k *Keeper) Issue(peer identity.Peer, key crypto.PublicKey, life time.Duration) (*x509.Certificate, error) {
	authorities := k.known.Load().authorities
	if len(authorities) == 0 {
		return nil, fmt.Errorf("there is no CA yet: %w", k.Err())
	}
	if err := k.checkClock(); err != nil {
		return nil, err
	}
	return issue(authorities, peer, key, life, time.Now())
}

// ServingCertificate returns this aggregator's certificate for clients that are not members. Its chain verifies against
// both the yearly CA and the anchor. It fails if there is no certificate yet.
func (k *Keeper) ServingCertificate() (tls.Certificate, error) {
	cert := k.serving.Load()
	if cert == nil {
		return tls.Certificate{}, errors.New("this aggregator has no certificate yet")
	}
	return *cert, nil
}

// issue signs a certificate that expires no later than its CA.
func issue(authorities []*identity.Authority, peer identity.Peer, key crypto.PublicKey, life time.Duration, now time.Time, change ...func(*x509.Certificate)) (*x509.Certificate, error) {
	ca := signer(authorities, now)
	if ca == nil {
		return nil, fmt.Errorf("issue %v: no CA can sign", peer)
	}
	to := now.Add(life)
	if end := ca.Cert.NotAfter; to.After(end) {
		to = end
	}
	return ca.Issue(peer, key, now.Add(-identity.Backdated), to, change...)
}

// checkClock returns an error if this machine's clock is off by more than maxSkew. An
// aggregator with a wrong date could retire a CA that all other members need.
func (k *Keeper) checkClock() error {
	skew := k.cfg.Skew().Round(time.Second)
	switch {
	case skew > maxSkew:
		return fmt.Errorf("the clock of this node is %v ahead of the API server's; nothing is signed until it is set", skew)
	case skew < -maxSkew:
		return fmt.Errorf("the clock of this node is %v behind the API server's; nothing is signed until it is set", -skew)
	}
	return nil
}

// certify issues this aggregator's own certificate. It does so at the start, after two
// thirds of the certificate's lifetime, when the CAs change, and when the clock was set
// back.
func (k *Keeper) certify(all cas, now time.Time) error {
	authorities := all.authorities
	trusted := bundle(authorities) + bundle(all.anchors)
	if k.own != nil && trusted == k.trusted && now.Before(k.renew) && now.After(k.own.NotBefore) {
		return nil
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	cert, err := issue(authorities, k.id.Self(), key.Public(), enrol.Lifetime, now, func(c *x509.Certificate) {
		c.DNSNames = k.cfg.DNSNames
	})
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	for _, a := range authorities {
		roots.AddCert(a.Cert)
	}
	own := tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key, Leaf: cert}
	serving, err := all.withIntermediate(own, now)
	if err != nil {
		return err
	}
	k.serving.Store(&serving) // before Install, which lets the authenticated port start
	if err := k.id.Install(own, roots); err != nil {
		return err
	}
	now = now.Round(0) // a monotonic clock stands still while a machine sleeps
	k.own, k.trusted, k.renew = cert, trusted, now.Add(cert.NotAfter.Sub(now)*2/3)
	k.log.Info("own certificate issued", "peer", k.id.Self().String(), "not_after", cert.NotAfter)
	return nil
}
