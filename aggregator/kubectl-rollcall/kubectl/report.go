package kubectl

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/spreadsheet"
)

// formats are the values of --output. The default is a table.
var formats = []string{"wide", "json", "yaml", "csv"}

// A report is the output of a command. For JSON and YAML, the value itself is marshalled.
type report interface {
	// table returns human-readable rows. The first row is the header.
	table(wide bool) [][]string
	// records returns CSV rows with plain numbers.
	records() [][]string
	// remarks returns notes for standard error, such as which data is missing.
	remarks() []string
}

func (o *options) print(r report) error {
	// Print remarks after the table, whose top may scroll out of view.
	defer func() {
		for _, remark := range r.remarks() {
			fmt.Fprintln(o.err, o.paint(yellow, remark))
		}
	}()
	switch o.output {
	case "json":
		e := json.NewEncoder(o.out)
		e.SetIndent("", "  ")
		return e.Encode(r)
	case "yaml":
		text, err := yaml.Marshal(r)
		if err != nil {
			return err
		}
		_, err = o.out.Write(text)
		return err
	case "csv":
		return spreadsheet.WriteCSV(o.out, r.records())
	}
	return o.printTable(r.table(o.output == "wide"))
}

// printTable aligns the columns, as kubectl does.
func (o *options) printTable(rows [][]string) error {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for i, line := range strings.SplitAfter(text.String(), "\n") {
		line = strings.TrimRight(line, " \n")
		if line == "" {
			continue
		}
		if i == 0 {
			line = o.paint(bold, line)
		}
		if _, err := io.WriteString(o.out, line+"\n"); err != nil {
			return err
		}
	}
	return nil
}

// A colour is a terminal escape sequence.
type colour string

const (
	bold   colour = "\033[1m"
	yellow colour = "\033[33m"
)

func (o *options) paint(c colour, text string) string {
	if !o.colour {
		return text
	}
	return string(c) + text + "\033[0m"
}

// millicores and mebibytes format values as kubectl top does.
func millicores(v *int64) string { return number(v, 1, "m") }
func mebibytes(v *int64) string  { return number(v, 1<<20, "Mi") }

func number(v *int64, unit int64, suffix string) string {
	if v == nil {
		return "-"
	}
	return strconv.FormatInt(*v/unit, 10) + suffix
}

// plain formats a number without a unit. It returns "" for an unknown value.
func plain(v *int64) string {
	if v == nil {
		return ""
	}
	return strconv.FormatInt(*v, 10)
}
