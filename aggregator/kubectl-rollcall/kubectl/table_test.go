package kubectl

import (
	"strings"
	"testing"
)

func TestLayout(t *testing.T) {
	names := table{
		columns: []column{{title: "NAME"}, {title: "SECOND", rank: 2}, {title: "FIRST", rank: 1}, {title: "NEVER", rank: never}, {title: "CPU"}},
		rows:    [][]string{{"search-indexer-qjrd9tlf5q-zzvgg", "b", "a", "c", "4m"}},
	}
	sentences := table{columns: []column{{title: "TYPE"}, {title: "DETAIL", text: true}}, rows: [][]string{{"warning", "Back-off restarting failed container app"}, {"added", ""}}}
	for name, c := range map[string]struct {
		table  table
		layout layout
		want   string
	}{
		"room for all":      {names, layout{width: 51}, "search-indexer-qjrd9tlf5q-zzvgg  b       a      4m"},
		"room for one":      {names, layout{width: 50}, "search-indexer-qjrd9tlf5q-zzvgg  a      4m"},
		"too narrow":        {names, layout{width: 25}, "search-indexer-qjrd9tlf5q-zzvgg  4m"},
		"wide":              {names, layout{width: 25, wide: true}, "search-indexer-qjrd9tlf5q-zzvgg  b       a      4m"},
		"no header":         {names, layout{width: 200, bare: true}, "search-indexer-qjrd9tlf5q-zzvgg  4m"},
		"sentence beside":   {sentences, layout{width: 40}, "warning  Back-off restarting failed\n         container app\nadded"},
		"sentence below":    {sentences, layout{width: 30}, "warning\n    Back-off restarting failed\n    container app\nadded"},
		"sentence for grep": {sentences, layout{width: 30, bare: true}, "warning  Back-off restarting failed container app\nadded"},
	} {
		if _, rows := c.layout.lines(c.table); strings.Join(rows, "\n") != c.want {
			t.Errorf("%s: got %q, want %q", name, rows, c.want)
		}
	}
}
