package targets

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// Hash identifies the catalogs of a reply that is not abridged, whatever their order.
func (r *Reply) Hash() string {
	lines := make([]string, len(r.Catalogs))
	for i, c := range r.Catalogs {
		lines[i] = fmt.Sprintf("%q %q %q %t %q", c.Namespace, c.Job, c.Workload, c.Trusted, c.Hash)
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:12])
}

// Abridge removes the catalogs if the reply has the given [Reply.Hash].
func (r *Reply) Abridge(known string) {
	r.Abridged = r.Hash() == known
	if r.Abridged {
		r.Catalogs = nil
	}
}
