package requests

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// maxNamedOutages limits the workloads whose outages one response describes.
const maxNamedOutages = 3

// A lackList describes the data that some queries have lacked. It has each text once.
type lackList []string

func (l *lackList) add(texts ...string) {
	for _, text := range texts {
		text = strings.TrimPrefix(text, "PromQL warning: ")
		if !slices.Contains(*l, text) {
			*l = append(*l, text)
		}
	}
}

// warningsOf returns the warnings of a response: the first outages, and one lack for each reason.
func warningsOf(outages, lacks []string) []string {
	var warnings []string
	warnings = append(warnings, outages[:min(len(outages), maxNamedOutages)]...)
	if more := len(outages) - maxNamedOutages; more > 0 {
		warnings = append(warnings, "the same applies to "+obs.Count(more, "other workload"))
	}
	return append(warnings, foldLacks(lacks)...)
}

// foldLacks keeps the first lack of each reason, which follows its last colon. Each query reports the same fault with its own
// targets and times.
func foldLacks(lacks []string) (folded []string) {
	reasonOf := func(lack string) string { return lack[strings.LastIndex(lack, ": ")+1:] }
	counts := map[string]int{}
	for _, lack := range lacks {
		counts[reasonOf(lack)]++
	}
	for _, lack := range lacks {
		count := counts[reasonOf(lack)]
		delete(counts, reasonOf(lack))
		switch {
		case count == 1:
			folded = append(folded, lack)
		case count > 1:
			folded = append(folded, fmt.Sprintf("%s (and %s)", lack, obs.Count(count-1, "similar gap")))
		}
	}
	return folded
}
