package changelog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// archiveInterval is the time between two segments of the cluster log.
	archiveInterval = 10 * time.Second
	// archiveTimeout limits a request with a whole file. A smaller one has sendTimeout.
	archiveTimeout = 30 * time.Second
	// A file is replaced after fileAge, which repairs damage and renews its signatures. It is replaced sooner
	// if its changes take more than minGrowth bytes, and more than its first segment.
	fileAge, minGrowth = time.Hour, 1 << 20
	// An agent gets no file for restTime after a failure. Until suspectTime has passed, others are preferred.
	restTime, suspectTime = 30 * time.Second, 10 * time.Minute
	// abandonedAfter is the time without a write after which the aggregator of a file counts as gone.
	abandonedAfter = 5 * time.Minute
)

// ArchiveAgents stores the files of the cluster log. *agents.Client implements it.
type ArchiveAgents interface {
	ReadClusterLog(ctx context.Context, agent, file string) ([]byte, error)
	WriteClusterLog(ctx context.Context, agent, file string, offset int64, content []byte) error
	DeleteClusterLog(ctx context.Context, agent, file string) error
}

// An ArchiveConfig holds the collaborators of an [Archive]. All are required.
type ArchiveConfig struct {
	Recorder *Recorder
	Sender   *Sender
	Agents   ArchiveAgents
	Identity *identity.Source
	// Files yields each live agent with each file that it has reported.
	Files iter.Seq2[string, copies.ClusterFile]
	// Holders returns the agents that may store the cluster log, best first, and how many of them should.
	Holders func() (agents []string, want int)
}

// An Archive stores the history that no node's agent takes as the cluster log, and restores that of other
// aggregators.
//
// Each aggregator writes its own file to all holders. A file has all such history in the aggregator's memory,
// so a new one makes the earlier ones obsolete, and also those that the aggregator has restored.
type Archive struct {
	cfg     ArchiveConfig
	log     *slog.Logger
	writing *obs.TransitionLog
	writer  string // the prefix of this process's files

	// Only Run uses these.
	file     openFile
	files    int                  // counts the files that were begun
	failed   map[string]time.Time // when a write to an agent last failed
	deleted  map[storedFile]bool  // since the agent's last report
	restorer restorer

	mu     sync.Mutex
	status archiveStatus
}

// An openFile is the file that an aggregator extends.
type openFile struct {
	name            string
	holders         []string // the agents that have all of it
	bytes, first    int64    // its size, and that of its first segment
	began, extended time.Time
	// outdated is set if memory has restored history that the file lacks.
	outdated bool
}

// A storedFile is a file on one agent.
type storedFile struct{ agent, name string }

type archiveStatus struct {
	Started time.Time `json:"-"`
	// Restored is set once each reported file has been fetched, or has failed.
	Restored bool      `json:"restored"`
	Holders  []string  `json:"holders,omitempty"`
	Bytes    int64     `json:"bytes,omitempty"`
	Written  time.Time `json:"written,omitzero"`
	// Err is the reason why the last write failed on some agent.
	Err string `json:"error,omitempty"`
}

// NewArchive returns an Archive, which does nothing until [Archive.Run].
func NewArchive(cfg ArchiveConfig, log *slog.Logger) *Archive {
	return &Archive{
		cfg: cfg, log: log, writing: obs.NewTransitionLog(log, "cluster log"), writer: fmt.Sprintf("%016x", rand.Uint64()),
		failed: map[string]time.Time{}, restorer: newRestorer(),
	}
}

