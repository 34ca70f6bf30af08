package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// readFileDescriptors reads /proc/sys/fs/file-nr. Its three fields are the allocated, the unused and
// the maximum number of file descriptors.
func readFileDescriptors(proc string, out *collect.Samples) error {
	path := filepath.Join(proc, "sys/fs/file-nr")
	text, err := readText(path)
	if err != nil {
		return err
	}
	fields := strings.Fields(text)
	if len(fields) != 3 {
		return fmt.Errorf("%s has %d fields, not 3", path, len(fields))
	}
	allocated, errAllocated := parseNumber(path, fields[0])
	maximum, errMaximum := parseNumber(path, fields[2])
	if err := errors.Join(errAllocated, errMaximum); err != nil {
		return err
	}
	out.Add("node_filefd_allocated", allocated)
	out.Add("node_filefd_maximum", maximum)
	return nil
}
