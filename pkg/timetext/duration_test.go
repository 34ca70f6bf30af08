package timetext

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]string{
		"0": "0s", "1m": "1m0s", "1.5h": "1h30m0s", "-5s": "-5s", "1d": "24h0m0s", "1w": "168h0m0s", "1d12h": "36h0m0s", "1.5d": "36h0m0s",
		"1y": "8760h0m0s", "-1d": "-24h0m0s", "1d500ms": "24h0m0.5s", "3 min 20 s": "3m20s", "2 days": "48h0m0s",
	} {
		if got, err := ParseDuration(text); err != nil || got.String() != want {
			t.Errorf("%q: got %v, %v; want %s", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "not a duration", "d": "not a duration", "1d-1h": "not a duration", "30": "without a unit", "1h30": "without a unit",
		"1M": "minutes or months", "1mo": "differ in length", "1x": `unit "x"`, "300y": "longer", "200y200y": "longer",
	} {
		if got, err := ParseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v; want an error with %q", text, got, err, want)
		}
	}
}

func TestDurationVar(t *testing.T) {
	var a, b time.Duration
	ours, theirs := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError)
	DurationVar(ours, &a, "a", time.Hour, "help")
	DurationVar(ours, &b, "b", time.Minute, "help")
	theirs.Duration("a", time.Hour, "help")
	theirs.Duration("b", time.Minute, "help")
	if got, want := ours.FlagUsages(), theirs.FlagUsages(); got != want {
		t.Errorf("got the help %q, want %q", got, want)
	}
	if err := ours.Parse([]string{"--b=1w"}); err != nil || a != time.Hour || b != 168*time.Hour {
		t.Errorf("got %v, %v, %v", a, b, err)
	}
}
