package deps

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	agent "github.com/rollcall-metrics/rollcall/agent/app"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/notify"
	aggregator "github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/app/cluster"
	"github.com/rollcall-metrics/rollcall/aggregator/check"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

const flagsIntro = `[Settings](../settings.md) shows how to set a flag. A flag overrides its environment variable.
The [guide to remote write](../long-history.md#authentication) lists the variables that have no flag.

Every command also takes ` + "`--help`, `--help-all`, `--version`, `--log-level` (debug, info, warn or error) and `--log-format`" + `
(text or json). The exit code is 1 after a failure, and 2 for an invalid command line.
`

// fromVariable matches the part of a flag's help that names its environment variable.
var fromVariable = regexp.MustCompile(`; from ([A-Z][A-Z0-9_]+)(;|$)`)

func TestReferenceFlags(t *testing.T) {
	for _, variable := range os.Environ() { // defaults come from the environment
		if name, _, _ := strings.Cut(variable, "="); name != "" {
			t.Setenv(name, "")
		}
	}
	for program, c := range map[string]cli.Command{
		"agent": {Config: new(agent.Config), Subcommands: []cli.Command{agent.Prepare()}},
		"aggregator": {
			Config:      &aggregator.Config{Cluster: new(cluster.Config)},
			Subcommands: []cli.Command{cluster.RotateGossipKey(""), aggregator.ForwardDashboard(""), check.Command(), notify.Command()},
		},
	} {
		page := "# Flags of rollcall-" + program + "\n\n" + flagsIntro + "\n" + flagTable(c.Config)
		for _, sub := range c.Subcommands {
			page += "\n## rollcall-" + program + " " + sub.Name + "\n\n```\n" + strings.TrimSpace(sub.About) + "\n```\n\n" + flagTable(sub.Config)
		}
		golden.Reference(t, program+".md", page)

		list := regexp.MustCompile(`Subcommands: .*`).FindString(readText(t, "../../"+program+"/main.go"))
		if n := strings.Count(list, "("); n != len(c.Subcommands) {
			t.Errorf("%s/main.go has %d subcommands, and this test %d", program, n, len(c.Subcommands))
		}
	}
}

func flagTable(c cli.Config) string {
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	c.AddFlags(fs)
	table := golden.Header("flag", "default", "variable", "meaning")
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		kind, help := pflag.UnquoteUsage(f)
		variable := ""
		if m := fromVariable.FindStringSubmatch(help); m != nil {
			variable, help = m[1], fromVariable.ReplaceAllString(help, "$2")
		}
		table += golden.Row(golden.Code("--"+f.Name)+" "+kind, golden.Code(strings.Trim(f.DefValue, "[]")), golden.Code(variable), golden.Text(help))
	})
	return table
}
