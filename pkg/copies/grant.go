package copies

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const (
	// RenewAfter is the age at which aggregators replace a grant.
	RenewAfter = 30 * time.Minute
	// FetchFor is the age up to which a grant allows its holder to fetch history. It bounds how
	// long a former holder can still read, and how long copying continues without aggregators.
	FetchFor = 2 * time.Hour
)

// A Grant is an aggregator's signed statement that an agent may hold a node's history. The holder
// presents it to the agents that it fetches from, and to aggregators. The signature is made with
// the aggregator's certificate, so grants need no key of their own.
//
// The text is the unpadded URL-safe base64 of the time of issue (Unix seconds, 8 bytes, big
// endian) followed by the output of [identity.Source.Sign].
type Grant string

// issuedSize is the length of the time of issue in a grant, in bytes.
const issuedSize = 8

// NewGrant returns a grant for holder to store the history of node. id must be an aggregator's.
func NewGrant(id *identity.Source, node, holder string) (Grant, error) {
	issued := time.Now().Unix()
	signature, err := id.Sign(statement(node, holder, issued))
	if err != nil {
		return "", fmt.Errorf("sign the grant for %s to hold %s: %w", holder, node, err)
	}
	return Grant(base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint64(nil, uint64(issued)), signature...))), nil
}

// Verify checks that an aggregator issued g for this node and holder, under a CA that id trusts
// now. It returns the time of issue, whose age the caller must limit.
func (g Grant) Verify(id *identity.Source, node, holder string) (issued time.Time, err error) {
	b, err := base64.RawURLEncoding.DecodeString(string(g))
	if err != nil || len(b) <= issuedSize {
		return time.Time{}, errors.New("the grant is missing or malformed")
	}
	issued = time.Unix(int64(binary.BigEndian.Uint64(b)), 0)
	signer, err := id.Verify(statement(node, holder, issued.Unix()), b[issuedSize:], issued)
	if err != nil {
		return time.Time{}, fmt.Errorf("the grant is not valid for %s to hold %s: %w", holder, node, err)
	}
	if signer.Role != identity.Aggregator {
		return time.Time{}, fmt.Errorf("the grant was signed by %s, which is not an aggregator", signer)
	}
	return issued, nil
}

// statement returns the signed text. Names of nodes contain no spaces.
func statement(node, holder string, issued int64) []byte {
	return fmt.Appendf(nil, "rollcall grant 1 node=%s holder=%s issued=%d", node, holder, issued)
}
