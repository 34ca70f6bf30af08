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
)

const (
	// archiveTimeout limits a request with a whole file. A smaller one has sendTimeout.
	archiveTimeout = 30 * time.Second
	// A file is replaced after fileAge, which repairs damage and renews its signatures. It is replaced sooner
	// if its changes take more than minGrowth bytes, and more than its first segment.
	fileAge, minGrowth = time.Hour, 1 << 20
	// After a failure, an agent gets no file for a time that doubles from minRest to maxRest. Until suspectTime
	// has passed, others are preferred.
	minRest, maxRest, suspectTime = 30 * time.Second, 4 * time.Minute, 10 * time.Minute
	// lostTooSoon is the age below which the loss of a file counts as a failure of its agent. Otherwise, an agent
	// that keeps no file would cause a whole one for each segment.
	lostTooSoon = time.Minute
	// pauseFactor limits the CPU time for segments. The next one waits this many times as long as the last took.
	pauseFactor = 10
	// abandonedAfter is the time without a write after which the aggregator of a file counts as gone.
	abandonedAfter = 5 * time.Minute
)

// ArchiveAgents stores the files of the cluster log. *agents.Client implements it.
type ArchiveAgents interface {
	// ReadClusterLog returns an error that wraps [io/fs.ErrNotExist] if the agent does not have the file.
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
	// Reported returns a channel that is closed when Files may have changed.
	Reported func() <-chan struct{}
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
	created time.Time

	// Only the goroutine of Run uses these.
	file     openFile
	files    int                 // counts the files that were begun
	due      time.Time           // of the next segment
	failed   backoffs[string]    // by agent
	deleted  map[storedFile]bool // since the agent's last report
	stopping []string            // the holders whose stop has caused a segment
	// processes has the start of the process to which each holder's or failed agent's last segment was sent.
	processes map[string]time.Time

	mu       sync.Mutex
	restored restoreState
	status   archiveStatus
}

// An openFile is the file that an aggregator extends.
type openFile struct {
	name            string
	holders         []string // the agents that have all of it
	bytes, first    int64    // its size, and that of its first segment
	began, extended time.Time
	// generation is that of memory when the file began. The file lacks what has been restored since.
	generation int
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
	// Err is the reason why the last write failed on some agent. It is empty once enough others have the file.
	Err string `json:"error,omitempty"`
}

// NewArchive returns an Archive, which does nothing until [Archive.Run].
func NewArchive(cfg ArchiveConfig, log *slog.Logger) *Archive {
	return &Archive{
		cfg: cfg, log: log, writing: obs.NewTransitionLog(log, "cluster log"), writer: fmt.Sprintf("%016x", rand.Uint64()),
		created: time.Now(), processes: map[string]time.Time{},
		failed: backoffs[string]{}, restored: restoreState{read: map[string]int64{}, torn: map[storedFile]int64{}, overtaken: map[string]bool{}},
	}
}

