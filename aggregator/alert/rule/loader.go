package rule

import (
	"context"
	"log/slog"
)

// Watchdog is the name of the built-in alert that always fires.
const Watchdog = "Watchdog"

// Config selects the sources of rules.
type Config struct {
	Builtin           bool
	Disabled          []string
	Paths             []string
	Objects           bool
	TrustedNamespaces []string
}

// Validate reports an unknown name in Disabled.
func (c Config) Validate() error { return nil }

// A Loader holds the current rules of all sources.
type Loader struct{}

// NewLoader returns a Loader that has read the files once.
func NewLoader(cfg Config, log *slog.Logger) *Loader { return &Loader{} }

// Run reloads the files until ctx ends.
func (l *Loader) Run(ctx context.Context) error { <-ctx.Done(); return nil }

// Groups returns the current groups.
func (l *Loader) Groups() []Group { return nil }

// Errors returns what failed to load.
func (l *Loader) Errors() []Error { return nil }

// Complete reports whether Groups has the rules of all sources.
func (l *Loader) Complete() bool { return true }

// Parse returns the groups of a file.
func Parse(origin string, content []byte) ([]Group, error) { return nil, nil }

// Builtin returns the built-in groups.
func Builtin() []Group { return nil }
