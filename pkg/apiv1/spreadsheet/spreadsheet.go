// Package spreadsheet writes CSV whose cells a spreadsheet does not evaluate.
//
// Anyone who can create a pod chooses the kind and name of its owner, and Kubernetes does
// not restrict their characters.
package spreadsheet

import (
	"encoding/csv"
	"io"
	"regexp"
)

// formula matches the start of a formula: at the start of a cell, or after a character at
// which spreadsheets with other regional settings split the line.
var formula = regexp.MustCompile(`(^|[;\t\r\n])([ "]*[=+@-])`)

// number matches a decimal number, which a spreadsheet does not evaluate.
var number = regexp.MustCompile(`^[+-]?\d+(\.\d+)?([eE][+-]?\d+)?$`)

// WriteCSV writes rows as CSV. It puts an apostrophe before text that a
// spreadsheet would evaluate as a formula. Numbers and valid names of
// Kubernetes objects do not change.
func WriteCSV(w io.Writer, rows [][]string) error {
	escaped := make([][]string, len(rows))
	for i, row := range rows {
		for _, cell := range row {
			if !number.MatchString(cell) {
				cell = formula.ReplaceAllString(cell, "$1'$2")
			}
			escaped[i] = append(escaped[i], cell)
		}
	}
	return csv.NewWriter(w).WriteAll(escaped)
}
