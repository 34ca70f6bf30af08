package copies

import (
	"errors"
	"strings"
)

// The routes of the peer API for the cluster log, which has the changes that belong to no node's agent.
// Aggregators write its files, and agents store them without decoding them. Each route takes [FileParam].
const (
	// ClusterPath returns a file for a GET. A POST writes its body at [OffsetParam], which must be 0 or the
	// size of the file. The status is 204 once that is on disk, and 409 for any other offset.
	ClusterPath = "/peer/v1/cluster"
	// ClusterDeletePath deletes a file for a POST.
	ClusterDeletePath = ClusterPath + "/delete"

	FileParam, OffsetParam = "file", "offset"
)

// MaxClusterFiles limits the files of the cluster log on one agent. Each aggregator has one or two.
const MaxClusterFiles = 32

// MaxClusterFileBytes limits one file with any budget, because an aggregator reads it into memory.
const MaxClusterFileBytes = 128 << 20

// ErrOffset means that an agent does not have a file of the cluster log up to the offset of a write.
var ErrOffset = errors.New("the file does not end at the offset")

// A ClusterFile describes a file of the cluster log.
type ClusterFile struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"`
	// Idle is the time since the last write, in seconds.
	Idle int64 `json:"idle"`
}

// ValidClusterFile reports whether a file of the cluster log may have the name.
func ValidClusterFile(name string) bool {
	const maxLength = 64
	return name != "" && len(name) <= maxLength && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}
