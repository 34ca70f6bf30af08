package authority

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const (
	// lifetime is the validity period of a CA.
	lifetime = 365 * 24 * time.Hour
	// announce is how long before the newest CA expires its successor is created and
	// published. A fleet without a working aggregator for a month has bigger problems than
	// certificates.
	announce = 30 * 24 * time.Hour
	// adopt is how long after its creation the successor starts to sign. Every agent has it
	// by then: a mounted ConfigMap updates within two minutes, and a node that is down for
	// more than a week enrols again when it returns.
	adopt = 7 * 24 * time.Hour
)

// renewAuthorities returns the CAs that should exist now, oldest first, and whether they
// differ from authorities. It adds a first CA or a successor when one is due, removes
// expired CAs, and drops the keys of CAs that will not sign again. It does not modify
// authorities.
func renewAuthorities(authorities []*identity.Authority, name string, now time.Time) ([]*identity.Authority, bool, error) {
	next := slices.DeleteFunc(slices.Clone(authorities), func(a *identity.Authority) bool { return !now.Before(a.Cert.NotAfter) })
	changed := len(next) != len(authorities)
	if len(next) == 0 || next[len(next)-1].Cert.NotAfter.Sub(now) < announce || !next[len(next)-1].Signs() {
		a, err := identity.NewAuthority(name, now.Add(-identity.Backdated), now.Add(lifetime))
		if err != nil {
			return nil, false, err
		}
		next, changed = append(next, a), true
	}
	signing := signer(next, now)
	for i, a := range next {
		if a == signing {
			break
		}
		if a.Signs() {
			next[i], changed = a.Retired(), true
		}
	}
	return next, changed, nil
}

// signer returns the CA that signs now: the newest that is old enough for all members to
// trust it, or else the oldest that can sign. It returns nil if there is none.
func signer(authorities []*identity.Authority, now time.Time) *identity.Authority {
	var chosen *identity.Authority
	for _, a := range authorities {
		canSign := a.Signs() && !now.Before(a.Cert.NotBefore)
		if canSign && (chosen == nil || !now.Before(adoption(a))) {
			chosen = a
		}
	}
	return chosen
}

// adoption returns when a successor starts to sign.
func adoption(successor *identity.Authority) time.Time {
	return successor.Cert.NotBefore.Add(identity.Backdated + adopt)
}

// bundle returns the CA certificates as PEM.
func bundle(authorities []*identity.Authority) string {
	var pem []byte
	for _, a := range authorities {
		pem = append(pem, identity.EncodeCertificate(a.Cert)...)
	}
	return string(pem)
}
