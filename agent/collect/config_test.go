package collect

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

func parse(t *testing.T, args string) *Config {
	t.Helper()
	var c Config
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	c.AddFlags(fs)
	if err := fs.Parse(strings.Fields(args)); err != nil {
		t.Fatal(err)
	}
	return &c
}

// Each component of the manifests appends its own flag.
func TestSourcesAddUp(t *testing.T) {
	c := parse(t, "--sources=proc --sources=cadvisor,kubelet --sources=proc")
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
	for _, source := range labelled.Sources() {
		if got := c.Enabled(source); got != (source != labelled.Host) {
			t.Errorf("%s is enabled: %v", source, got)
		}
	}
}

func TestValidate(t *testing.T) {
	for args, want := range map[string]string{
		"--sources=prok":       `--sources: "prok" is not one of [proc host cadvisor kubelet]`,
		"--max-series=-1":      "--max-series -1 is not between",
		"--max-series=2000000": "--max-series 2000000 is not between",
	} {
		if err := parse(t, args).Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}
