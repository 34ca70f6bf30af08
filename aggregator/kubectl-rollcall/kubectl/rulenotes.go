package kubectl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
)

// sharedNotes are the notes that more rules have than a remark names.
type sharedNotes struct {
	// references maps each note to the text that replaces it in a row.
	references map[string]string
	// paragraphs has a table without rows for each note.
	paragraphs []table
}

func ruleNote(r alerts.Rule) string {
	if len(r.ReplacedBy) > 0 {
		return "alerts.twins chooses " + strings.Join(r.ReplacedBy, " and ") + " instead"
	}
	return cmp.Or(r.LastError, r.Warning)
}

// findSharedNotes numbers the notes in the order of their first rules.
func findSharedNotes(rules alerts.Rules) sharedNotes {
	var notes []string
	namesByNote := map[string][]string{}
	for _, g := range rules.Groups {
		for _, rule := range g.Rules {
			note := ruleNote(rule)
			if namesByNote[note] == nil {
				notes = append(notes, note)
			}
			namesByNote[note] = append(namesByNote[note], rule.Name)
		}
	}
	shared := sharedNotes{references: map[string]string{}}
	for _, note := range notes {
		names := namesByNote[note]
		if note == "" || len(names) <= namedInRemark {
			continue
		}
		mark := fmt.Sprintf("[%d]", len(shared.paragraphs)+1)
		distinct := slices.Compact(slices.Sorted(slices.Values(names)))
		examples := strings.Join(distinct[:min(len(distinct), namedInRemark)], ", ")
		text := fmt.Sprintf("%s %d rules (such as %s): %s", mark, len(names), examples, sentence(note))
		shared.references[note] = mark
		shared.paragraphs = append(shared.paragraphs, table{title: text})
	}
	return shared
}