// Run restores and writes the cluster log until ctx ends. It then writes the last changes.
func (a *Archive) Run(ctx context.Context) {
	if a.cfg.Recorder.Off() {
		return
	}
	a.locked(func() { a.status.Started = time.Now() })
	a.due = time.Now().Add(2 * roundInterval) // Until its first round, the sender serves no node.
	var restoring sync.WaitGroup
	defer restoring.Wait()
	restoring.Go(func() { a.restoreFiles(ctx) })
	for a.awaitSegment(ctx) {
		if a.write(ctx, a.chooseHolders()) {
			a.deleteObsolete(ctx)
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
	defer cancel()
	a.write(last, a.chooseHolders())
}

// awaitSegment waits until the next segment is due. It returns false if ctx has ended.
func (a *Archive) awaitSegment(ctx context.Context) bool {
	due := time.After(max(roundInterval, time.Until(a.due)))
	for {
		announced := a.cfg.Sender.stopAnnounced.Changed()
		a.writeBeforeStop(ctx)
		select {
		case <-ctx.Done():
			return false
		case <-due:
			return true
		case <-announced:
		}
	}
}

// writeBeforeStop writes an extra segment if a holder has begun to stop. In a shutdown of the cluster, no holder is left
// when the aggregator exits. A new holder needs a whole file, so it adds some only if all holders are stopping.
func (a *Archive) writeBeforeStop(ctx context.Context) {
	a.forgetRestarted()
	alive, stopping := a.cfg.Sender.agentStates(a.file.holders)
	announced := slices.ContainsFunc(stopping, func(agent string) bool { return !slices.Contains(a.stopping, agent) })
	a.stopping = stopping
	if !announced || ctx.Err() != nil {
		return
	}
	a.write(ctx, alive)
	alive, stopping = a.cfg.Sender.agentStates(a.file.holders) // without those that have just failed
	if len(stopping) < len(alive) {
		return
	}
	if successors := a.chooseSuccessors(); len(successors) > 0 {
		a.write(ctx, slices.Concat(successors, alive)) // The successors may be about to stop too.
	}
}

// locked calls do with a.mu held.
func (a *Archive) locked(do func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	do()
}

// write sends the next segment to the holders. It returns false if there are none, or if nothing is watched.
func (a *Archive) write(ctx context.Context, holders []string) bool {
	f, now := &a.file, time.Now()
	if watches, _ := a.cfg.Recorder.watchesBegun(); len(holders) == 0 || watches == 0 {
		return false
	}
	var generation int
	a.locked(func() { generation = a.restored.generation })
	newHolder := slices.ContainsFunc(holders, func(agent string) bool { return !slices.Contains(f.holders, agent) })
	timeout := sendTimeout
	if newHolder || f.generation != generation || now.Sub(f.began) >= fileAge || f.bytes-f.first > max(f.first, minGrowth) {
		a.files++
		*f = openFile{name: fmt.Sprintf("%s-%d-%d", a.writer, generation, a.files), generation: generation, began: now}
		timeout = archiveTimeout
	}
	s := a.cfg.Recorder.summarizeSince(f.extended.Unix())
	pieces := a.cfg.Recorder.pieces(s.kinds(), a.cfg.Sender.served(), f.bytes == 0)
	segment, err := encodeSegment(a.cfg.Identity, f.name, f.bytes, s, pieces)
	f.extended, f.holders = now, nil
	// A regular segment follows the updates of the sender, so that it has the changes which an agent has just refused.
	a.due = sleep.NextTick(now.Add(pauseFactor*time.Since(now)), storeInterval).Add(roundInterval)
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		f.holders, err = a.send(limited, holders, segment)
	}
	f.bytes += int64(len(segment))
	f.first = cmp.Or(f.first, f.bytes)
	a.report(err)
	return true
}

// report publishes the result of a write. A failure stands while its agent rests and no other replaces it.
func (a *Archive) report(err error) {
	f := &a.file
	ranked, want := a.cfg.Holders()
	resolved := err == nil && len(f.holders) >= min(len(ranked), want)
	if err != nil || resolved {
		a.writing.Set(err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.status.Holders, a.status.Bytes = f.holders, f.bytes
	if len(f.holders) > 0 {
		a.status.Written = f.extended
	}
	if err != nil {
		a.status.Err = err.Error()
	} else if resolved {
		a.status.Err = ""
	}
}

// send appends a segment to the file on some agents, and returns those that have stored it.
func (a *Archive) send(ctx context.Context, agents []string, segment []byte) (stored []string, failed error) {
	maps.Copy(a.processes, a.cfg.Sender.startsOf(agents))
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
		case errors.Is(ctx.Err(), context.Canceled):
		case slices.Contains(a.stopping, agent): // It may have exited, which is no error.
			a.failed.add(agent, minRest, maxRest)
		case errors.Is(errs[i], copies.ErrOffset) && time.Since(a.file.began) >= lostTooSoon: // It gets a new file.
		default:
			a.failed.add(agent, minRest, maxRest)
			failed = cmp.Or(failed, errs[i])
		}
	}
	return stored, failed
}

// deleteObsolete deletes the files whose history is in the open one, once all holders have that.
func (a *Archive) deleteObsolete(ctx context.Context) {
	wanted := a.chooseHolders() // first, because it may remove holders from the file
	if len(a.file.holders) < max(1, len(wanted)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	deleted := map[storedFile]bool{}
	for agent, f := range a.cfg.Files {
		switch stored := (storedFile{agent, f.Name}); {
		case a.deleted[stored]:
			deleted[stored] = true
		case !a.obsolete(agent, f), a.failed.waits(agent), ctx.Err() != nil:
		case a.cfg.Agents.DeleteClusterLog(ctx, agent, f.Name) == nil:
			deleted[stored] = true
		default:
			a.failed.add(agent, minRest, maxRest)
		}
	}
	a.deleted = deleted
}

// obsolete reports whether the open file replaces a file on an agent.
func (a *Archive) obsolete(agent string, f copies.ClusterFile) bool {
	if writerOf(f.Name) == a.writer {
		return f.Name != a.file.name || !slices.Contains(a.file.holders, agent)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return f.Idle >= int64(abandonedAfter/time.Second) && a.restored.has(agent, f) && a.restored.generation == a.file.generation
}

// writerOf returns the first part of a file's name, which is "writer-generation-number". It identifies a process.
func writerOf(file string) string {
	writer, _, _ := strings.Cut(file, "-")
	return writer
}

// generationOf returns the first two parts of a file's name.
func generationOf(file string) string { return file[:max(strings.LastIndex(file, "-"), 0)] }
