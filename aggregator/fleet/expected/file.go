package expected

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/textfile"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// checkEvery is the minimum time between two reads of the file. Nodes change by the
// minute, and reading is cheap.
const checkEvery = 5 * time.Second

// A File reads the expected nodes from a text file. Each line has a node's name,
// optionally followed by white space and its agent's gossip address, with or without a
// port. The name may have the prefix "node/", as printed by kubectl get nodes -o name. '#'
// starts a comment, and blank lines are ignored.
//
// The methods reread the file at most every 5 s. They detect changes by content, because
// Kubernetes updates a ConfigMap by swapping a symbolic link. An invalid or empty file is
// logged once, and the previous list stays in use. A File is safe for concurrent use.
type File struct {
	path string
	log  *slog.Logger
	now  atomic.Pointer[list]
	// problem is the error of the file's current content, or nil.
	problem atomic.Pointer[error]

	mu      sync.Mutex // held while reading the file
	checked time.Time
	seen    string // the last content, or the read error
}

// OpenFile reads and validates the file. Errors name the file, and the line if the content
// is invalid.
func OpenFile(path string, log *slog.Logger) (*File, error) {
	content, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("expected nodes: %w", err)
	}
	l, err := parse(path, content)
	if err != nil {
		return nil, fmt.Errorf("expected nodes: %w", err)
	}
	f := &File{path: path, log: log, checked: time.Now(), seen: string(content)}
	f.now.Store(l)
	log.Info("expected nodes read", "file", path, "nodes", len(l.nodes))
	return f, nil
}

// Nodes returns the sorted names of the nodes. The caller owns the slice.
func (f *File) Nodes() []string { return slices.Clone(f.latest().nodes) }

// Missing returns the addresses of the listed nodes whose agents are not alive, for
// roster.Config.Missing.
func (f *File) Missing(s Snapshot) []string {
	l := f.latest()
	alive := map[string]bool{}
	for _, m := range s.ByRole(identity.Agent) {
		alive[m.Name] = true
	}
	var missing []string
	for _, node := range l.nodes {
		if address, ok := l.addresses[node]; ok && !alive[node] {
			missing = append(missing, address)
		}
	}
	return missing
}

// Unsupported returns nil. The file should not list nodes that cannot run the agent.
func (f *File) Unsupported() []coverage.Unsupported { return nil }

// Status names the file, and reports an error if its current content is unusable.
func (f *File) Status() Status {
	s := Status{Source: "the file " + f.path}
	if err := f.problem.Load(); err != nil {
		s.Problems = append(s.Problems, fmt.Sprintf("The list of expected nodes cannot be read (%v): the previous list stays in use. Fix the file.", *err))
	}
	return s
}

// latest returns the list, after rereading the file if that is due. Concurrent callers get
// the previous list, so that a hanging disk blocks only one of them.
func (f *File) latest() *list {
	if f.mu.TryLock() {
		defer f.mu.Unlock()
		if time.Since(f.checked) >= checkEvery {
			f.checked = time.Now()
			f.reload()
		}
	}
	return f.now.Load()
}

// reload parses the file if it has changed, and logs once per change.
func (f *File) reload() {
	content, err := textfile.Read(f.path)
	seen := string(content)
	if err != nil {
		seen = "\x00" + err.Error() // no valid list starts with NUL
	}
	if seen == f.seen {
		return
	}
	f.seen = seen
	old := f.now.Load()
	var l *list
	if err == nil {
		l, err = parse(f.path, content)
	}
	if err != nil {
		f.problem.Store(&err)
		f.log.Error("expected nodes not read, keeping the old ones", "err", err, "nodes", len(old.nodes))
		return
	}
	f.now.Store(l)
	f.problem.Store(nil)
	f.log.Info("expected nodes read", "file", f.path, "nodes", len(l.nodes), "before", len(old.nodes))
}
