package deps

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	agent "github.com/rollcall-metrics/rollcall/agent/app"
	aggregator "github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/app/cluster"
)

// TestFlagsOfManifests checks that every flag in the manifests is one of the
// program's that the manifest is for.
func TestFlagsOfManifests(t *testing.T) {
	known := map[string]*pflag.FlagSet{
		"agent":      pflag.NewFlagSet("", pflag.ContinueOnError),
		"aggregator": pflag.NewFlagSet("", pflag.ContinueOnError),
		"forwarder":  pflag.NewFlagSet("", pflag.ContinueOnError),
	}
	new(agent.Config).AddFlags(known["agent"])
	(&aggregator.Config{Cluster: new(cluster.Config)}).AddFlags(known["aggregator"])
	forwarder := aggregator.ForwardDashboard("")
	forwarder.Config.AddFlags(known["forwarder"])

	files, err := filepath.Glob("../../manifests/*/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	components, err := filepath.Glob("../../manifests/components/*/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, file := range append(files, components...) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		// A component may have a patch for each program.
		for patch := range strings.SplitSeq(string(text), "\n- target:\n") {
			program := "agent"
			if strings.Contains(filepath.Base(file), "aggregator") || strings.Contains(patch, "name: rollcall-aggregator") {
				program = "aggregator"
			}
			if strings.Contains(patch, "- "+forwarder.Name+"\n") {
				program = "forwarder"
			}
			for _, m := range regexp.MustCompile(`(?m)^\s*(?:- |value: |args: \[.*)--([a-z-]+)`).FindAllStringSubmatch(patch, -1) {
				found++
				if known[program].Lookup(m[1]) == nil {
					t.Errorf("%s: rollcall-%s has no flag --%s", file, program, m[1])
				}
			}
		}
	}
	if found < 10 {
		t.Errorf("only %d flags found", found)
	}
}
