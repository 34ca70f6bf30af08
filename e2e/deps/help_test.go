package deps

import (
	"io"
	"path"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	agent "github.com/rollcall-metrics/rollcall/agent/app"
	aggregator "github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/app/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// Every flag has a group, and every pattern of a group has a flag.
func TestFlagGroups(t *testing.T) {
	for program, c := range map[string]cli.Command{
		"agent":      {Config: new(agent.Config), FlagGroups: agent.FlagGroups()},
		"aggregator": {Config: &aggregator.Config{Cluster: new(cluster.Config)}, FlagGroups: aggregator.FlagGroups()},
	} {
		t.Run(program, func(t *testing.T) {
			var help strings.Builder
			if code := c.Exec(t.Context(), []string{"--help-all"}, &help, io.Discard); code != 0 {
				t.Fatalf("exit code %d", code)
			}
			if _, ungrouped, found := strings.Cut(help.String(), "\nOther flags:\n"); found {
				t.Errorf("add these flags to a group in %s/app/help.go:\n%s", program, ungrouped)
			}
			fs := pflag.NewFlagSet("", pflag.ContinueOnError)
			c.Config.AddFlags(fs)
			for _, group := range c.FlagGroups {
				for _, pattern := range group.Flags {
					if !matchesFlag(fs, pattern) {
						t.Errorf("%s: no flag matches %s", group.Title, pattern)
					}
				}
			}
		})
	}
}

func matchesFlag(fs *pflag.FlagSet, pattern string) bool {
	found := false
	fs.VisitAll(func(f *pflag.Flag) {
		matches, _ := path.Match(pattern, f.Name)
		found = found || matches
	})
	return found
}
