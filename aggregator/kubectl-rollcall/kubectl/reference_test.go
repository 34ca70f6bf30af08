package kubectl

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

func TestReferenceFlags(t *testing.T) {
	table := func(fs *pflag.FlagSet) string {
		if !fs.HasAvailableFlags() {
			return ""
		}
		rows := "\n" + golden.Header("flag", "default", "meaning")
		fs.VisitAll(func(f *pflag.Flag) {
			names := golden.Code("--" + f.Name)
			if f.Shorthand != "" {
				names += ", " + golden.Code("-"+f.Shorthand)
			}
			kind, help := pflag.UnquoteUsage(f)
			rows += golden.Row(names+" "+kind, golden.Code(strings.Trim(f.DefValue, "[]")), golden.Text(help))
		})
		return rows
	}
	root := newRoot(new(options), "")
	page := "# Commands and flags of kubectl rollcall\n\n[The guide to the plugin](../kubectl.md) has examples. The plugin reads `KUBECONFIG` as kubectl does.\n" +
		"`NO_COLOR` or `TERM=dumb` turns colours off. These flags apply to all commands:\n" + table(root.PersistentFlags())
	for todo := root.Commands(); len(todo) > 0; {
		c := todo[0]
		todo = append(c.Commands(), todo[1:]...)
		usage := strings.TrimSuffix(c.UseLine(), " [flags]")
		page += "\n## " + c.CommandPath() + "\n\n" + golden.Code(usage) + ": " + golden.Text(c.Short) + ".\n" + table(c.LocalFlags())
	}
	golden.Reference(t, "kubectl.md", page)
}
