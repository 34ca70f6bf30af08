package filestore

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
)

const (
	// diskWait limits how long Open and Close wait for the disk.
	diskWait = 5 * time.Second
	// maxGrant is several times the length of a grant with an RSA certificate, in bytes.
	maxGrant = 16 << 10
	// maxNode is the length of the longest name of a node in Kubernetes.
	maxNode = 253
)

var (
	// ErrNotHeld means that the store has no copy of a node.
	ErrNotHeld = errors.New("this agent holds no copy of the node")
	// ErrNoRoom means that the budget or the file system has no room, even after evictions.
	ErrNoRoom = errors.New("no room on the disk or in the budget")

	errOpening = errors.New("the directory is being read")
	errClosed  = errors.New("the store is closed")
)

// A Config holds the settings of a [Store].
type Config struct {
	// Dir is the directory of the copies. It is created if necessary.
	Dir string
	// FS is the file system. Nil means the operating system's.
	FS vfs.FS
	// Node is the agent's own node, and Ring its ring, which must be on the same file system.
	Node string
	Ring *ring.Ring
	// Budget is the disk space for all copies, in bytes. With 0, the store holds none.
	Budget int64
	// Retention is the age at which blocks expire while no aggregator calls for their expiry.
	Retention time.Duration
	// Kind is set for a store of the agent's own blocks, and is the only kind that it fetches.
	Kind string
	// SyncWrites syncs each entry of a log. It suits only a store with a Kind.
	SyncWrites bool
	// Own lists the stores of the blocks that the agent writes itself; see [Store.Put]. Those blocks are sent
	// after the ring's, in this order. Those that a holder restores go into the node's copy.
	Own []*Store
	// Sealers has an element for each kind other than samples whose open blocks are logs.
	Sealers map[string]Sealer
}

// A Store holds copies. Its own goroutine reads the directory, and then deletes files and saves
// grants, so that orders never wait for the disk.
type Store struct {
	cfg    Config
	fs     vfs.FS
	log    *slog.Logger
	lock   io.Closer // of the directory; used by the store's goroutine
	opened time.Time

	// disk is a semaphore for changes to the copies' directories; see change.
	disk   chan struct{}
	serial atomic.Uint64 // the last number in the name of a log or a temporary file

	// parent is the store that lists this one in [Config.Own]. Its signal written fires after each write here.
	parent  atomic.Pointer[Store]
	written broadcast.Signal

	mu      sync.Mutex
	err     error // the reason why the directory is not in use
	copies  map[string]*nodeCopy
	garbage []string // paths to delete
	limit   int64    // the budget, or less if the file system is nearly full
	// revision counts the additions and extensions of files.
	revision uint64
	// incoming and incomingSeries are the bytes reserved for files that are being received.
	incoming, incomingSeries int64
	// expireBefore is the last argument of Expire, in Unix seconds, and expireAt the time of that call.
	expireBefore int64
	expireAt     time.Time
	horizon      int64 // blocks that end at or before this time have expired

	wake                 chan struct{}
	stop, stopped, ready chan struct{}
}

// Open opens the store. If the directory is unusable, the store holds nothing and retries; see
// [Store.Err]. Open also waits for [Config.Own], and returns within 5 s, even if the disk hangs.
func Open(cfg Config, log *slog.Logger) *Store {
	s := Start(cfg, log)
	deadline := time.After(diskWait)
	for _, next := range append([]*Store{s}, cfg.Own...) {
		select {
		case <-next.ready:
		case <-deadline:
			return s
		}
	}
	return s
}

