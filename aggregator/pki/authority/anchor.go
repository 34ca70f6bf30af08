package authority

import (
	"crypto/tls"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const (
	// anchorService is how long an anchor signs: ten years, with their leap days.
	anchorService = 3653 * 24 * time.Hour
	// anchorGrace is how long an anchor stays valid after its replacement. It covers the certificates that were issued
	// before, and clients with a wrong clock.
	anchorGrace = 7 * 24 * time.Hour
	// anchorAnnounce is how long before the replacement of an anchor its successor is published. It must exceed
	// lifetime, or [Keeper.Deadlines] would take a yearly CA for older than all anchors.
	anchorAnnounce = 2 * lifetime
	// notice is how long before a deadline [Keeper.Deadlines] reports it.
	notice = 31 * 24 * time.Hour
)

// Deadlines holds the times at which clients stop working if they keep an old copy of the ConfigMap. A time is zero
// unless it is at most a month away.
type Deadlines struct {
	// YearlyCA is for copies from before there was an anchor, which only an update from an earlier release leaves.
	YearlyCA time.Time
	// Anchor is for copies from before the successor of the anchor was published.
	Anchor time.Time
}

// Deadlines returns the deadlines of the next month. There are none without Config.DNSNames, because no client
// could then use a copy.
func (k *Keeper) Deadlines() Deadlines {
	var d Deadlines
	all := k.known.Load().cas
	if len(k.cfg.DNSNames) == 0 || len(all.anchors) == 0 {
		return d
	}
	now := time.Now()
	ifSoon := func(t time.Time) time.Time {
		if t.Sub(now) > notice {
			return time.Time{}
		}
		return t
	}
	oldest := all.anchors[0]
	d.Anchor = ifSoon(anchorReplacement(oldest))
	// A fresh installation creates its CA and its anchor in one update, with the same start.
	if ca := signer(all.authorities, now); ca != nil && ca.Cert.NotBefore.Before(oldest.Cert.NotBefore) {
		d.YearlyCA = ifSoon(all.replacement(ca))
	}
	return d
}

// replacement returns when a yearly CA stops signing.
func (c cas) replacement(ca *identity.Authority) time.Time {
	if newest := c.authorities[len(c.authorities)-1]; newest != ca {
		return adoption(newest)
	}
	return ca.Cert.NotAfter.Add(adopt - announce)
}

// anchorReplacement returns when an anchor stops signing.
func anchorReplacement(anchor *identity.Authority) time.Time {
	return anchor.Cert.NotAfter.Add(-anchorGrace)
}

// anchorsFor returns the anchors, unless authorities shows that the CA has been replaced since. A replaced anchor may
// have been stolen, and must not be restored.
func (c cas) anchorsFor(authorities []*identity.Authority) []*identity.Authority {
	for _, a := range authorities {
		if slices.ContainsFunc(c.authorities, func(b *identity.Authority) bool { return a.Cert.Equal(b.Cert) }) {
			return c.anchors
		}
	}
	return nil
}

// updateAnchors renews the anchors in the data of the Secret, and returns them. It restores last if data has none.
// On an error, it returns last.
func updateAnchors(data map[string][]byte, last []*identity.Authority, now time.Time) ([]*identity.Authority, error) {
	anchors, err := identity.ParseAuthorities(data[anchorsKey])
	if err != nil {
		return last, fmt.Errorf("key %s of Secret %s: %w; remove the key: an aggregator that still has the anchor restores it; otherwise clients must copy %s again", anchorsKey, AuthoritySecret, err, anchorBundleKey)
	}
	if len(anchors) == 0 {
		anchors = last
	}
	if anchors, err = renewAnchors(anchors, now); err != nil {
		return last, err
	}
	encoded, err := identity.EncodeAuthorities(anchors)
	if err != nil {
		return last, err
	}
	data[anchorsKey] = encoded
	return anchors, nil
}

// renewAnchors returns the anchors that should exist now, oldest first. It does not modify anchors.
func renewAnchors(anchors []*identity.Authority, now time.Time) ([]*identity.Authority, error) {
	next := inService(anchors, now)
	if len(next) > 0 && anchorReplacement(next[len(next)-1]).Sub(now) > anchorAnnounce {
		return next, nil
	}
	successor, err := identity.NewAnchor("rollcall-anchor", now.Add(-identity.Backdated), now.Add(anchorService+anchorGrace))
	if err != nil {
		return nil, err
	}
	return append(next, successor), nil
}

// inService returns the anchors that sign now or will do so later.
func inService(anchors []*identity.Authority, now time.Time) []*identity.Authority {
	return slices.DeleteFunc(slices.Clone(anchors), func(a *identity.Authority) bool {
		return !a.Signs() || !now.Before(anchorReplacement(a))
	})
}

// withIntermediate adds the link to the anchor to a certificate that was issued now. Only the oldest anchor signs:
// every copy has it, and OpenSSL would try only the first of two intermediates.
func (c cas) withIntermediate(cert tls.Certificate, now time.Time) (tls.Certificate, error) {
	anchors := inService(c.anchors, now)
	if len(anchors) == 0 {
		return cert, nil
	}
	intermediate, err := anchors[0].CrossSign(signer(c.authorities, now).Cert, cert.Leaf.NotBefore, cert.Leaf.NotAfter)
	if err != nil {
		return tls.Certificate{}, err
	}
	cert.Certificate = [][]byte{cert.Leaf.Raw, intermediate.Raw}
	return cert, nil
}
