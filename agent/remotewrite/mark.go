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

	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// markName is the file of the summary's mark, in the ring's directory.
const markName = "remote-write.json"

// followerMarkName returns the file of a follower's mark.
func followerMarkName(name string) string { return "remote-write-" + name + ".json" }

// markSize is the fixed size of the file in bytes, enough for any pod's names. A new mark therefore
// overwrites the old one in place, and a power loss leaves one of the two without the cost of a
// sync.
const markSize = 1024

// markTimeout limits an access to the mark's file, in case the disk hangs.
const markTimeout = 2 * time.Second

// savedMarks is the content of a mark's file. Older agents read only the embedded mark.
type savedMarks struct {
	remotewrite.Mark
	Earlier remotewrite.EarlierMarks `json:"earlier,omitzero"`
}

func (m savedMarks) isEmpty() bool { return m.Sent == 0 && m.Earlier[0].Sent == 0 }

// A markFile is the [remotewrite.Marks] of an agent. Its methods return within markTimeout.
type markFile struct {
	path string
	busy chan struct{} // a lock, held during disk I/O
	// earlier is used only by Load and Save.
	earlier remotewrite.EarlierMarks
}

func newMarkFile(dir, name string) *markFile {
	return &markFile{path: filepath.Join(dir, name), busy: make(chan struct{}, 1)}
}

// Load implements [remotewrite.Marks].
func (f *markFile) Load(store string) (remotewrite.Mark, error) {
	saved, err := f.readMarks()
	f.earlier = saved.Earlier
	return f.earlier.Switch(saved.Mark, store), err
}

// readMarks returns no marks if the file is missing or damaged.
func (f *markFile) readMarks() (savedMarks, error) {
	b, err := f.read()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return savedMarks{}, fmt.Errorf("read the remote write position: %w", err)
	}
	var saved savedMarks
	if json.Unmarshal(b, &saved) != nil {
		saved = savedMarks{}
	}
	return saved, nil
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

// Save implements [remotewrite.Marks].
func (f *markFile) Save(m remotewrite.Mark) error { return f.writeMarks(savedMarks{m, f.earlier}) }

func (f *markFile) writeMarks(m savedMarks) error {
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
	savedMarks
	Followers map[string]savedMarks `json:"sources,omitempty"`
}

// Mark returns the sender's saved position, for the node's next agent, or "" if it is unknown. s
// may be nil.
func (s *Sender) Mark() string {
	if s == nil {
		return ""
	}
	m, err := s.file.readMarks()
	if err != nil || m.isEmpty() {
		return ""
	}
	p := position{m, map[string]savedMarks{}}
	for name, follower := range s.followers {
		if m, err := follower.file.readMarks(); err == nil && !m.isEmpty() {
			p.Followers[name] = m
		}
	}
	b, _ := json.Marshal(p) // strings and integers cannot fail
	return string(b)
}

// Resume sets the position at which Run starts to the previous agent's [Sender.Mark]. It must be
// called before Run. s may be nil.
func (s *Sender) Resume(text string) error {
	var p position
	if s == nil || text == "" {
		return nil
	}
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return fmt.Errorf("parse the remote write position: %w", err)
	}
	err := s.file.writeMarks(p.savedMarks)
	for name, m := range p.Followers {
		if follower := s.followers[name]; follower != nil && err == nil {
			err = follower.file.writeMarks(m)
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
