package sqlsink

import (
	"fmt"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// A sinksPage is the content of /debug/sinks.
type sinksPage struct {
	Now          time.Time `json:"now"`
	obs.Problems `json:"problems"`
	Tables       []tableStatus `json:"tables"`
	Lost         []lostPeriod  `json:"lost,omitempty"`
}

// A lostPeriod is a period of a node for which a table will never have rows.
type lostPeriod struct {
	Table string     `json:"table"`
	Node  string     `json:"node"`
	From  *time.Time `json:"from"`
	To    *time.Time `json:"to"`
	Why   string     `json:"why"`
}

// A tableStatus is the progress of one table.
type tableStatus struct {
	Database string `json:"database"`
	Table    string `json:"table"`
	// Newest is the newest slot in the table. It is absent until one is written.
	Newest *time.Time `json:"newest,omitempty"`
	// Rows counts the rows that this aggregator has inserted.
	Rows int `json:"rows"`
	// BehindNodes counts the nodes whose history is still being checked for missing rows.
	// BehindSince is the oldest slot to check.
	BehindNodes int        `json:"behindNodes"`
	BehindSince *time.Time `json:"behindSince,omitempty"`
	// LostSlots counts the slots of single nodes that have no rows, because their history is lost.
	LostSlots int `json:"lostSlots"`
	// Spared reports that old rows are kept, because --sql-retention is not set.
	Spared bool `json:"spared"`
	// Busy reports that an open transaction prevents adding and dropping partitions.
	Busy  bool   `json:"busy"`
	Error string `json:"error,omitempty"`
}

// unix converts a slot to a time. It returns nil for 0.
func unix(slot int64) *time.Time {
	if slot == 0 {
		return nil
	}
	t := time.Unix(slot, 0).UTC()
	return &t
}

func (s *Sink) data() any {
	page := sinksPage{Now: time.Now(), Problems: []string{}}
	if s.invalid != nil {
		page.Problems = append(page.Problems, fmt.Sprintf("Nothing is written to the database: %s. Correct the setting and restart the aggregators.", strings.ReplaceAll(s.invalid.Error(), "\n", "; ")))
	}
	for _, w := range s.writers {
		w.mu.Lock()
		t, lost := w.status, w.lost
		w.mu.Unlock()
		for _, l := range lost {
			page.Lost = append(page.Lost, lostPeriod{w.table.name, l.Node, unix(l.From), unix(l.To), l.Reason()})
		}
		t.Database, t.Table = w.server.name(), w.table.name
		if err := w.log.Err(); err != nil {
			t.Error = err.Error()
			problem := fmt.Sprintf("Writing to %s has failed since %s: %v.", t.Table, w.log.Since().UTC().Format(time.RFC3339), err)
			if r := remedy(err); r != "" {
				problem += " " + r
			}
			page.Problems = append(page.Problems, problem)
		}
		if t.Spared {
			page.Problems = append(page.Problems, fmt.Sprintf("The table %s grows: it has rows older than a day, which may be wanted, so none are deleted. Set --sql-retention to delete old ones, or to 0 to keep all.", t.Table))
		}
		if t.Busy {
			page.Problems = append(page.Problems, fmt.Sprintf("Old rows stay in %s, because an open transaction prevents changing its partitions. Find it in information_schema.innodb_trx and end it.", t.Table))
		}
		page.Tables = append(page.Tables, t)
	}
	return page
}
