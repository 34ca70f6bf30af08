package filestore

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

const (
	// pageSize is the unit in which file systems allocate space, in bytes.
	pageSize = 4 << 10
	// maxNamespaces limits the namespaces of a copy, and with them the size of a report.
	maxNamespaces = 4096
	// unreadableFor is how long reads of a file must fail before it counts as damaged.
	unreadableFor = 3 * time.Minute
)

// A state is what a copy stores besides its blocks.
type state struct {
	Grant         copies.Grant `json:"grant"`
	EvictedBefore int64        `json:"evictedBefore,omitempty"`
	// SeriesEvictedBefore applies only to [KindSeries], in addition to EvictedBefore.
	SeriesEvictedBefore int64 `json:"seriesEvictedBefore,omitempty"`
}

// A nodeCopy lists the files of one node. Store.mu guards its variable fields.
type nodeCopy struct {
	node, dir string
	state
	files      []*file          // sorted by From
	bytes      int64            // disk space of the files
	revision   uint64           // the highest that any of its files has had
	namespaces map[string]int64 // the start of each namespace's newest block, in Unix seconds

	// resolution caches the sampling interval of the block whose first slot is resolutionFrom.
	resolution     time.Duration
	resolutionFrom int64

	heldAt, evictedAt time.Time
	receivers         int  // running calls of Receive
	losses            int  // counts the events after which there is more to fetch
	unsaved, dropped  bool // unsaved: state differs from its file
}

// A file is a closed block or a log.
type file struct {
	ID
	path      string
	size      int64     // in bytes; of a log, up to its last valid frame
	revision  uint64    // that of the store when the file was last added or extended
	receiving bool      // a transfer or the agent appends to this log
	failing   time.Time // when reads began to fail; zero if the last one succeeded
}

const logSuffix = ".log"

func (f *file) isLog() bool { return strings.HasSuffix(f.path, logSuffix) }

// diskSpace returns the space that a file of that size occupies.
func diskSpace(size int64) int64 { return (size + pageSize - 1) / pageSize * pageSize }

func (s *Store) newCopy(node string) *nodeCopy {
	return &nodeCopy{node: node, dir: s.fs.PathJoin(s.cfg.Dir, node), namespaces: map[string]int64{}, heldAt: time.Now()}
}

// startingAt returns the files whose blocks begin at a time. They include all versions of such a block.
func (c *nodeCopy) startingAt(from int64) []*file {
	first, _ := slices.BinarySearchFunc(c.files, from, compareFrom)
	end, _ := slices.BinarySearchFunc(c.files, from+1, compareFrom)
	return c.files[first:end]
}

// find returns the file with the longest version of a block, or nil if none covers id.
func (c *nodeCopy) find(id ID) (found *file) {
	for _, f := range c.startingAt(id.From) {
		if f.covers(id) {
			found, id = f, f.ID
		}
	}
	return found
}

// hasClosed reports whether a closed block covers id.
func (c *nodeCopy) hasClosed(id ID) bool {
	return slices.ContainsFunc(c.startingAt(id.From), func(f *file) bool { return !f.isLog() && f.covers(id) })
}

func compareFrom(f *file, from int64) int { return cmp.Compare(f.From, from) }

// add lists a file that is on disk, and deletes the earlier versions of its block. The caller holds
// s.mu, as for the following methods.
func (s *Store) add(c *nodeCopy, f *file, namespaces []string) {
	i, _ := slices.BinarySearchFunc(c.files, f.From, compareFrom)
	c.files = slices.Insert(c.files, i, f)
	c.bytes += diskSpace(f.size)
	s.grown(c, f, namespaces)
}

// grown updates a copy after f was added or extended.
func (s *Store) grown(c *nodeCopy, f *file, namespaces []string) {
	for _, name := range namespaces {
		if from, ok := c.namespaces[name]; ok || len(c.namespaces) < maxNamespaces {
			c.namespaces[name] = max(from, f.From)
		}
	}
	s.revision++
	c.revision, f.revision = s.revision, s.revision
	// A received version is not synced. If both holders lose power right after a new transfer, and the node never
	// returns, the whole block is lost.
	replaced := func(old *file) bool { return old != f && !old.receiving && f.covers(old.ID) }
	if slices.ContainsFunc(c.startingAt(f.From), replaced) {
		s.remove(c, replaced)
	}
}

// remove deletes the files that match, and reports whether there were any.
func (s *Store) remove(c *nodeCopy, match func(*file) bool) bool {
	n := len(c.files)
	c.files = slices.DeleteFunc(c.files, func(f *file) bool {
		if !match(f) {
			return false
		}
		c.bytes -= diskSpace(f.size)
		f.receiving = false
		s.garbage = append(s.garbage, f.path)
		return true
	})
	if len(c.files) == n {
		return false
	}
	maps.DeleteFunc(c.namespaces, func(_ string, from int64) bool { return len(c.files) == 0 || from < c.files[0].From })
	s.wakeUp()
	return true
}

// noteRead records the result of reading the file at path, and deletes the file if it is damaged.
// It takes s.mu.
func (s *Store) noteRead(c *nodeCopy, path string, err error) {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.ENOMEM) {
		return // not a fault of the file
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(c.files, func(f *file) bool { return f.path == path })
	if i < 0 {
		return
	}
	switch f := c.files[i]; {
	case err == nil:
		f.failing = time.Time{}
	case isDamage(err) || !f.failing.IsZero() && time.Since(f.failing) >= unreadableFor:
		s.log.Warn("a damaged file is deleted", "file", path, "err", err)
		s.remove(c, func(o *file) bool { return o == f })
		c.losses++
		c.unsaved = true // the whole directory may be gone
	case f.failing.IsZero():
		f.failing = time.Now()
	}
}

// isDamage reports whether err means that a file will never be readable.
func isDamage(err error) bool {
	return errors.Is(err, ring.ErrDamaged) || errors.Is(err, fs.ErrNotExist)
}
