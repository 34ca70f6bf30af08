package discovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

const (
	// rereadEvery is how soon a change of a Secret, or of the right to read it, takes effect.
	rereadEvery = time.Minute
	readTimeout = 10 * time.Second
	// readsAtATime bounds the concurrent requests to the API server.
	readsAtATime = 4
	// maxKeys limits the keys that the monitors of an untrusted namespace refer to, and maxValue each value, in bytes.
	maxKeys, maxValue = 64, 256 << 10
)

var (
	// ErrTemporary marks an error of a [KeyReader] after which the last value still applies.
	ErrTemporary = errors.New("the API server is not available")

	errUnread      = errors.New("its Secrets have not been read yet")
	errTooManyKeys = fmt.Errorf("the monitors of an untrusted namespace may refer to %d keys of Secrets and ConfigMaps", maxKeys)
)

// A KeyReader returns the value of a key. Its errors are shown to the users of the key's namespace.
type KeyReader func(context.Context, monitor.KeyRef) (string, error)

type key struct {
	value string
	err   error
	read  time.Time // zero until the API server has responded
}

// wantKeys adds the keys of a pool that has targets. The caller holds d.mu.
func (d *Discovery) wantKeys(p *monitor.Pool) {
	for _, ref := range p.Refs() {
		if d.keys[ref] != nil || !d.cfg.Trusts(ref.Namespace) && d.keysIn(ref.Namespace) >= maxKeys {
			continue
		}
		d.keys[ref] = &key{err: errUnread}
		d.newKeys.Notify()
	}
}

func (d *Discovery) keysIn(namespace string) (n int) {
	for ref := range d.keys {
		if ref.Namespace == namespace {
			n++
		}
	}
	return n
}

// lookup returns the value of a key. The caller holds d.mu.
func (d *Discovery) lookup(ref monitor.KeyRef) (string, error) {
	k := d.keys[ref]
	if k == nil {
		return "", errTooManyKeys
	}
	return k.value, k.err
}

// awaitsKeys reports whether a key has never been read. The caller holds d.mu.
func (d *Discovery) awaitsKeys() bool {
	for _, k := range d.keys {
		if k.read.IsZero() {
			return true
		}
	}
	return false
}

// readKeys reads each new key at once, and all keys at intervals, until ctx ends.
func (d *Discovery) readKeys(ctx context.Context, read KeyReader) {
	for ctx.Err() == nil {
		added := d.newKeys.Changed()
		var reading errgroup.Group
		reading.SetLimit(readsAtATime)
		for _, ref := range d.dueKeys() {
			reading.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, readTimeout)
				defer cancel()
				value, err := read(ctx, ref)
				d.setKey(ref, value, err)
				return nil
			})
		}
		_ = reading.Wait() // None fails.
		select {
		case <-ctx.Done():
		case <-added:
		case <-time.After(rereadEvery / 4):
		}
	}
}

// dueKeys forgets the keys that no target needs, and returns those to read.
func (d *Discovery) dueKeys() (due []monitor.KeyRef) {
	d.mu.Lock()
	defer d.mu.Unlock()
	wanted := map[monitor.KeyRef]bool{}
	for p := range d.counts {
		for _, ref := range p.Refs() {
			wanted[ref] = true
		}
	}
	before := len(d.keys)
	maps.DeleteFunc(d.keys, func(ref monitor.KeyRef, _ *key) bool { return !wanted[ref] })
	if len(d.keys) < before {
		d.work.Notify() // It may have waited for one of them.
		for p := range d.counts {
			d.wantKeys(p) // There may be room now.
		}
	}
	for ref, k := range d.keys {
		if k.read.IsZero() || time.Since(k.read) >= rereadEvery {
			due = append(due, ref)
		}
	}
	return due
}

func (d *Discovery) setKey(ref monitor.KeyRef, value string, err error) {
	if len(value) > maxValue {
		value, err = "", fmt.Errorf("the key %s of %s exceeds %d KiB", ref.Key, ref.Name, maxValue>>10)
	}
	d.change(func() {
		k := d.keys[ref]
		if k == nil {
			return
		}
		switch {
		case !errors.Is(err, ErrTemporary):
			k.read = time.Now()
		case k.err == nil: // It stays due.
			return
		}
		if value != k.value || (err == nil) != (k.err == nil) {
			d.reviseUsersOf(ref.Namespace)
		}
		k.value, k.err = value, err
	})
}

// reviseUsersOf changes the revision of each node on which a monitor of a namespace may have targets. The caller holds d.mu.
func (d *Discovery) reviseUsersOf(namespace string) {
	d.revise(nil)
	ns := d.namespaces[namespace]
	if ns == nil || d.cfg.Trusts(namespace) {
		d.everywhere = d.revision
		return
	}
	for _, p := range ns.pods {
		if p.host != nil && p.host.on != nil {
			p.host.on.revision = d.revision
		}
	}
}
