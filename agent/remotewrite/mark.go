package remotewrite

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// markName is the file of the summary's mark, in the ring's directory.
const markName = "remote-write.json"

// sourceMarkName returns the file of a source's mark.
func sourceMarkName(source labelled.Source) string { return "remote-write-" + string(source) + ".json" }

// markSize is the fixed size of the file in bytes, enough for any pod's names. A new mark therefore
// overwrites the old one in place, and a power loss leaves one of the two without the cost of a
// sync.
const markSize = 1024

// markTimeout limits an access to the mark's file, in case the disk hangs.
const markTimeout = 2 * time.Second

// A markFile is the [remotewrite.Marks] of an agent. Its methods return within markTimeout.
type markFile struct {
	path string
	busy chan struct{} // a lock, held during disk I/O
}

func newMarkFile(dir, name string) *markFile {
	return &markFile{filepath.Join(dir, name), make(chan struct{}, 1)}
}

// Load returns the saved mark of a store, or an empty mark if there is none.
func (f *markFile) Load(store string) (remotewrite.Mark, error) {
	b, err := f.read()
	none := remotewrite.Mark{Store: store}
	if errors.Is(err, fs.ErrNotExist) {
		return none, nil
	}
	if err != nil {
		return none, fmt.Errorf("read the remote write position: %w", err)
	}
	var m remotewrite.Mark
	if err := json.Unmarshal(b, &m); err != nil || m.Store != store {
		return none, nil
	}
	return m, nil
}

// read returns the file's content.
func (f *markFile) read() ([]byte, error) {
	var b []byte
	err := f.do(func() (err error) {
		b, err = os.ReadFile(f.path)
		return err
	})
	if err != nil { // After a timeout, the read may still set b.
		return nil, err
	}
	return b, nil
}

// Save writes the mark.
func (f *markFile) Save(m remotewrite.Mark) error {
	b, _ := json.Marshal(m) // strings and integers cannot fail
	b = append(b, bytes.Repeat([]byte{' '}, max(markSize-len(b), 0))...)
	err := f.do(func() error {
		file, err := os.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		_, err = file.WriteAt(b, 0)
		return errors.Join(err, file.Close())
	})
	if err != nil {
		return fmt.Errorf("save the remote write position: %w", err)
	}
	return nil
}

// A position is the marks that an agent hands to its successor. Older agents read only the
// embedded one, which is the summary's.
type position struct {
	remotewrite.Mark
	Sources map[labelled.Source]remotewrite.Mark `json:"sources,omitempty"`
}

// Mark returns the sender's saved position, for the node's next agent, or "" if it is unknown. s
// may be nil.
func (s *Sender) Mark() string {
	if s == nil {
		return ""
	}
	m, err := s.file.Load(s.id)
	if err != nil || m.Sent == 0 {
		return ""
	}
	p := position{m, map[labelled.Source]remotewrite.Mark{}}
	for source, follower := range s.followers {
		if m, err := follower.file.Load(s.id); err == nil && m.Sent != 0 {
			p.Sources[source] = m
		}
	}
	b, _ := json.Marshal(p) // strings and integers cannot fail
	return string(b)
}

// Resume sets the position at which Run starts to the previous agent's [Sender.Mark]. It must be
// called before Run. Run ignores the mark of another store. s may be nil.
func (s *Sender) Resume(text string) error {
	var p position
	if s == nil || text == "" {
		return nil
	}
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return fmt.Errorf("parse the remote write position: %w", err)
	}
	err := s.file.Save(p.Mark)
	for source, m := range p.Sources {
		if follower := s.followers[source]; follower != nil && err == nil {
			err = follower.file.Save(m)
		}
	}
	return err
}

var errDiskTimeout = fmt.Errorf("the disk took more than %v", markTimeout)

// do runs work once earlier file operations have ended. It gives up after markTimeout.
func (f *markFile) do(work func() error) error {
	timeout := time.After(markTimeout)
	select {
	case f.busy <- struct{}{}:
	case <-timeout:
		return errDiskTimeout
	}
	done := make(chan error, 1)
	go func() {
		err := work()
		<-f.busy
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-timeout:
		return errDiskTimeout
	}
}
