package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
)

const (
	// slowestShown is the length of the list of slowest tests.
	slowestShown = 10
	// A test is much slower if it takes slowerFactor times as long as usual, and slowerSeconds more. Tests share the
	// cores, so smaller differences are noise.
	slowerFactor, slowerSeconds = 2, 5
)

func report(w io.Writer, results []result, h history) {
	if len(results) == 0 {
		return
	}
	results = slices.SortedStableFunc(slices.Values(results), func(a, b result) int { return cmp.Compare(b.seconds, a.seconds) })
	fmt.Fprintln(w, "\n== the slowest tests")
	for _, r := range results[:min(len(results), slowestShown)] {
		fmt.Fprintf(w, "%6.0f s  %s, in %s\n", r.seconds, r.name(), r.step)
	}

	fmt.Fprintln(w, "\n== tests that have become much slower on this machine")
	found := false
	for _, r := range results {
		if change := slowdown(r, h); change != "" {
			fmt.Fprintf(w, "%6.0f s  %s, in %s: %s\n", r.seconds, r.name(), r.step, change)
			found = true
		}
	}
	if !found {
		fmt.Fprintln(w, "none")
	}
}

// slowdown describes how a test has become much slower, or returns "". A new test counts as having taken no time,
// unless its whole step is new.
func slowdown(r result, h history) string {
	usual, known := h.usual(r)
	muchSlower := r.seconds >= slowerFactor*usual && r.seconds >= usual+slowerSeconds
	switch {
	case !muchSlower || h[r.step] == nil:
		return ""
	case known:
		return fmt.Sprintf("usually %.0f s", usual)
	default:
		return "new"
	}
}
