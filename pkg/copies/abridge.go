package copies

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// Hash identifies the nodes, grants and namespaces of the copies in a report that is not abridged. They take most of a report,
// and rarely change.
func (r *Report) Hash() string {
	hash := sha256.New()
	for i := range r.Copies {
		c := &r.Copies[i]
		_, _ = fmt.Fprintln(hash, c.Node, c.Grant, c.Namespaces) // None contains a space.
	}
	return hex.EncodeToString(hash.Sum(nil)[:12])
}

// Abridge removes the grants and namespaces of the copies if the report has the given [Report.Hash].
func (r *Report) Abridge(known string) {
	r.Abridged = r.Hash() == known
	if !r.Abridged {
		return
	}
	for i := range r.Copies {
		r.Copies[i].Grant = ""
		r.Copies[i].Namespaces = nil
	}
}
