package changelog

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// recheckInterval is how soon the restorer notices a new watch, or that a further fetch of a file is due.
const recheckInterval = 5 * time.Second

var (
	errUnwatched = errors.New("it has kinds that this aggregator does not watch")
	errExiting   = errors.New("this aggregator is exiting")
)

// A restoreState records which files of other aggregators are in memory.
type restoreState struct {
	// generation counts the files that have added history to memory.
	generation int
	// read has the bytes that were restored of each file.
	read map[string]int64
	// torn has the size of each file that was restored up to a torn end. Another agent may have more of it.
	torn map[storedFile]int64
	// overtaken lists the generations of other aggregators that reach the start of this one's watches. Their
	// later files and segments add nothing.
	overtaken map[string]bool
}

// has reports whether a file on an agent would add nothing to memory.
func (s *restoreState) has(agent string, f copies.ClusterFile) bool {
	read, ok := s.read[f.Name]
	read = max(read, s.torn[storedFile{agent, f.Name}])
	return s.overtaken[generationOf(f.Name)] || ok && read >= f.Bytes
}

// A restorer fetches the files of other aggregators.
type restorer struct {
	*Archive
	started time.Time
	// watches is the number of watches that had begun when the files were restored.
	watches int
	// failed delays the next attempt for a file that was not restored in full.
	failed backoffs[storedFile]
	// growing has the time of the next fetch of each file that its writer may still extend. Reports would show
	// that only after a minute.
	growing map[string]time.Time
}

// Ready returns an error until the files that agents have reported are restored, for at most 30 s after the
// list of Pods.
func (a *Archive) Ready() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	began := max(a.status.Started.Unix(), a.cfg.Recorder.podsListed())
	if a.status.Restored || a.cfg.Recorder.Off() || time.Since(time.Unix(began, 0)) >= readyWait {
		return nil
	}
	for _, f := range a.cfg.Files {
		if writerOf(f.Name) != a.writer {
			return errors.New("the cluster log is being fetched from agents")
		}
	}
	return nil
}

// Restoring reports whether an agent has a file that is not in memory yet. Some files can never be restored, so
// it returns false once the process has run for two minutes.
func (a *Archive) Restoring() bool {
	if a.cfg.Recorder.Off() || time.Since(a.created) >= listWait {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for agent, f := range a.cfg.Files {
		if writerOf(f.Name) != a.writer && !a.restored.has(agent, f) {
			return true
		}
	}
	return false
}

// restoreFiles restores the files of other aggregators until ctx ends.
func (a *Archive) restoreFiles(ctx context.Context) {
	r := &restorer{Archive: a, started: time.Now(), failed: backoffs[storedFile]{}, growing: map[string]time.Time{}}
	for ctx.Err() == nil {
		reported := a.cfg.Reported()
		if r.round(ctx) {
			continue
		}
		next := sleep.NextTick(time.Now(), recheckInterval)
		if time.Since(r.started) < listWait { // Watches begin, and predecessors write their last segments.
			next = time.Now().Add(roundInterval)
		}
		awaitRound(ctx, next, reported)
	}
}

// round fetches the files that may have more than memory, newest first, and reports whether there were any.
// It fetches one file from each agent, so that an agent which hangs cannot delay the others for long.
func (r *restorer) round(ctx context.Context) bool {
	type candidate struct {
		agent string
		copies.ClusterFile
	}
	r.forgetAfterNewWatch()
	r.failed.expire(2 * fileAge)
	var all []candidate
	for agent, f := range r.cfg.Files {
		if writerOf(f.Name) != r.writer {
			all = append(all, candidate{agent, f})
		}
	}
	slices.SortStableFunc(all, func(x, y candidate) int { return cmp.Or(cmp.Compare(x.Idle, y.Idle), cmp.Compare(y.Bytes, x.Bytes)) })
	asked := map[string]bool{}
	for _, c := range all {
		stored := storedFile{c.agent, c.Name}
		if asked[c.agent] || r.failed.waits(stored) || !r.wants(c.agent, c.ClusterFile) {
			continue
		}
		asked[c.agent] = true
		err := r.restoreFile(ctx, c.agent, c.Name)
		if ctx.Err() != nil {
			return false
		}
		if err == nil && !r.has(c.agent, c.ClusterFile) {
			err = errors.New("it is shorter than the agent has reported")
		}
		if err != nil {
			r.failed.add(stored, storeInterval, fileAge)
		}
		// Reports are up to a minute old, so an aggregator may have replaced and deleted the file since.
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.log.Info("a file of the cluster log was not restored in full", "agent", c.agent, "file", c.Name, "err", err)
		}
	}
	if len(all) > 0 && len(asked) == 0 {
		r.locked(func() { r.status.Restored = true })
	}
	return len(asked) > 0
}

