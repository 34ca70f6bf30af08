package remotewrite

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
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
}

// Marks stores the mark of one [Sender]. Its methods must return within a few seconds.
type Marks interface {
	// Load returns the saved mark of a store, or a mark with only Store if there is none. After an error, the
	// sender treats the store as new.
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
