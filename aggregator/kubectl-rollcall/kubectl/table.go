package kubectl

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// pipeWidth is the width of output that does not go to a terminal, in characters.
	pipeWidth = 80
	// gap separates columns.
	gap = "  "
	// minText is the narrowest column in which sentences are readable.
	minText = 30
	// indent starts the lines of a sentence below its row.
	indent = "    "
)

// A table is a part of a report for people.
type table struct {
	// title is a sentence above the table. It is optional.
	title string
	// command follows the title. It is never wrapped, so that it can be copied.
	command string
	columns []column
	rows    [][]string
	// needsHeader omits the table for the scripts that use --no-headers, which would mistake its rows for those of another.
	needsHeader bool
	// isWholeInPipe keeps all ranked columns if the output is no terminal.
	isWholeInPipe bool
}

// A column describes one cell of each row.
type column struct {
	title string
	// rank is 0 for a column that is always shown. The others are added while there is room, the lowest
	// rank first. Columns of one rank are shown together or not at all.
	rank int
	// forScripts shows the column with --no-headers, whatever its rank.
	forScripts bool
	// text is set for a last column of sentences, which are wrapped.
	text bool
	// shorter has ever shorter forms of the column, each with a cell for each row. They are used before
	// another column is omitted.
	shorter [][]string
}

// Ranks that do not depend on the room.
const (
	never = -1
	// withHeader is for a column that is always shown, except to the scripts that use --no-headers.
	withHeader = -2
	onlyWide   = 100
)

// when returns rank if a column applies.
func when(applies bool, rank int) int {
	if applies {
		return rank
	}
	return never
}

// A layout describes the room for tables.
type layout struct {
	// width is in characters.
	width int
	// isPipe is set if the output is no terminal, so that the width is only a convention.
	isPipe bool
	// wide selects all columns, and one line for each row.
	wide bool
	// bare omits titles and headers, and prints one line for each row. Without a header, columns must not
	// depend on the room.
	bare bool
}

// lines returns the header and the rows of a table, with aligned columns. It never shortens a name, so that
// each can be copied into a command.
func (l layout) lines(t table) (header string, rows []string) {
	if len(t.rows) == 0 || t.needsHeader && l.bare {
		return "", nil
	}
	if l.isPipe && t.isWholeInPipe {
		l.width = math.MaxInt
	}
	t = l.shorten(t)
	widths := l.widths(t)
	titles := make([]string, len(t.columns))
	for i, c := range t.columns {
		titles[i] = c.title
	}
	last := len(t.columns) - 1
	wrapped := t.columns[last].text && !l.wide && !l.bare
	if wrapped {
		widths[last] = 0
	}
	shown := l.choose(t.columns, widths)
	format := func(row []string) string {
		var b strings.Builder
		for _, i := range shown {
			if wrapped && i == last {
				break
			}
			fmt.Fprintf(&b, "%-*s%s", widths[i], printable(row[i]), gap)
		}
		return b.String()
	}
	header = format(titles)
	start := length(header)
	beside := wrapped && l.width-start >= minText
	if beside {
		header += titles[last]
	}
	for _, row := range t.rows {
		prefix := format(row)
		if !beside {
			rows = append(rows, strings.TrimRight(prefix, " "))
			prefix, start = indent, len(indent)
		}
		if !wrapped {
			continue
		}
		sentence := wrap(row[last], l.width-start)
		if beside && len(sentence) == 0 {
			rows = append(rows, strings.TrimRight(prefix, " "))
		}
		for _, line := range sentence {
			rows, prefix = append(rows, prefix+line), strings.Repeat(" ", start)
		}
	}
	return strings.TrimRight(header, " "), rows
}

// widths returns the width of each column.
func (l layout) widths(t table) []int {
	widths := make([]int, len(t.columns))
	for i, c := range t.columns {
		if !l.bare {
			widths[i] = length(c.title)
		}
		for _, row := range t.rows {
			widths[i] = max(widths[i], length(row[i]))
		}
	}
	return widths
}

// shorten returns the table with the longest form of its columns that fits, or else with the shortest.
func (l layout) shorten(t table) table {
	if l.wide || l.bare {
		return t
	}
	var wanted []int
	for i, c := range t.columns {
		hidden := c.rank == never || c.rank == onlyWide
		if !hidden && !c.text {
			wanted = append(wanted, i)
		}
	}
	for i, c := range t.columns {
		for _, cells := range c.shorter {
			if span(wanted, l.widths(t)) <= l.width {
				return t
			}
			rows := make([][]string, len(t.rows))
			for j, row := range t.rows {
				rows[j] = slices.Clone(row)
				rows[j][i] = cells[j]
			}
			t.rows = rows
		}
	}
	return t
}

// choose returns the indexes of the columns to show.
func (l layout) choose(columns []column, widths []int) (shown []int) {
	var ranks []int
	for _, c := range columns {
		ranks = append(ranks, c.rank)
	}
	slices.Sort(ranks)
	for _, rank := range slices.Compact(ranks) {
		with := slices.Clone(shown)
		for i, c := range columns {
			if c.rank == rank {
				with = append(with, i)
			}
		}
		fits := rank == withHeader || rank != onlyWide && span(with, widths) <= l.width
		if rank != never && (rank == 0 || l.wide || !l.bare && fits) {
			shown = with
		}
	}
	for i, c := range columns {
		if c.forScripts && l.bare {
			shown = append(shown, i)
		}
	}
	slices.Sort(shown)
	return slices.Compact(shown)
}

// span returns the width of some columns with their gaps.
func span(shown, widths []int) int {
	total := -len(gap)
	for _, i := range shown {
		if widths[i] > 0 {
			total += widths[i] + len(gap)
		}
	}
	return total
}

func length(s string) int { return utf8.RuneCountInString(s) }

// wrap breaks text into printable lines of at most width characters. It does not break a word, which may be a name.
func wrap(text string, width int) (lines []string) {
	for word := range strings.FieldsSeq(printable(text)) {
		if n := len(lines) - 1; n >= 0 && length(lines[n])+1+length(word) <= width {
			lines[n] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// printable replaces each character that could control a terminal. Anyone who can create a pod or an
// event chooses some of the text that the plugin prints.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return utf8.RuneError
		}
		return r
	}, text)
}
