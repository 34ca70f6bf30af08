package authority

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// surveyEvery is how often a rotation queries all members for their keys.
	surveyEvery = 5 * time.Second
)

// A Rotation replaces the gossip key while the fleet runs. It has three steps: all members
// accept the new key, all use it, and all remove the old one. A step starts only when every
// expected node and every aggregator has completed the previous one, so members always share
// a key. An interrupted rotation can be resumed, because the Secret records its progress.
//
// An attacker with the old key can claim to be any member. A Rotation therefore ignores
// unexpected names and queries members over mutual TLS. The field Without excludes members
// that would block it.
type Rotation struct {
	Secrets Secrets
	// Survey queries every member for its keys. The result includes expected nodes that are
	// absent.
	Survey func(ctx context.Context) ([]roster.MemberKeys, error)
	// Patience is the timeout of one step. A Secret takes a minute or two to reach a pod.
	Patience time.Duration
	// Without names the nodes and aggregators not to wait for, such as broken or compromised
	// ones. They may be cut off from gossip.
	Without []string
	// Progress receives progress messages for the operator, one per line.
	Progress io.Writer
}

// Run rotates the key, or resumes an interrupted rotation. If a member does not complete a
// step in time, the error names it, and Run can be called again.
func (r *Rotation) Run(ctx context.Context, log *slog.Logger) error {
	keys, err := r.change(ctx, log, nil, func(keys []identity.GossipKey) []identity.GossipKey { return keys })
	if err != nil {
		return err
	}
	begun := len(keys) > 1
	if !begun {
		if begun, err = r.hasOtherKeys(ctx, keys[0].ID()); err != nil {
			return err
		}
	}
	if begun {
		r.printProgress("resuming an interrupted rotation")
	} else if keys, err = r.change(ctx, log, keys, func(keys []identity.GossipKey) []identity.GossipKey {
		return append(keys, identity.NewGossipKey(time.Now()))
	}); err != nil {
		return err
	}
	fresh, err := newest(keys)
	if err != nil {
		return err
	}
	id := fresh.ID()
	if !same(keys[0], fresh) {
		if err := r.await(ctx, "1 of 3: all accept key "+id, func(ids []string) bool { return slices.Contains(ids, id) }); err != nil {
			return err
		}
		if keys, err = r.change(ctx, log, keys, func(keys []identity.GossipKey) []identity.GossipKey { return withFirst(keys, fresh) }); err != nil {
			return err
		}
	}
	if err := r.await(ctx, "2 of 3: all use key "+id, func(ids []string) bool { return len(ids) > 0 && ids[0] == id }); err != nil {
		return err
	}
	if _, err := r.change(ctx, log, keys, func([]identity.GossipKey) []identity.GossipKey { return []identity.GossipKey{fresh} }); err != nil {
		return err
	}
	if err := r.await(ctx, "3 of 3: all have forgotten the others", func(ids []string) bool { return len(ids) == 1 && ids[0] == id }); err != nil {
		return err
	}
	r.printProgress("done: gossip uses key " + id + " and no other")
	return nil
}

// hasOtherKeys reports whether any member still has a key with an ID other than only.
func (r *Rotation) hasOtherKeys(ctx context.Context, only string) (bool, error) {
	members, err := r.members(ctx)
	return slices.ContainsFunc(members, func(m roster.MemberKeys) bool {
		return slices.ContainsFunc(m.Keys, func(id string) bool { return id != only })
	}), err
}

// members returns the members that the rotation waits for.
func (r *Rotation) members(ctx context.Context) ([]roster.MemberKeys, error) {
	members, err := r.Survey(ctx)
	return slices.DeleteFunc(members, func(m roster.MemberKeys) bool {
		return m.Unexpected || slices.Contains(r.Without, m.Peer.Name)
	}), err
}

// change applies f to the keys in the Secret and returns the result. If from is not nil, it
// fails unless the Secret holds exactly those keys.
func (r *Rotation) change(ctx context.Context, log *slog.Logger, from []identity.GossipKey, f func([]identity.GossipKey) []identity.GossipKey) ([]identity.GossipKey, error) {
	var keys []identity.GossipKey
	err := update(ctx, r.Secrets, GossipSecret, gossipKey, func(content []byte) ([]byte, error) {
		found, err := identity.ParseGossipKeys("key "+gossipKey, content)
		if err != nil {
			return nil, err
		}
		if from != nil && !slices.EqualFunc(found, from, same) {
			return nil, errors.New("another client has changed the keys; if that is another rotation, let it finish")
		}
		keys = f(found)
		if slices.EqualFunc(keys, found, same) {
			return content, nil
		}
		return identity.EncodeGossipKeys(keys), nil
	}, log)
	if err != nil {
		return nil, fmt.Errorf("change Secret %s: %w", GossipSecret, err)
	}
	return keys, nil
}

// await surveys the members until all have completed the step.
func (r *Rotation) await(ctx context.Context, step string, taken func(ids []string) bool) error {
	r.printProgress(step)
	limited, cancel := context.WithTimeout(ctx, r.Patience)
	defer cancel()
	lastMessage := ""
	for {
		members, err := r.members(limited)
		if err == nil {
			lagging := slices.DeleteFunc(slices.Clone(members), func(m roster.MemberKeys) bool { return taken(m.Keys) })
			if len(lagging) == 0 && len(members) > 0 {
				r.printProgress(fmt.Sprintf("  %d of %d members", len(members), len(members)))
				return nil
			}
			err = fmt.Errorf("%d of %d members, still without it: %s", len(members)-len(lagging), len(members), names(lagging))
		}
		if text := err.Error(); text != lastMessage && limited.Err() == nil {
			lastMessage = text
			r.printProgress("  " + text)
		}
		select {
		case <-limited.Done():
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return fmt.Errorf("step %s: not after %v: %s; check these members, and run this command again to resume, perhaps with --without", step, r.Patience, lastMessage)
		case <-time.After(surveyEvery):
		}
	}
}

func (r *Rotation) printProgress(text string) { fmt.Fprintln(r.Progress, text) }

// newest returns the most recently created key.
func newest(keys []identity.GossipKey) (identity.GossipKey, error) {
	chosen := keys[0]
	for _, k := range keys[1:] {
		if k.Made.Equal(chosen.Made) {
			return chosen, errors.New("there are several keys, and no comment (# made TIME) shows which is newer; remove all but the one in use, when no member needs another")
		}
		if k.Made.After(chosen.Made) {
			chosen = k
		}
	}
	return chosen, nil
}

func withFirst(keys []identity.GossipKey, first identity.GossipKey) []identity.GossipKey {
	rest := slices.DeleteFunc(slices.Clone(keys), func(k identity.GossipKey) bool { return same(k, first) })
	return append([]identity.GossipKey{first}, rest...)
}

func same(a, b identity.GossipKey) bool { return bytes.Equal(a.Key, b.Key) }

// names lists the first few members with their errors.
func names(members []roster.MemberKeys) string {
	var texts []string
	for _, m := range members {
		text := m.Peer.String()
		if m.Err != "" {
			text += " (" + m.Err + ")"
		}
		texts = append(texts, text)
	}
	return obs.Some(texts, len(texts))
}
