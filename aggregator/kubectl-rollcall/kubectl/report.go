package kubectl

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/spreadsheet"
)

// formats are the values of --output. The default is a table.
var formats = []string{"wide", "json", "yaml", "csv", "name", "patch"}

// A report is the output of a command. For JSON and YAML, the value itself is marshalled.
type report interface {
	// tables returns the report for people.
	tables() []table
	// records returns CSV rows with plain numbers.
	records() [][]string
	// remarks returns notes for standard error, such as which data is missing.
	remarks() []string
}

// A remarked is a report with a remark before its own.
type remarked struct {
	report
	first string
}

func (r remarked) remarks() []string { return append([]string{r.first}, r.report.remarks()...) }

func withoutRemarks(r report) report {
	if outer, ok := r.(remarked); ok {
		return withoutRemarks(outer.report)
	}
	return r
}

// A builder queries the data of a report.
type builder func(context.Context, *client.Client) (report, error)

// strictly returns an error in place of a report whose [verdict] is incomplete.
func (build builder) strictly(ctx context.Context, c *client.Client) (report, error) {
	r, err := build(ctx, c)
	if err != nil {
		return nil, err
	}
	if judged, ok := withoutRemarks(r).(interface{ isComplete() bool }); ok && !judged.isComplete() {
		return nil, fmt.Errorf("the result is incomplete. %s", strings.Join(r.remarks(), " "))
	}
	return r, nil
}

// tabular reports whether the output is for people.
func (o *options) tabular() bool { return o.output == "" || o.output == "wide" }

// print prints a report, and then its remarks, because the top of a table may scroll out of view.
func (o *options) print(r report) error {
	err := o.write(r)
	for _, line := range o.remarkLines(r.remarks()) {
		fmt.Fprintln(o.err, line)
	}
	return err
}

// unescaped matches the control characters that JSON does not escape.
var unescaped = regexp.MustCompile(`[\x7f-\x{9f}]`)

func (o *options) write(r report) (err error) {
	r = withoutRemarks(r)
	var text []byte
	switch o.output {
	case "json", "yaml":
		if text, err = json.MarshalIndent(r, "", "  "); err != nil {
			return err
		}
		text = unescaped.ReplaceAllFunc(append(text, '\n'), func(c []byte) []byte { return fmt.Appendf(nil, `\u%04x`, []rune(string(c))[0]) })
		if o.output == "yaml" {
			text, err = yaml.JSONToYAML(text)
		}
	case "patch":
		text, err = r.(*revisions).patch() // validate admits no other report
	case "name":
		return o.writeNames(r)
	case "csv":
		records := r.records()
		if o.noHeaders {
			records = records[1:]
		}
		for _, record := range records {
			for i := range record {
				record[i] = printable(record[i])
			}
		}
		return spreadsheet.WriteCSV(o.out, records)
	default:
		for _, line := range o.tableLines(r) {
			text = append(append(text, line...), '\n')
		}
	}
	if err == nil {
		_, err = o.out.Write(text)
	}
	return err
}

// tableLines returns the tables of a report, with an empty line between them.
func (o *options) tableLines(r report) (lines []string) {
	l := layout{width: pipeWidth, isPipe: o.terminal == nil, wide: o.output == "wide", bare: o.noHeaders}
	if o.terminal != nil {
		l.width, _ = o.terminal()
	}
	for _, t := range r.tables() {
		header, rows := l.lines(t)
		if !l.bare {
			above := wrap(t.title, l.width)
			if t.command != "" {
				above = append(above, gap+printable(t.command))
			}
			if header != "" {
				above = append(above, o.paint(bold, header))
			}
			rows = append(above, rows...)
		}
		if len(lines) > 0 && len(rows) > 0 {
			lines = append(lines, "")
		}
		lines = append(lines, rows...)
	}
	return lines
}

// remarkLines wraps remarks for a terminal. Elsewhere, each is one line.
func (o *options) remarkLines(remarks []string) (lines []string) {
	for _, remark := range remarks {
		remark = inZone(remark, o.now().Location())
		parts := []string{printable(remark)}
		if o.terminal != nil {
			width, _ := o.terminal()
			parts = wrap(remark, width)
		}
		for _, part := range parts {
			lines = append(lines, o.paint(yellow, part))
		}
	}
	return lines
}

// Escape sequences of terminals.
const (
	clearScreen = "\033[H\033[2J"
	home        = "\033[H"
	clearLine   = "\033[2K"
	clearBelow  = "\033[J"
	wrapOff     = "\033[?7l"
	wrapOn      = "\033[?7h"
)

// redraw overwrites the terminal with as many lines as fit above the remarks. It does not clear the
// screen first, which would flicker, and it never scrolls.
func (o *options) redraw(lines, remarks []string) error {
	_, height := o.terminal()
	below := o.remarkLines(remarks)
	if room := max(2, height-1-len(below)); len(lines) > room {
		lines = append(lines[:room-1:room-1], fmt.Sprintf("… and %d more lines", len(lines)-room+1))
	}
	lines = append(lines, below...)
	frame := home + wrapOff
	for _, line := range lines[:min(len(lines), max(1, height-1))] {
		frame += clearLine + line + "\n"
	}
	_, err := io.WriteString(o.out, frame+clearBelow+wrapOn)
	return err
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
func percent(v *int64) string    { return number(v, 1, "%") }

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

// unix formats a time for CSV. It returns "" for 0.
func unix(t int64) string {
	if t == 0 {
		return ""
	}
	return plain(&t)
}

// clock formats a time in Unix seconds for a table, in a form that --at accepts. It has a date unless
// the time is today.
func clock(t int64, now time.Time) string {
	at := time.Unix(t, 0).In(now.Location())
	switch {
	case t == 0:
		return "-"
	case at.Format(time.DateOnly) == now.Format(time.DateOnly):
		return at.Format(time.TimeOnly)
	}
	return at.Format("Jan 02 15:04")
}