// forgetAfterNewWatch makes all files eligible again if a watch has begun, because they may have its past.
func (r *restorer) forgetAfterNewWatch() {
	if watches, _ := r.cfg.Recorder.watchesBegun(); watches != r.watches {
		r.watches = watches
		clear(r.failed)
		r.locked(func() {
			clear(r.restored.read)
			clear(r.restored.torn)
			clear(r.restored.overtaken)
		})
	}
}

func (r *restorer) has(agent string, f copies.ClusterFile) (has bool) {
	r.locked(func() { has = r.restored.has(agent, f) })
	return has
}

// wants reports whether a file is to be fetched now.
func (r *restorer) wants(agent string, f copies.ClusterFile) bool {
	at, growing := r.growing[f.Name]
	return !r.has(agent, f) || growing && !time.Now().Before(at)
}

// restoreFile restores the valid part of a file.
func (r *restorer) restoreFile(ctx context.Context, agent, file string) error {
	limited, cancel := context.WithTimeout(ctx, archiveTimeout)
	defer cancel()
	content, unread := r.cfg.Agents.ReadClusterLog(limited, agent, file)
	found, invalid := decodeFile(r.cfg.Identity, file, content)
	if found.bytes == 0 {
		return cmp.Or(unread, invalid, errCutShort)
	}
	recorder := r.cfg.Recorder
	if err := recorder.accepts(found.summary); err != nil {
		return err
	}
	for recorder.awaits(found.summary) && time.Since(r.started) < listWait {
		if !sleep.For(ctx, rosterPoll) {
			return ctx.Err()
		}
	}
	r.forgetAfterNewWatch()
	if recorder.restore(&found) {
		r.locked(func() { r.restored.generation++ })
	}
	if recorder.isExiting() { // It restores nothing from then on, so the file must stay.
		return errExiting
	}
	for kind := range found.Watches {
		if recorder.Unrecorded(kind) != nil { // The file must stay, in case the watch begins later.
			return errUnwatched
		}
	}
	_, lastWatch := recorder.watchesBegun()
	delete(r.growing, file)
	if found.until < lastWatch && time.Since(time.Unix(found.until, 0)).Abs() <= 2*storeInterval {
		r.growing[file] = time.Now().Add(storeInterval)
	}
	r.locked(func() {
		r.restored.read[file] = max(r.restored.read[file], found.bytes)
		if found.until >= lastWatch {
			r.restored.overtaken[generationOf(file)] = true
		}
	})
	if unread == nil && isTorn(content, invalid) {
		r.locked(func() { r.restored.torn[storedFile{agent, file}] = int64(len(content)) })
		r.log.Info("a file of the cluster log lacks its last writes, as after a power loss", "agent", agent, "file", file)
		return nil
	}
	return cmp.Or(unread, invalid)
}

// watchesBegun returns how often a watch has begun, and when the last running one did.
func (r *Recorder) watchesBegun() (count int, last int64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, w := range r.kinds {
		count, last = count+w.starts, max(last, w.since)
	}
	return count, last
}
