package changelog

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// retryTime is the wait before a file is fetched again from an agent that has not delivered it.
const retryTime = time.Minute

// A restorer tracks which files of other aggregators have been restored.
type restorer struct {
	// read has the bytes that were restored of each file.
	read map[string]int64
	// overtaken lists the writers whose files reach the start of this aggregator's watches.
	overtaken map[string]bool
	// next has the earliest time of the next attempt.
	next map[storedFile]time.Time
}

func newRestorer() restorer {
	return restorer{read: map[string]int64{}, overtaken: map[string]bool{}, next: map[storedFile]time.Time{}}
}

// has reports whether a file would add nothing to memory.
func (r *restorer) has(f copies.ClusterFile) bool {
	return r.overtaken[writerOf(f.Name)] || r.read[f.Name] >= f.Bytes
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
	for range a.cfg.Files {
		return errors.New("the cluster log is being fetched from agents")
	}
	return nil
}

// restoreFiles restores the files of other aggregators that have more than memory.
func (a *Archive) restoreFiles(ctx context.Context) {
	type candidate struct {
		agent string
		copies.ClusterFile
	}
	var all []candidate
	r, reported := &a.restorer, false
	maps.DeleteFunc(r.next, func(_ storedFile, at time.Time) bool { return !time.Now().Before(at) })
	for agent, f := range a.cfg.Files {
		reported = true
		if writerOf(f.Name) != a.writer && !r.has(f) && r.next[storedFile{agent, f.Name}].IsZero() {
			all = append(all, candidate{agent, f})
		}
	}
	slices.SortStableFunc(all, func(x, y candidate) int { return cmp.Or(cmp.Compare(x.Idle, y.Idle), cmp.Compare(y.Bytes, x.Bytes)) })
	for _, c := range all {
		if r.has(c.ClusterFile) || ctx.Err() != nil {
			continue
		}
		wait := archiveInterval
		if err := a.restoreFile(ctx, c.agent, c.Name); err != nil && ctx.Err() == nil {
			wait = retryTime
			a.log.Info("a file of the cluster log was not restored in full", "agent", c.agent, "file", c.Name, "err", err)
		}
		r.next[storedFile{c.agent, c.Name}] = time.Now().Add(wait)
	}
	if reported {
		a.updateStatus(func(s *archiveStatus) { s.Restored = true })
	}
}

// restoreFile restores the valid part of a file.
func (a *Archive) restoreFile(ctx context.Context, agent, file string) error {
	limited, cancel := context.WithTimeout(ctx, archiveTimeout)
	defer cancel()
	content, unread := a.cfg.Agents.ReadClusterLog(limited, agent, file)
	found, invalid := decodeFile(a.cfg.Identity, file, content)
	if found.bytes == 0 {
		return cmp.Or(unread, invalid, errCutShort)
	}
	recorder := a.cfg.Recorder
	if err := recorder.accepts(found.summary); err != nil {
		return err
	}
	for recorder.awaits(found.summary) && time.Since(a.status.Started) < listWait {
		if !sleep.For(ctx, rosterPoll) {
			return ctx.Err()
		}
	}
	if recorder.restore(&found) {
		a.file.outdated = true
	}
	switch r := &a.restorer; {
	case recorder.awaits(found.summary):
		return errEarly
	case found.until >= recorder.lastListed():
		r.overtaken[writerOf(file)] = true
	case time.Since(time.Unix(found.until, 0)) > 2*archiveInterval: // Otherwise its writer may extend it.
		r.read[file] = max(r.read[file], found.bytes)
	}
	return cmp.Or(unread, invalid)
}

// lastListed returns the start of the watch that began last.
func (r *Recorder) lastListed() (since int64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, w := range r.kinds {
		since = max(since, w.since)
	}
	return since
}
