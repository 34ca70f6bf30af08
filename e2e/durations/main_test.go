package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const ring = module + "agent/ring"

func passed(test string, seconds float64) event {
	return event{Action: "pass", Package: ring, Test: test, Elapsed: seconds}
}

// slower runs the command on the events of a step, and returns the lines about slower tests.
func slower(t *testing.T, dir, step string, events ...event) string {
	t.Helper()
	var lines []byte
	for _, e := range events {
		line, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(append(lines, line...), '\n')
	}
	file := filepath.Join(dir, step+".1.json")
	if err := os.WriteFile(file, append(lines, `{"Action":`...), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(&out, filepath.Join(dir, "history"), []string{file}); err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(out.String(), "on this machine\n")
	return strings.TrimSpace(list)
}

func TestSlowerTestsAreReported(t *testing.T) {
	cached := event{Action: "output", Package: ring, Output: "ok  \t" + ring + "\t(cached)\n"}
	failed := event{Action: "fail", Package: ring, Test: "TestLong", Elapsed: 60}
	for name, tt := range map[string]struct {
		step   string
		events []event
		want   string
	}{
		"doubled":            {"test", []event{passed("TestLong", 20)}, "20 s  agent/ring TestLong, in test: usually 10 s"},
		"somewhat slower":    {"test", []event{passed("TestLong", 19)}, "none"},
		"still short":        {"test", []event{passed("TestShort", 4)}, "none"},
		"new and long":       {"test", []event{passed("TestNew", 8)}, "8 s  agent/ring TestNew, in test: new"},
		"new and short":      {"test", []event{passed("TestNew", 1)}, "none"},
		"a step's first run": {"test-race", []event{passed("TestLong", 60)}, "none"},
		"a subtest":          {"test", []event{passed("TestLong/a", 60)}, ""},
		"failed":             {"test", []event{failed}, ""},
		"cached":             {"test", []event{passed("TestLong", 60), cached}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for _, seconds := range []float64{9, 50, 10} {
				slower(t, dir, "test", passed("TestLong", seconds), passed("TestShort", 0.1))
			}
			if got := slower(t, dir, tt.step, tt.events...); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestLastingSlowdownBecomesUsual(t *testing.T) {
	dir := t.TempDir()
	for range 3 * keptRuns {
		slower(t, dir, "test", passed("TestLong", 10))
	}
	reports := 0
	for range keptRuns {
		if slower(t, dir, "test", passed("TestLong", 30)) != "none" {
			reports++
		}
	}
	if want := keptRuns/2 + 1; reports != want {
		t.Errorf("the test was reported %d times, want %d", reports, want)
	}
}
