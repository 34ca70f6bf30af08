package scraper

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// listFile holds a [storedList], in the data directory.
const listFile = "targets.json"

// A storedList is an update with only its hash and its list.
type storedList struct {
	targets.Update
	// Confirmed is when an aggregator sent or confirmed the list. The file is written again only if a pod has started since.
	// The files of ddd9cfb lack it.
	Confirmed time.Time `json:"confirmed,omitzero"`
}

// mayLack reports whether a pod is too new for the list to have its targets.
func (l storedList) mayLack(p runningPod) bool { return p.startedSince(l.Confirmed.Add(-deliveryTime)) }

// storable returns the current list, and whether it came from the disk.
func (s *Scraper) storable() (_ storedList, fromDisk bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return storedList{targets.Update{Hash: s.update.Hash, List: s.update.List}, s.confirmed}, s.fromDisk
}

// isOutdated reports whether a stored list must be replaced with the current one.
func (s *Scraper) isOutdated(stored, current storedList) bool {
	return stored.Hash != current.Hash || slices.ContainsFunc(slices.Collect(maps.Values(s.runningPods())), stored.mayLack)
}

// persist loads the stored list, and then stores each new one until ctx is done.
func (s *Scraper) persist(ctx context.Context) {
	path := s.env.FS.PathJoin(s.env.Dir, listFile)
	stored, err := s.load(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("the stored targets cannot be read, waiting for an aggregator", "path", path, "err", err)
	}
	writing := obs.NewTransitionLog(s.log, "storage of targets")
	for {
		changed := s.changed.Changed()
		current, fromDisk := s.storable()
		isReceived := current.List != nil && !fromDisk
		if isReceived && s.isOutdated(stored, current) {
			err := s.save(path, current)
			writing.Set(err)
			if err == nil {
				stored = current
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// load applies the stored list unless the scraper has one, and returns it.
func (s *Scraper) load(path string) (storedList, error) {
	f, err := s.env.FS.Open(path)
	if err != nil {
		return storedList{}, err
	}
	defer f.Close()
	var u storedList
	err = json.NewDecoder(io.LimitReader(f, targets.MaxBody)).Decode(&u)
	if err := cmp.Or(err, u.List.Validate()); err != nil || u.List == nil {
		return storedList{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.update.List == nil {
		s.update = u.Update
		s.fromDisk = true
		// Its age is unknown, so an aggregator must soon confirm it.
		s.updated = time.Now().Add(firstListWait - outdatedAfter)
		s.confirmed = cmp.Or(u.Confirmed, s.started)
		s.changed.Notify()
	}
	return u, nil
}

func (s *Scraper) save(path string, u storedList) error {
	f, err := s.env.FS.Create(path+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(u), f.Close()); err != nil {
		return err
	}
	return s.env.FS.Rename(path+".new", path)
}
