package node

import (
	"fmt"
	"slices"
	"strings"
)

// unescape decodes a path in mountinfo.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// A mount is a line of mountinfo.
type mount struct {
	point, fsType, device string
	readOnly              bool
}

// parseMounts parses the content of mountinfo.
//
// Package procfs counts the fields from the end of a line. That fails for file systems such as 9p, which
// do not escape the spaces in their options.
func parseMounts(text string) ([]mount, error) {
	var mounts []mount
	for line := range strings.Lines(text) {
		m, ok := parseMount(strings.TrimSuffix(line, "\n"))
		if !ok {
			return nil, fmt.Errorf("invalid line in mountinfo: %.200q", line)
		}
		mounts = append(mounts, m)
	}
	return mounts, nil
}

// parseMount parses a line of this form, in which the device may be empty:
//
//	ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [TAG...] - TYPE DEVICE SUPERBLOCK-OPTIONS
func parseMount(line string) (mount, bool) {
	before, after, _ := strings.Cut(line, " - ")
	ofMount := strings.Split(before, " ")
	ofSuperblock := strings.SplitN(after, " ", 3)
	if len(ofMount) < 6 || len(ofSuperblock) < 3 {
		return mount{}, false
	}
	options := strings.Split(ofMount[5]+","+ofSuperblock[2], ",")
	return mount{
		point:    unescape.Replace(ofMount[4]),
		fsType:   ofSuperblock[0],
		device:   ofSuperblock[1],
		readOnly: slices.Contains(options, "ro") || slices.Contains(options, "emergency_ro"),
	}, true
}
