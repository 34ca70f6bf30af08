package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const module = "github.com/rollcall-metrics/rollcall/"

// A result is the duration of a test that has passed.
type result struct {
	// step is part of a test's identity, because some steps use the race detector.
	step    string
	pkg     string
	test    string
	seconds float64
}

func (r result) name() string { return strings.TrimPrefix(r.pkg, module) + " " + r.test }

// An event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

func readResults(files []string) ([]result, error) {
	var all []result
	for _, file := range files {
		events, err := os.ReadFile(file)
		if err != nil {
			return nil, fmt.Errorf("read events: %w", err)
		}
		step, _, _ := strings.Cut(filepath.Base(file), ".")
		all = append(all, parseResults(step, events)...)
	}
	return all, nil
}

// parseResults omits subtests, whose time is part of their parent's, and the results that go test had cached.
func parseResults(step string, events []byte) []result {
	var results []result
	cached := map[string]bool{}
	for line := range bytes.Lines(events) {
		var e event
		if json.Unmarshal(line, &e) != nil {
			continue // The last line of an interrupted run is incomplete.
		}
		switch {
		case e.Test == "" && strings.Contains(e.Output, "\t(cached)"):
			cached[e.Package] = true
		case e.Action == "pass" && e.Test != "" && !strings.Contains(e.Test, "/"):
			results = append(results, result{step: step, pkg: e.Package, test: e.Test, seconds: e.Elapsed})
		}
	}
	return slices.DeleteFunc(results, func(r result) bool { return cached[r.pkg] })
}
