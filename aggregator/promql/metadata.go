package promql

import (
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
)

// Metadata is like [catalog.Metadata], but includes the metrics of the journal, and the recording
// rules that the caller may see.
func (s *Session) Metadata() map[string]catalog.Description {
	all := catalog.Metadata()
	if s.evaluator.cfg.Journal != nil {
		all = catalog.MetadataWithJournal()
	}
	for _, name := range s.evaluator.resolver.Recordings.Names() {
		all[name] = catalog.Description{Type: "unknown", Help: "Computed from a recording rule."}
	}
	return all
}
