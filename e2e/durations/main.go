// Command durations reports the slowest tests of a run, and those that have become much slower. It then adds the
// run to a history. .ci/run calls it:
//
//	durations HISTORY EVENTS...
//
// Each file of events is the output of go test -json. Its name begins with the step and a dot.
package main

import (
	"fmt"
	"io"
	"os"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: durations HISTORY EVENTS...")
		os.Exit(2)
	}
	if err := run(os.Stdout, os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "durations:", err)
		os.Exit(1)
	}
}

func run(w io.Writer, historyFile string, eventFiles []string) error {
	results, err := readResults(eventFiles)
	if err != nil {
		return err
	}
	h, err := readHistory(historyFile)
	if err != nil {
		return err
	}
	report(w, results, h)
	h.add(results)
	return h.write(historyFile)
}
