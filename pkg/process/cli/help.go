package cli

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// helpWidth is the column at which the help of a flag wraps.
const helpWidth = 100

// A FlagGroup is a section of a command's help.
type FlagGroup struct {
	Title string
	// Flags has names without dashes, or patterns such as "sql-*". A flag belongs to the first group that
	// matches it.
	Flags []string
	// Basic groups are in --help. The others are only in --help-all.
	Basic bool
}

// help returns the output of --help, or of --help-all if all is set.
func (c *Command) help(fs *pflag.FlagSet, all bool) string {
	fs.VisitAll(func(f *pflag.Flag) { f.DefValue = Redact(f.DefValue) }) // defaults come from the environment

	var b strings.Builder
	b.WriteString(strings.TrimSpace(c.About) + "\n" + c.commands())
	var omitted []string
	listed := map[string]bool{}
	for _, group := range c.flagGroups() {
		flags := group.collect(fs, listed)
		switch {
		case !flags.HasAvailableFlags():
		case all || group.Basic:
			fmt.Fprintf(&b, "\n%s:\n%s", group.Title, flags.FlagUsagesWrapped(helpWidth))
		default:
			omitted = append(omitted, group.Title)
		}
	}
	if len(omitted) > 0 {
		fmt.Fprintf(&b, "\n--help-all also lists these groups:\n  %s\n", strings.Join(omitted, "\n  "))
	}
	return b.String()
}

// flagGroups returns the command's groups, followed by the groups for all remaining flags.
func (c *Command) flagGroups() []FlagGroup {
	if len(c.FlagGroups) == 0 {
		return []FlagGroup{{Title: "Flags", Flags: []string{"*"}, Basic: true}}
	}
	return slices.Concat(c.FlagGroups, []FlagGroup{
		{Title: "Logging and help", Flags: []string{"log-*", "version", "help-all"}, Basic: true},
		{Title: "Other flags", Flags: []string{"*"}},
	})
}

// collect returns the group's flags that are not in listed, in the order of its patterns. It adds
// their names to listed.
func (g FlagGroup) collect(fs *pflag.FlagSet, listed map[string]bool) *pflag.FlagSet {
	flags := pflag.NewFlagSet(g.Title, pflag.ContinueOnError)
	flags.SortFlags = false
	for _, pattern := range g.Flags {
		fs.VisitAll(func(f *pflag.Flag) {
			if matches, _ := path.Match(pattern, f.Name); matches && !listed[f.Name] {
				listed[f.Name] = true
				flags.AddFlag(f)
			}
		})
	}
	return flags
}

// commands lists the subcommands for --help, each with the first line of About.
func (c *Command) commands() string {
	var b strings.Builder
	for i, sub := range c.Subcommands {
		if i == 0 {
			b.WriteString("\nCommands, each with its own --help:\n")
		}
		first, _, _ := strings.Cut(strings.TrimSpace(sub.About), "\n")
		fmt.Fprintf(&b, "  %-18s %s\n", sub.Name, first)
	}
	return b.String()
}
