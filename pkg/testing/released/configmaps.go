package released

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// ConfigMaps holds what an aggregator had stored in Kubernetes when it was killed, and what that
// meant to the release.
type ConfigMaps struct {
	// Time is when the aggregator was killed, in Unix seconds.
	Time int64 `json:"time"`
	// BinaryData is keyed by the name of the ConfigMap, and then by the key within.
	BinaryData map[string]map[string][]byte `json:"binaryData"`

	// Nodes and Since are the release's view of the register, with the nodes as JSON.
	Nodes json.RawMessage `json:"nodes"`
	Since int64           `json:"since"`
	// Enabled has the time in which a source was on, by node and then by source. It is empty before [FirstWithScraping].
	Enabled map[string]map[string]period.Set `json:"enabled"`

	// Rules is the content of the file rules.yaml, the only source of rules.
	Rules string `json:"rules"`
	// Alerts are the pending and firing alerts, according to /api/v1/alerts.
	Alerts []Alert `json:"alerts"`

	// Receivers is the content of --notify-file. The first webhook accepted Messages. The second was
	// down, so the same messages wait for it.
	Receivers string            `json:"receivers"`
	Messages  []json.RawMessage `json:"messages"`
	// LaterMessages are those that the first webhook accepted in the next ten minutes, because a silence had ended.
	LaterMessages []json.RawMessage `json:"laterMessages"`

	// Annotated are the objects with silences that have not ended, and Silences is the list of /api/v1/silences.
	// Releases before [FirstWithScraping] have neither.
	Annotated []Annotated     `json:"annotated"`
	Silences  json.RawMessage `json:"silences"`
}

// An Annotated is a Kubernetes object with the annotations that the release wrote for its silences.
type Annotated struct {
	Object      state.Ref         `json:"object"`
	Annotations map[string]string `json:"annotations"`
}

// An Alert is an alert as /api/v1/alerts returned it.
type Alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	State       string            `json:"state"`
	ActiveAt    string            `json:"activeAt"`
}

// ConfigMaps returns the recorded ConfigMaps. Releases before [FirstWithCopies] have none.
func (v Version) ConfigMaps(t testing.TB) (c ConfigMaps) {
	t.Helper()
	v.Decode(t, "configmaps.json", &c)
	return c
}

// Content returns the value of the only key of a ConfigMap.
func (c *ConfigMaps) Content(t testing.TB, name string) []byte {
	t.Helper()
	for _, content := range c.BinaryData[name] {
		return content
	}
	t.Fatalf("the ConfigMap %s is not recorded", name)
	return nil
}

// MissingInGzip is like [Missing] for documents that are compressed with gzip.
func MissingInGzip(t testing.TB, was, is []byte) string {
	t.Helper()
	return Missing(t, Gunzip(t, was), Gunzip(t, is))
}

// Gunzip decompresses gzip.
func Gunzip(t testing.TB, compressed []byte) []byte {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
