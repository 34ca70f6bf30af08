package identity

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Role is the kind of a fleet member.
type Role string

const (
	// An Agent stores the history of one node and serves it to aggregators.
	Agent Role = "agent"
	// An Aggregator queries agents and merges their responses.
	Aggregator Role = "aggregator"
)

// Valid reports whether r is Agent or Aggregator.
func (r Role) Valid() bool { return r == Agent || r == Aggregator }

// scheme is the URI scheme of a peer in a certificate.
const scheme = "rollcall"

// A Peer identifies a member of the fleet. An agent has its node's name, and an
// aggregator its pod's name.
type Peer struct {
	Role Role
	Name string
}

// String returns the peer's URI, such as rollcall://agent/node-1.
func (p Peer) String() string { return p.URI().String() }

// URI returns the peer as a certificate's subject alternative name.
func (p Peer) URI() *url.URL {
	return &url.URL{Scheme: scheme, Host: string(p.Role), Path: "/" + p.Name}
}

// Validate returns an error if the role or the name is invalid.
func (p Peer) Validate() error {
	if !p.Role.Valid() {
		return fmt.Errorf("unknown role %q", p.Role)
	}
	if !ValidName(p.Name) {
		return fmt.Errorf("name %q is not a DNS-1123 subdomain", p.Name)
	}
	return nil
}

// ValidName reports whether name is a DNS-1123 subdomain, as Kubernetes requires for
// nodes and pods. Such a name has at most 253 bytes and consists of labels joined by '.'.
// A label may have any length, and consists of lowercase letters, digits and inner '-'.
func ValidName(name string) bool {
	return len(name) <= model.MaxName && subdomain.MatchString(name)
}

var subdomain = regexp.MustCompile(`^[a-z0-9]+(?:(?:-+|\.)[a-z0-9]+)*$`)

// PeerOf returns the peer that a certificate names. The caller must have verified the
// certificate. It must have exactly one rollcall URI, in the form of [Peer.String]. URIs
// with other schemes are ignored.
func PeerOf(cert *x509.Certificate) (Peer, error) {
	var found *url.URL
	for _, u := range cert.URIs {
		if u.Scheme != scheme {
			continue
		}
		if found != nil {
			return Peer{}, fmt.Errorf("certificate has several %s URIs: %s and %s", scheme, found, u)
		}
		found = u
	}
	if found == nil {
		return Peer{}, fmt.Errorf("certificate has no %s URI", scheme)
	}
	name, _ := strings.CutPrefix(found.Path, "/")
	peer := Peer{Role: Role(found.Host), Name: name}
	if err := peer.Validate(); err != nil {
		return Peer{}, fmt.Errorf("certificate URI %s: %w", found, err)
	}
	// Reject users, ports, queries, fragments and escapes, so that each peer has only one
	// URI.
	if *found != *peer.URI() {
		return Peer{}, fmt.Errorf("certificate URI %s is not %s", found, peer)
	}
	return peer, nil
}
