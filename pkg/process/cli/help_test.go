package cli

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// flagNames is a configuration with a flag for each name.
type flagNames []string

func (names flagNames) AddFlags(fs *pflag.FlagSet) {
	for _, name := range names {
		fs.String(name, "", "some text")
	}
}

func (flagNames) Validate() error { return nil }

func TestHelp(t *testing.T) {
	groups := []FlagGroup{
		{Title: "Common", Flags: []string{"sql-host", "name"}, Basic: true},
		{Title: "Database", Flags: []string{"sql-*"}},
		{Title: "Empty", Flags: []string{"absent"}},
	}
	const ungrouped = "Flags: --name --sql-port --sql-host --rare --log-level --log-format --version"
	for name, test := range map[string]struct {
		groups []FlagGroup
		arg    string
		want   string // the titles and flags
	}{
		"basic groups": {groups, "--help",
			"Common: --sql-host --name Logging and help: --log-level --log-format --version --help-all --help-all Database Other flags"},
		"each flag once": {groups, "--help-all",
			"Common: --sql-host --name Database: --sql-port Logging and help: --log-level --log-format --version --help-all Other flags: --rare"},
		"no groups":      {nil, "--help", ungrouped},
		"no groups, all": {nil, "--help-all", ungrouped},
	} {
		t.Run(name, func(t *testing.T) {
			c := Command{Name: "thing", Config: flagNames{"name", "sql-port", "sql-host", "rare"}, FlagGroups: test.groups}
			var help strings.Builder
			if code := c.Exec(t.Context(), []string{test.arg}, &help, io.Discard); code != 0 {
				t.Fatalf("exit code %d", code)
			}
			outline := regexp.MustCompile(`--[a-z-]+|[A-Z].*`).FindAllString(help.String(), -1)
			if got := strings.Join(outline, " "); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}
