package roster

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// KeysInUse is the content of a member's debug page about its gossip keys.
type KeysInUse struct {
	// Keys holds the IDs of the accepted keys. The member encrypts with the first.
	Keys []string `json:"keys"`
}

// MemberKeys is the result of querying a member for its keys.
type MemberKeys struct {
	Peer identity.Peer `json:"peer"`
	KeysInUse
	// Err is the reason why the keys are unknown, or empty.
	Err string `json:"error,omitempty"`
	// Unexpected is set if the member is not an expected node. Any holder of the gossip key
	// can claim any name.
	Unexpected bool `json:"unexpected,omitempty"`
}

// A keyring keeps memberlist's keys equal to those that read returns.
//
// Rotating a key takes three steps: add the new key second, swap the two, and remove the
// old key. Each step must reach all members before the next begins.
type keyring struct {
	read func() ([][]byte, error)
	ring *memberlist.Keyring
	log  *slog.Logger
	seen string // fingerprint of read's last result
}

func openKeyring(read func() ([][]byte, error), log *slog.Logger) (*keyring, error) {
	keys, err := read()
	if err != nil {
		return nil, err
	}
	ring, err := memberlist.NewKeyring(keys, keys[0])
	if err != nil {
		return nil, err
	}
	return &keyring{read: read, ring: ring, log: log, seen: fingerprint(keys, nil)}, nil
}

// ids returns the [identity.GossipKey.ID] of each key in use, primary first.
func (k *keyring) ids() []string {
	var ids []string
	for _, key := range k.ring.GetKeys() {
		ids = append(ids, identity.GossipKey{Key: key}.ID())
	}
	return ids
}

// watch reloads the keys at each interval until ctx ends. After an error, the old keys
// stay in use.
func (k *keyring) watch(ctx context.Context, every time.Duration) {
	for sleep.UntilTick(ctx, every) {
		keys, err := k.read()
		now := fingerprint(keys, err)
		if now == k.seen {
			continue
		}
		k.seen = now
		if err == nil {
			err = k.install(keys)
		}
		if err != nil {
			k.log.Error("gossip keys not reloaded, keeping the old ones", "error", err)
			continue
		}
		k.log.Info("gossip keys reloaded", "keys", len(keys))
	}
}

// install adds the new keys, makes the first one primary, and removes the old keys. This
// order ensures that members always share a key.
func (k *keyring) install(keys [][]byte) error {
	for _, key := range keys {
		if err := k.ring.AddKey(key); err != nil {
			return err
		}
	}
	var gone [][]byte
	for _, key := range k.ring.GetKeys() {
		if !contains(keys, key) {
			gone = append(gone, key)
		}
	}
	// RemoveKey shifts the following keys within a slice that readers may still hold, which
	// is a data race. Removing the last key shifts nothing, so move the old keys to the end
	// first. UseKey moves a key to the front.
	if len(gone) > 0 {
		for _, key := range slices.Backward(keys[1:]) {
			if err := k.ring.UseKey(key); err != nil {
				return err
			}
		}
	}
	if err := k.ring.UseKey(keys[0]); err != nil {
		return err
	}
	for range gone {
		ring := k.ring.GetKeys()
		if err := k.ring.RemoveKey(ring[len(ring)-1]); err != nil {
			return err
		}
	}
	return nil
}

func contains(keys [][]byte, key []byte) bool {
	return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
}

// fingerprint identifies a result of reading the keys.
func fingerprint(keys [][]byte, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return "keys: " + string(bytes.Join(keys, []byte{0}))
}
