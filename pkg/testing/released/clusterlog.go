package released

import (
	"encoding/json"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A ClusterLog is a file of the cluster log on an agent of [Version.Unpack], and what it meant to the release.
type ClusterLog struct {
	// Time is that of the recording, in Unix seconds.
	Time int64  `json:"time"`
	File string `json:"file"`
	// CA is the certificate, in DER, under which the aggregator signed the segments.
	CA []byte `json:"ca"`
	// Writes has a call for each segment, oldest first. The response to Read is the whole file.
	Writes []Call `json:"writes"`
	Read   Call   `json:"read"`

	// NodeLogs and KindLogs have the part of each log that Filter selected in the aggregator, as JSON. The
	// nodes are those that had departed.
	Filter   state.Filter                   `json:"filter"`
	NodeLogs map[string]json.RawMessage     `json:"nodeLogs"`
	KindLogs map[state.Kind]json.RawMessage `json:"kindLogs"`
}

// ClusterLog returns the recorded cluster log. Releases before [FirstWithScraping] have none.
func (v Version) ClusterLog(t testing.TB) (l ClusterLog) {
	t.Helper()
	v.Decode(t, "cluster.json", &l)
	return l
}
