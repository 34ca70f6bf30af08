package remotewrite

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
)

// A Mark is the position up to which the store has received samples.
type Mark struct {
	// Store identifies the store; see [Config.StoreID].
	Store string `json:"store"`
	// Sent is the newest slot that the store has received completely, in Unix seconds, or 0 if
	// there is none.
	Sent int64 `json:"sent"`
	// To, if it is after Sent, is the last slot of the batch in progress. Of that batch, the store
	// has received all groups up to After, or nothing if After is nil.
	To    int64  `json:"to,omitempty"`
	After *Group `json:"after,omitempty"`
	// Untried is set until the store has accepted or rejected a sample. Its URL may be mistyped.
	Untried bool `json:"untried,omitempty"`
}

// EarlierMarks has the marks of the stores before the current one, newest first.
type EarlierMarks [3]Mark

// Switch returns the mark of a store, given the current mark, which it remembers if that belongs to another store. A store
// without a mark continues an untried one. Correcting a mistyped URL therefore loses nothing.
func (e *EarlierMarks) Switch(current Mark, store string) Mark {
	if current.Store == store {
		return current
	}
	next := Mark{Store: store}
	all := slices.Clone(e[:])
	if current.Untried {
		next.Sent = current.Sent
		next.Untried = true
	} else {
		all = slices.Insert(all, 0, Mark{Store: current.Store, Sent: current.Sent})
	}
	if i := slices.IndexFunc(all, func(m Mark) bool { return m.Store == store }); i >= 0 {
		next = all[i]
		all = slices.Delete(all, i, i+1)
	}
	*e = EarlierMarks{}
	copy(e[:], all)
	return next
}

// Marks stores the mark of one [Sender]. Its methods must return within a few seconds.
type Marks interface {
	// Load returns the mark of a store; see [EarlierMarks.Switch]. After an error, the sender treats the store as new.
	Load(store string) (Mark, error)
	// Save is called before each batch, between the requests of a batch, and when the sender stops. The sender
	// reports an error and continues.
	Save(Mark) error
}

// StoreID identifies the store in the mark of the sender with that name. Another URL or tenant counts as a new
// store, which receives the initial backfill.
func (c *Config) StoreID(name string) string {
	sum := sha256.New()
	headers := http.Header{}
	for header, value := range c.Headers.Values {
		headers.Set(header, value)
	}
	// Mimir and Cortex use the first header, and Thanos the second.
	fmt.Fprintf(sum, "%q %q %q %q", name, c.URL, headers.Get("X-Scope-OrgID"), headers.Get("THANOS-TENANT"))
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// Destination returns a text that is the same for two senders if they would write a series to the same store, with the same labels.
func (c *Config) Destination() string {
	return fmt.Sprintf("%s %q %q", c.StoreID(""), c.Labels.String(), c.Drop.String())
}
