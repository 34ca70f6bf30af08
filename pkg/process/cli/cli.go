// Package cli implements the behaviour that all Rollcall commands share: flags,
// environment variables, help, version, signals and exit codes.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	// exitUsage means that the command line is invalid, so a retry cannot
	// succeed.
	exitUsage = 2
)

// A Config is a command's configuration.
type Config interface {
	// AddFlags registers the configuration's flags with fs.
	AddFlags(fs *pflag.FlagSet)
	// Validate returns an error that names the invalid flags, if any.
	Validate() error
}

// A Command is a program.
type Command struct {
	Name string
	// About briefly describes the command and its usage. It starts the output
	// of --help.
	About   string
	Version string
	// LogLevel is the default of --log-level. If it is empty, the default is
	// info.
	LogLevel string
	Config   Config
	// FlagGroups are the sections of the help, the most useful first. Without
	// groups, --help lists all flags.
	FlagGroups []FlagGroup
	// Run does the work until ctx ends.
	Run func(ctx context.Context, log *slog.Logger) error
	// A subcommand runs instead of the command if the first argument is its
	// Name. It inherits the command's Version.
	Subcommands []Command
}

// Main runs the command with the process's arguments. SIGINT or SIGTERM cancels
// the command's context, and a second signal ends the process. Main returns the
// exit code: 0 on success, 1 if Run failed, and 2 if the command line is
// invalid.
func (c *Command) Main() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // the next signal has its default effect
	return c.Exec(ctx, os.Args[1:], os.Stdout, os.Stderr)
}

// Exec is like [Command.Main] with explicit context, arguments and output. Logs
// go to stderr.
func (c *Command) Exec(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	for _, sub := range c.Subcommands {
		if len(args) > 0 && args[0] == sub.Name {
			sub.Name, sub.Version = c.Name+" "+sub.Name, c.Version
			return sub.Exec(ctx, args[1:], stdout, stderr)
		}
	}
	fs := pflag.NewFlagSet(c.Name, pflag.ContinueOnError)
	fs.SortFlags = false
	fs.SetOutput(io.Discard)
	fs.Usage = func() {} // report an error in one line, without the usage text
	c.Config.AddFlags(fs)
	level := fs.String("log-level", cmp.Or(c.LogLevel, "info"), "minimum log level: debug, info, warn or error")
	format := fs.String("log-format", "text", "log format: text or json")
	version := fs.Bool("version", false, "print the version and exit")
	helpAll := fs.Bool("help-all", false, "print the help with all flags and exit")
	fs.Lookup("help-all").Hidden = len(c.FlagGroups) == 0

	usage := func(err error) int {
		fmt.Fprintf(stderr, "%s: %s; see %s --help\n", c.Name, oneLine(err), c.Name)
		return exitUsage
	}
	switch err := fs.Parse(args); {
	case *helpAll || errors.Is(err, pflag.ErrHelp):
		fmt.Fprint(stdout, c.help(fs, *helpAll))
		return exitOK
	case err != nil:
		return usage(err)
	case *version:
		fmt.Fprintln(stdout, c.Name, c.Version)
		return exitOK
	case fs.NArg() > 0:
		return usage(fmt.Errorf("unexpected argument %q", Redact(fs.Arg(0))))
	}
	log, err := obs.NewLogger(stderr, *level, *format)
	if err != nil {
		return usage(err)
	}
	if err := c.Config.Validate(); err != nil {
		return usage(err)
	}
	if err := c.Run(ctx, log); err != nil {
		fmt.Fprintf(stderr, "%s: %s\n", c.Name, oneLine(err))
		return exitFailed
	}
	return exitOK
}

// oneLine joins the lines of joined errors.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// Settings returns the flags and their values for a debug page, without the
// credentials that [Redact] removes. fs may be nil.
func Settings(fs *pflag.FlagSet) map[string]string {
	s := map[string]string{}
	if fs != nil {
		fs.VisitAll(func(f *pflag.Flag) { s["--"+f.Name] = Redact(f.Value.String()) })
	}
	return s
}
