package scraper

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// listFile holds a [targets.Update] with only its hash and its list, in the data directory.
const listFile = "targets.json"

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
		if u, _ := s.current(); u.List != nil && u.Hash != stored {
			err := s.save(path, targets.Update{Hash: u.Hash, List: u.List})
			writing.Set(err)
			if err == nil {
				stored = u.Hash
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// load applies the stored list unless the scraper has one, and returns its hash.
func (s *Scraper) load(path string) (hash string, _ error) {
	f, err := s.env.FS.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var u targets.Update
	err = json.NewDecoder(io.LimitReader(f, targets.MaxBody)).Decode(&u)
	if err := cmp.Or(err, u.List.Validate()); err != nil || u.List == nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.update.List == nil {
		// Its age is unknown, so an aggregator must soon confirm it.
		s.update, s.updated, s.fromDisk = u, time.Now().Add(firstListWait-outdatedAfter), true
		s.changed.Notify()
	}
	return u.Hash, nil
}

func (s *Scraper) save(path string, u targets.Update) error {
	f, err := s.env.FS.Create(path+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(u), f.Close()); err != nil {
		return err
	}
	return s.env.FS.Rename(path+".new", path)
}
