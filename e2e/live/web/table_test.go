package web

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A row has the text of a table's cells, by the key of their column.
type row map[string]string

// drawn waits until the view has drawn all its data.
func (b *tab) drawn() {
	b.t.Helper()
	await(b, `performance.getEntriesByName("drawn").length`, 1)
}

// rows waits until the view's sortable tables have the named rows, or any. It returns all rows,
// by the text of their first link, or else of their first cell.
func (b *tab) rows(of ...string) map[string]row {
	b.t.Helper()
	b.drawn()
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		rows := eval[map[string]row](b, `(() => {
			for (let more; more = document.querySelector("main .table .more");) more.click();
			return Object.fromEntries([...document.querySelectorAll("main table:not(#volumes *)")].flatMap(table => {
				const keys = [...table.querySelectorAll("[data-column]")].map(button => button.dataset.column);
				return [...keys.length ? table.tBodies[0].rows : []].map(row => [
					(row.querySelector("a") ?? row.cells[0].firstChild).textContent || row.cells[0].textContent,
					Object.fromEntries(keys.map((key, i) => [key, row.cells[i].innerText.trim()]))]);
			}));
		})()`)
		if len(rows) > 0 && !slices.ContainsFunc(of, func(name string) bool { return rows[name] == nil }) {
			return rows
		}
		if time.Since(began) > patience {
			b.t.Fatalf("after %v there are not all rows of %q: %v", patience, of, rows)
		}
	}
}

// cpu compares a cell with nanocores. The API rounds them to millicores.
func (b *tab) cpu(what, cell string, want uint64) {
	b.t.Helper()
	b.quantity(what, cell, math.Round(float64(want)/1e6), map[string]float64{"": 1, "m": 1, "cores": 1000})
}

// memory compares a cell with bytes.
func (b *tab) memory(what, cell string, want uint64) {
	b.t.Helper()
	b.quantity(what, cell, float64(want), map[string]float64{"": 1, "B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30})
}

// quantity compares the number in a cell with want, to the cell's last digit. units has the size
// of each unit. A percentage before the number is ignored.
func (b *tab) quantity(what, cell string, want float64, units map[string]float64) {
	b.t.Helper()
	if match := regexp.MustCompile(`^(?:[\d.]+%\s+)?([\d.]+) ?(\w*)`).FindStringSubmatch(cell); match != nil && units[match[2]] > 0 {
		shown, err := strconv.ParseFloat(match[1], 64)
		_, decimals, _ := strings.Cut(match[1], ".")
		if err == nil && math.Abs(shown-want/units[match[2]]) <= 0.51*math.Pow10(-len(decimals)) {
			return
		}
	}
	b.t.Errorf("%s is %q, want %.0f", what, cell, want)
}
