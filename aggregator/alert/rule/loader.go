package rule

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// reloadEvery is how often files are read. The kubelet takes up to a minute to update a mounted ConfigMap.
const reloadEvery = 10 * time.Second

// maxListWait is how long readiness waits for the first list of objects. Results then report the rules as missing.
const maxListWait = time.Minute

// Config selects the sources of rules.
type Config struct {
	// Builtin loads the built-in alerts, except those named in Disabled.
	Builtin  bool
	Disabled []string
	// Scrapes adds the built-in alerts about targets.
	Scrapes bool
	// Paths are files and directories.
	Paths []string
	// Objects announces that a watch will supply PrometheusRule objects.
	Objects bool
	// TrustedNamespaces are those whose objects may see everything.
	TrustedNamespaces []string
}

// Validate reports a name in Disabled that is not that of a built-in alert.
func (c Config) Validate() error {
	if len(c.Disabled) == 0 {
		return nil
	}
	known := map[string]bool{}
	for _, g := range slices.Concat(Builtin(), BuiltinOfScraping()) {
		for _, r := range g.Rules {
			known[r.Alert] = true
		}
	}
	for _, name := range c.Disabled {
		if !known[name] {
			return fmt.Errorf("%q is not a built-in alert; these are %v", name, slices.Sorted(maps.Keys(known)))
		}
	}
	return nil
}

// A version is the state of one file or object.
type version struct {
	// groups are those of the last valid content, and loaded is set if there was any.
	groups []Group
	size   size
	loaded bool
	// err is the problem of the current content, or nil.
	err error
	// unloaded has the recording rules of the current content that groups lacks, without their namespace.
	unloaded []Unloaded
}

// updated returns the version after new content was parsed.
func (v version) updated(groups []Group, err error) version {
	if err != nil {
		v.err = err
		return v
	}
	return version{groups: groups, size: sizeOf(groups), loaded: true}
}

// guarded calls parse, and returns a panic as its error.
func guarded(log *slog.Logger, origin string, parse func() ([]Group, error)) (groups []Group, err error) {
	err = obs.Guard(log, func() (err error) {
		groups, err = parse()
		return err
	}, slog.String("origin", origin))
	return groups, err
}

// A set is what one source contributes.
type set struct {
	groups     []Group
	errors     []Error
	unloaded   []Unloaded
	incomplete bool
}

func (s *set) add(origin, namespace string, v version) {
	s.groups = append(s.groups, v.groups...)
	for _, u := range v.unloaded {
		u.Namespace = namespace
		s.unloaded = append(s.unloaded, u)
	}
	if v.err != nil {
		s.errors = append(s.errors, Error{Origin: origin, Namespace: namespace, Stale: v.loaded, Err: v.err})
	}
}

// A Loader holds the current rules of all sources. A file or object that becomes invalid keeps its last
// valid rules, and does not affect the others. A Loader is safe for concurrent use.
type Loader struct {
	cfg     Config
	log     *slog.Logger
	builtin []Group
	files   files   // Only Run uses it after NewLoader.
	objects objects // has its own lock, so that parsing does not block readers

	// publishing orders the changes, and guards observer. It is locked before mu.
	publishing sync.Mutex
	observer   func([]Group, []Unloaded)

	mu                     sync.Mutex
	fromFiles, fromObjects set
	// waitsUntil is the end of the wait for the first list of objects.
	waitsUntil time.Time
}

// NewLoader returns a Loader that has read the files once.
func NewLoader(cfg Config, log *slog.Logger) *Loader {
	l := &Loader{cfg: cfg, log: log, waitsUntil: time.Now().Add(maxListWait)}
	if cfg.Objects {
		l.fromObjects = l.admitObjects()
	}
	if cfg.Builtin {
		groups := Builtin()
		if cfg.Scrapes {
			groups = append(groups, BuiltinOfScraping()...)
		}
		for _, g := range groups {
			g.Rules = slices.DeleteFunc(g.Rules, func(r Rule) bool { return slices.Contains(cfg.Disabled, r.Alert) })
			if len(g.Rules) > 0 {
				l.builtin = append(l.builtin, g)
			}
		}
	}
	l.publish(&l.fromFiles, l.files.read(cfg.Paths, log))
	return l
}

// Run reloads the files until ctx ends, and then returns nil. It must be called only once.
func (l *Loader) Run(ctx context.Context) error {
	for sleep.UntilTick(ctx, reloadEvery) {
		l.publish(&l.fromFiles, l.files.read(l.cfg.Paths, l.log))
	}
	return nil
}

// Observe sets the function that receives all groups, and the recording rules that they lack. It is called at once, and
// before the other methods report a change. It must not change the loader.
func (l *Loader) Observe(observer func([]Group, []Unloaded)) {
	l.publishing.Lock()
	defer l.publishing.Unlock()
	l.observer = observer
	l.notify(l.fromFiles, l.fromObjects)
}

func (l *Loader) notify(files, objects set) {
	if l.observer != nil {
		l.observer(slices.Concat(l.builtin, files.groups, objects.groups), slices.Concat(files.unloaded, objects.unloaded))
	}
}

// publish replaces the set of one source, and logs its new errors.
func (l *Loader) publish(current *set, next set) {
	l.publishing.Lock()
	defer l.publishing.Unlock()
	if current == &l.fromFiles {
		l.notify(next, l.fromObjects)
	} else {
		l.notify(l.fromFiles, next)
	}
	l.mu.Lock()
	before := *current
	*current = next
	l.mu.Unlock()
	logged := map[string]bool{}
	for _, e := range before.errors {
		logged[e.Error()] = true
	}
	for _, e := range next.errors {
		if !logged[e.Error()] && !e.IsWatchFailure() { // The watch logs its own failures.
			l.log.Warn("rules failed to load", "origin", e.Origin, "err", e.Err, "keeps_earlier_version", e.Stale)
		}
	}
}

// Groups returns the built-in groups, then those of files, then those of objects.
func (l *Loader) Groups() []Group {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(l.builtin, l.fromFiles.groups, l.fromObjects.groups)
}

// Errors returns what currently fails to load.
func (l *Loader) Errors() []Error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(l.fromFiles.errors, l.fromObjects.errors)
}

// Complete reports whether all files have been loaded once, and the objects have been listed. Until
// then, a rule that Groups lacks may still exist, so its alerts must not be resolved. Call it before Groups.
//
// An invalid object does not count, because any tenant could keep the result false.
func (l *Loader) Complete() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.fromFiles.incomplete && !l.fromObjects.incomplete
}

// Ready returns an error while the first list of objects is awaited. Once it has returned nil, it always does.
func (l *Loader) Ready() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fromObjects.incomplete && time.Now().Before(l.waitsUntil) {
		return errors.New("the API server has not listed the PrometheusRules yet")
	}
	return nil
}

// StopWaiting makes the loader ready without the objects.
func (l *Loader) StopWaiting() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waitsUntil = time.Time{}
}

// HasCurrentObjects reports whether the objects have been listed, and their watch works. It is true if none are watched.
func (l *Loader) HasCurrentObjects() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.fromObjects.incomplete && !slices.ContainsFunc(l.fromObjects.errors, Error.IsWatchFailure)
}