// Start is like [Open], but does not wait for the disk.
func Start(cfg Config, log *slog.Logger) *Store {
	if cfg.FS == nil {
		cfg.FS = vfs.Default
	}
	s := &Store{
		cfg: cfg, fs: cfg.FS, log: log, opened: time.Now(), err: errOpening, copies: map[string]*nodeCopy{},
		expireBefore: time.Now().Add(-cfg.Retention).Unix(), expireAt: time.Now(),
		disk: make(chan struct{}, 1), wake: make(chan struct{}, 1),
		stop: make(chan struct{}), stopped: make(chan struct{}), ready: make(chan struct{}),
	}
	for _, own := range cfg.Own {
		own.parent.Store(s)
	}
	go s.run()
	return s
}

// isOwn reports whether this is a store of blocks that the agent writes itself.
func (s *Store) isOwn() bool { return s.cfg.Kind != "" }

// Close saves the grants, closes the logs and releases the directory. The caller must end its transfers
// first. Close returns within 5 s, even if the disk hangs.
func (s *Store) Close() error {
	s.mu.Lock()
	if !errors.Is(s.err, errClosed) {
		s.err = errClosed
		close(s.stop)
	}
	s.mu.Unlock()
	select {
	case <-s.stopped:
		return nil
	case <-time.After(diskWait):
		return fmt.Errorf("close %s: the disk has not responded for %v", s.cfg.Dir, diskWait)
	}
}

// Err returns the reason why the directory is not in use, or nil.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// Budget returns the disk space for copies, in bytes. It is 0 while the directory is not in use.
// Except for the agent's own blocks, it is less than configured if the file system is nearly full.
func (s *Store) Budget() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return 0
	}
	return s.limit
}

// Usage returns the disk space of all blocks, and the configured budget.
func (s *Store) Usage() copies.Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return copies.Usage{Bytes: s.used(), Budget: s.cfg.Budget}
}

// ValidNode reports whether name can be a node's, and so is safe as the name of a directory.
func ValidNode(name string) bool {
	return name != "" && len(name) <= maxNode && name[0] != '.' &&
		strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_") == ""
}

// Hold creates an empty copy of a node, or replaces the grant of an existing one. It does not
// verify the grant.
func (s *Store) Hold(node string, grant copies.Grant) error {
	if !ValidNode(node) {
		return fmt.Errorf("%.64q is not the name of a node", node)
	}
	if len(grant) > maxGrant {
		return fmt.Errorf("the grant for %s is too long: %d bytes", node, len(grant))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.copies[node]
	switch {
	case s.err != nil:
		return s.err
	case c == nil && (s.cfg.Budget == 0 || len(s.copies) >= copies.MaxCopies):
		return ErrNoRoom
	case c == nil:
		c = s.newCopy(node)
		s.copies[node] = c
		s.wakeUp()
	}
	c.heldAt = time.Now()
	if c.Grant != grant {
		c.Grant, c.unsaved = grant, true
		s.wakeUp()
	}
	return nil
}

// Drop deletes the copy of a node, if there is one. Its transfers end at their next frame.
func (s *Store) Drop(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.copies[node]; c != nil {
		s.drop(c)
	}
}

// drop deletes a copy. The caller holds s.mu.
func (s *Store) drop(c *nodeCopy) {
	delete(s.copies, c.node)
	c.dropped, c.files, c.bytes = true, nil, 0
	s.garbage = append(s.garbage, c.dir)
	s.wakeUp()
}

// Copies describes the copies, sorted by node. It leaves Following, Kept and Error unset. Bytes omits
// series, because their room is available for other copies.
func (s *Store) Copies() []copies.Copy {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []copies.Copy
	for _, node := range slices.Sorted(maps.Keys(s.copies)) {
		c := s.copies[node]
		series := c.seriesBytes()
		all = append(all, copies.Copy{
			Node: node, History: copies.History{Periods: c.periods(kindSamples), Kinds: c.kinds(), Bytes: c.bytes - series}, SeriesBytes: series,
			Grant: c.Grant, Namespaces: slices.Sorted(maps.Keys(c.namespaces)), EvictedBefore: c.EvictedBefore,
		})
	}
	return all
}

// wakeUp signals the store's goroutine that there is work.
func (s *Store) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}
