package rule

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
)

const (
	// maxFiles is the number of files and directories below one path.
	maxFiles = 1000
	// maxHiddenFiles is the number of hidden files below one path that are read, only to name those with
	// rules. Further ones are ignored, so that they cannot fail a directory.
	maxHiddenFiles = 100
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
	sum        [sha256.Size]byte // of the content that was parsed last
	omitted    []Error
	whySkipped string
}

// read returns the rules of all paths. It parses only the files that have changed.
func (f *files) read(paths []string, log *slog.Logger) (result set) {
	next := files{listed: map[string][]string{}, byName: map[string]file{}}
	var total size
	paths = slices.Clone(paths)
	for i := range paths {
		paths[i] = filepath.Clean(paths[i])
	}
	for _, path := range paths {
		names, listErr := List(path)
		if listErr != nil {
			var known bool
			names, known = f.listed[path]
			result.add(path, "", version{loaded: known, err: listErr})
			if !known {
				result.unloaded = append(result.unloaded, unknownRules()...)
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
				current = current.reread(File{Name: name, Listed: !slices.Contains(paths, name)}, log)
			}
			if total.plus(current.size).exceeds(totalLimit()) {
				current = file{version: current.refused(fmt.Errorf("all files together exceed the limit of %v", totalLimit()))}
				current.unloaded = onlyNames(current.unloaded)
			}
			next.byName[name], total = current, total.plus(current.size)
			result.add(name, "", current.version)
			result.errors = append(result.errors, current.omitted...)
			result.incomplete = result.incomplete || !current.loaded
		}
	}
	*f = next
	return result
}

// reread returns the state of a file after reading it again.
func (f file) reread(source File, log *slog.Logger) file {
	content, err := source.Read()
	if err != nil {
		next := f.failed(source, err, log)
		if !next.loaded {
			next.unloaded = unknownRules()
		}
		return next
	}
	sum := sha256.Sum256(content)
	if sum == f.sum {
		return f
	}
	var parsed Content
	groups, err := guarded(log, source.Name, func() (_ []Group, err error) {
		parsed, err = source.Parse(content)
		return parsed.Groups, err
	})
	next := file{version: f.updated(groups, nil), omitted: parsed.Omitted}
	if err != nil {
		next = f.failed(source, err, log)
	}
	if next.err != nil {
		next.unloaded = unloadedIn(plainText(content), next.groups)
	}
	if next.err != nil && len(content) > MaxFileBytes { // The rest was not read.
		next.unloaded = unknownRules()
	}
	next.sum = sum
	return next
}

// failed returns the state of a file that yields no rules. A file that had rules is never skipped, because
// it is more likely to be damaged.
func (f file) failed(source File, err error, log *slog.Logger) file {
	skipped := errors.Is(err, ErrSkipped)
	if f.whySkipped != "" {
		f.version = version{} // It has no earlier rules that stay in use.
	}
	namedByUser := !source.Listed
	hadRules := len(f.groups) > 0
	invalid := !skipped && !errors.Is(err, ErrNoRules)
	if namedByUser || hadRules || invalid {
		return file{version: f.updated(nil, err)}
	}
	if skipped && f.whySkipped != err.Error() {
		log.Warn("file may have rules, but is not loaded", "origin", source.Name, "err", err)
	}
	return file{version: version{loaded: true}, whySkipped: err.Error()}
}

// List returns path if it is a file, and otherwise the files below it, in order. It omits hidden
// directories, because a mounted ConfigMap has each file again below ..data.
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
	names []string
	// entries counts the visible files and directories, and hidden the others.
	entries, hidden int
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
		hidden := isHidden(entry.Name())
		if hidden {
			l.hidden++
		} else {
			l.entries++
		}
		if hidden && l.hidden > maxHiddenFiles {
			continue
		}
		if l.entries > maxFiles {
			return fmt.Errorf("the directory has more than %d files", maxFiles)
		}
		name := filepath.Join(dir, entry.Name())
		info, err := os.Stat(name) // follows links, unlike entry.Info
		switch {
		case errors.Is(err, fs.ErrNotExist): // The kubelet removes the link of a deleted key last.
		case hidden && (err != nil || info.IsDir()):
		case err == nil && info.IsDir():
			if err := l.walk(name, depth+1); err != nil {
				return err
			}
		case err == nil && !info.Mode().IsRegular():
		default:
			l.names = append(l.names, name) // If Stat has failed, reading reports the error for this file alone.
		}
	}
	return nil
}
