package register

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
)

// A Store holds the encoded register for all aggregators. It must be safe for concurrent use.
type Store interface {
	// Load returns the content, which is empty at first, and its version.
	Load(ctx context.Context) (content []byte, version string, err error)
	// Save replaces the content. It returns [ErrConflict] if the store is no longer at version.
	Save(ctx context.Context, content []byte, version string) error
}

var (
	// ErrConflict means that another aggregator has written to the store.
	ErrConflict = errors.New("the register has changed since it was read")
	// ErrNoStore means that the store does not exist, or that this aggregator may not use it.
	ErrNoStore = errors.New("the register has no store")
)

// A Memory is a [Store] that the aggregators of one process can share. The zero value is empty.
type Memory struct {
	mu      sync.Mutex
	content []byte
	writes  int
}

// Seed stores a register that began at since, in Unix seconds, and has nodes that have departed. It
// is for simulations of the past.
func (m *Memory) Seed(since int64, departed []*Node) error {
	s := &state{entries: map[string]entry{}, since: since}
	for _, n := range departed {
		machine, err := json.Marshal(n.Machine)
		if err != nil {
			return fmt.Errorf("encode the machine of %s: %w", n.Name, err)
		}
		end := n.Periods.Bounds().To
		s.entries[n.Name] = entry{sampled: n.Periods, seen: end, gone: end, retention: n.Retention, machine: string(machine), address: n.Address, copied: n.Copied}
	}
	content, err := encode(s, maxSize)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.content = content
	return err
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