// Run restores and writes the cluster log until ctx ends. It then writes the last changes.
func (a *Archive) Run(ctx context.Context) {
	if a.cfg.Recorder.Off() {
		return
	}
	a.updateStatus(func(s *archiveStatus) { s.Started = time.Now() })
	var written time.Time
	for {
		a.restoreFiles(ctx)
		if !sleep.For(ctx, sendInterval) {
			break
		}
		if time.Since(written) >= archiveInterval && a.write(ctx) {
			written = time.Now()
			a.deleteObsolete(ctx)
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	a.write(last)
}

func (a *Archive) updateStatus(change func(*archiveStatus)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.status)
}

// chooseHolders returns the agents that should have the file.
func (a *Archive) chooseHolders() []string {
	ranked, want := a.cfg.Holders()
	maps.DeleteFunc(a.failed, func(_ string, at time.Time) bool { return time.Since(at) >= suspectTime })
	var trusted, suspect []string
	for _, agent := range ranked {
		switch at, failed := a.failed[agent]; {
		case !failed:
			trusted = append(trusted, agent)
		case time.Since(at) >= restTime:
			suspect = append(suspect, agent)
		}
	}
	all := slices.Concat(trusted, suspect)
	return all[:min(len(all), want)]
}

// write sends the next segment to the holders, and reports whether there are any.
func (a *Archive) write(ctx context.Context) bool {
	holders, f := a.chooseHolders(), &a.file
	if len(holders) == 0 || a.cfg.Recorder.podsListed() == 0 && a.cfg.Recorder.Unrecorded(state.KindNode) != nil {
		return false
	}
	newHolder := slices.ContainsFunc(holders, func(agent string) bool { return !slices.Contains(f.holders, agent) })
	timeout := sendTimeout
	if newHolder || f.outdated || time.Since(f.began) >= fileAge || f.bytes-f.first > max(f.first, minGrowth) {
		a.files++
		*f = openFile{name: fmt.Sprintf("%s-%d", a.writer, a.files), began: time.Now()}
		timeout = archiveTimeout
	}
	s := a.cfg.Recorder.summarizeSince(f.extended.Unix())
	f.extended = time.Now()
	pieces := a.cfg.Recorder.pieces(slices.Sorted(maps.Keys(s.Watches)), a.cfg.Sender.served(), f.bytes == 0)
	segment, err := encodeSegment(a.cfg.Identity, f.name, f.bytes, s, pieces)
	f.holders = nil
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		f.holders, err = a.send(limited, holders, segment)
	}
	f.bytes += int64(len(segment))
	f.first = cmp.Or(f.first, f.bytes)
	a.writing.Set(err)
	a.updateStatus(func(s *archiveStatus) {
		s.Holders, s.Bytes, s.Err = f.holders, f.bytes, ""
		if len(f.holders) > 0 {
			s.Written = f.extended
		}
		if err != nil {
			s.Err = err.Error()
		}
	})
	return true
}

// send appends a segment to the file on some agents, and returns those that have stored it.
func (a *Archive) send(ctx context.Context, agents []string, segment []byte) (stored []string, failed error) {
	errs := make([]error, len(agents))
	var requests sync.WaitGroup
	for i, agent := range agents {
		requests.Go(func() { errs[i] = a.cfg.Agents.WriteClusterLog(ctx, agent, a.file.name, a.file.bytes, segment) })
	}
	requests.Wait()
	for i, agent := range agents {
		switch {
		case errs[i] == nil:
			stored = append(stored, agent)
		case errors.Is(errs[i], copies.ErrOffset), errors.Is(ctx.Err(), context.Canceled): // It gets a new file.
		default:
			a.failed[agent] = time.Now()
			failed = cmp.Or(failed, errs[i])
		}
	}
	return stored, failed
}

// deleteObsolete deletes the files whose history is in the open one, once all holders have that.
func (a *Archive) deleteObsolete(ctx context.Context) {
	if len(a.file.holders) < max(1, len(a.chooseHolders())) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	deleted := map[storedFile]bool{}
	for agent, f := range a.cfg.Files {
		obsolete := f.Idle >= int64(abandonedAfter/time.Second) && a.restorer.has(f)
		if writerOf(f.Name) == a.writer {
			obsolete = f.Name != a.file.name || !slices.Contains(a.file.holders, agent)
		}
		if stored := (storedFile{agent, f.Name}); obsolete {
			deleted[stored] = a.deleted[stored] || a.cfg.Agents.DeleteClusterLog(ctx, agent, f.Name) == nil
		}
	}
	a.deleted = deleted
}

// writerOf returns the part of a file's name that identifies the process that wrote it.
func writerOf(file string) string {
	writer, _, _ := strings.Cut(file, "-")
	return writer
}
