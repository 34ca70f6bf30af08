// Package sharedstate stores the documents that aggregators share: the register, the states of alerts, and the
// ledger of messages. Each has its own rules for merging, and for an outage of its store.
package sharedstate

import (
	"context"
	"errors"
	"strconv"
	"sync"
)

// A Store holds one encoded document for all aggregators. It must be safe for concurrent use.
type Store interface {
	// Load returns the content, which is empty at first, and its version.
	Load(ctx context.Context) (content []byte, version string, err error)
	// Save replaces the content. It returns [ErrConflict] if the store is no longer at version.
	Save(ctx context.Context, content []byte, version string) error
}

var (
	// ErrConflict means that another aggregator has written to the store.
	ErrConflict = errors.New("the stored document has changed since it was read")
	// ErrNoStore means that the store does not exist, or that this aggregator may not use it.
	ErrNoStore = errors.New("the ConfigMap is not available")
)

// A Memory is a [Store] that the aggregators of one process can share. The zero value is empty.
type Memory struct {
	mu      sync.Mutex
	content []byte
	writes  int
}

// Load implements [Store].
func (m *Memory) Load(context.Context) ([]byte, string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.content, strconv.Itoa(m.writes), nil
}

// Save implements [Store].
func (m *Memory) Save(_ context.Context, content []byte, version string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if version != strconv.Itoa(m.writes) {
		return ErrConflict
	}
	m.content = content
	m.writes++
	return nil
}

// Writes returns the number of successful calls of Save.
func (m *Memory) Writes() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.writes
}
