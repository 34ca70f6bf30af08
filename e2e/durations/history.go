package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// keptRuns is the number of durations that a history keeps for each test. A test that has become slower is
// reported until half of them are slow.
const keptRuns = 15

// A history holds the latest durations in seconds, oldest first, by step and by test.
type history map[string]map[string][]float64

// readHistory returns an empty history if the file does not exist.
func readHistory(file string) (history, error) {
	h := history{}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the history: %w", err)
	}
	if err := json.Unmarshal(text, &h); err != nil {
		return nil, fmt.Errorf("%s is damaged, so delete it: %w", file, err)
	}
	return h, nil
}

func (h history) write(file string) error {
	text, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

func (h history) add(results []result) {
	for _, r := range results {
		if h[r.step] == nil {
			h[r.step] = map[string][]float64{}
		}
		runs := append(h[r.step][r.name()], r.seconds)
		h[r.step][r.name()] = runs[max(0, len(runs)-keptRuns):]
	}
}

// usual returns the median of a test's durations, and whether it has any.
func (h history) usual(r result) (seconds float64, known bool) {
	runs := slices.Sorted(slices.Values(h[r.step][r.name()]))
	if len(runs) == 0 {
		return 0, false
	}
	return runs[len(runs)/2], true
}
