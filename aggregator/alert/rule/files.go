package rule

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// maxFiles is the number of files and directories below one path.
	maxFiles = 1000
	// maxDepth is the number of directory levels below a path. It also ends a cycle of links.
	maxDepth = 8
)

// files holds the state of the files between two readings.
type files struct {
	listed map[string][]string // the last successful listing of each path
	byName map[string]file
}

type file struct {
	version
	sum [sha256.Size]byte // of the content that was parsed last
}

// read returns the rules of all paths. It parses only the files that have changed.
func (f *files) read(paths []string, log *slog.Logger) (result set) {
	next := files{listed: map[string][]string{}, byName: map[string]file{}}
	var total size
	for _, path := range paths {
		path = filepath.Clean(path)
		names, listErr := List(path)
		if listErr != nil {
			var known bool
			names, known = f.listed[path]
			result.add(path, "", version{loaded: known, err: listErr})
			if !known {
				result.incomplete = true
				continue
			}
		}
		next.listed[path] = names
		for _, name := range names {
			if _, twice := next.byName[name]; twice {
				continue
			}
			current := f.byName[name]
			if listErr == nil {
				current = current.reread(name, log)
			}
			if total.plus(current.size).exceeds(totalLimit()) {
				current = file{version: version{err: fmt.Errorf("all files together exceed the limit of %v", totalLimit())}}
			}
			next.byName[name], total = current, total.plus(current.size)
			result.add(name, "", current.version)
			result.incomplete = result.incomplete || !current.loaded
		}
	}
	*f = next
	return result
}

func (f file) reread(name string, log *slog.Logger) file {
	content, err := ReadFile(name)
	if err != nil {
		return file{version: f.updated(nil, err)}
	}
	if sum := sha256.Sum256(content); sum != f.sum {
		groups, err := guarded(log, name, func() ([]Group, error) { return Parse(name, content) })
		return file{f.updated(groups, err), sum}
	}
	return f
}

// ReadFile returns the content of a file for [Parse]. It reads at most one byte more than [MaxFileBytes].
func ReadFile(name string) ([]byte, error) {
	opened, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer opened.Close()
	return io.ReadAll(io.LimitReader(opened, MaxFileBytes+1))
}

// List returns path if it is a file, and otherwise the rule files below it, in order. Their names end
// in .yaml, .yml, .json or .rules, or have no extension. Hidden names are skipped, because a mounted
// ConfigMap has each file again below ..data.
func List(path string) ([]string, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.Mode().IsRegular():
		return []string{path}, nil
	case !info.IsDir():
		return nil, errors.New("it is neither a regular file nor a directory")
	}
	var l listing
	err = l.walk(path, 0)
	return l.names, err
}

type listing struct {
	names   []string
	entries int
}

func (l *listing) walk(dir string, depth int) error {
	if depth > maxDepth {
		return fmt.Errorf("%s is more than %d directories deep", dir, maxDepth)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") || strings.HasSuffix(entry.Name(), "~") {
			continue
		}
		l.entries++
		if l.entries > maxFiles {
			return fmt.Errorf("the directory has more than %d files", maxFiles)
		}
		name := filepath.Join(dir, entry.Name())
		info, err := os.Stat(name) // follows links, unlike entry.Info
		switch {
		case errors.Is(err, fs.ErrNotExist): // The kubelet removes the link of a deleted key last.
		case err == nil && info.IsDir():
			if err := l.walk(name, depth+1); err != nil {
				return err
			}
		case err == nil && !info.Mode().IsRegular():
		case slices.Contains([]string{"", ".yaml", ".yml", ".json", ".rules"}, strings.ToLower(filepath.Ext(name))):
			l.names = append(l.names, name) // If Stat has failed, reading reports the error for this file alone.
		}
	}
	return nil
}
