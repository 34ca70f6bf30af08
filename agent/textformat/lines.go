package textformat

import "maps"

// LineOverhead is the memory of a remembered line without its text and its labels, in bytes.
const LineOverhead = 96

// Lines holds a value for each remembered line of one endpoint. A line is identified by its text before the sample's value.
// The zero value is empty. It is not safe for concurrent use.
type Lines[T any] struct {
	byText map[string]*line[T]
	// start precedes the first line. last is the latest one of the current response, or start.
	start line[T]
	last  *line[T]
	// response is the number of the current response, and seen counts its distinct lines.
	response uint32
	seen     int
}

type line[T any] struct {
	text  string // empty once the line is forgotten
	value T
	// next followed the line when it was last seen. It may be nil.
	next     *line[T]
	response uint32 // the last that had the line
}

func (ls *Lines[T]) beginResponse() {
	ls.response++
	ls.seen = 0
	ls.last = &ls.start
}

// visit records that a line is the next of the current response.
func (ls *Lines[T]) visit(l *line[T]) {
	ls.last.next = l
	ls.last = l
	if l.response != ls.response {
		l.response = ls.response
		ls.seen++
	}
}

func (ls *Lines[T]) add(text string, value T) {
	if ls.byText == nil {
		ls.byText = map[string]*line[T]{}
	}
	l := &line[T]{text: text, value: value}
	ls.byText[text] = l
	ls.visit(l)
}

// ForgetMissing forgets the lines that the last response has lacked, and calls forgotten for each.
func (ls *Lines[T]) ForgetMissing(forgotten func(text string, value T)) {
	if ls.seen < len(ls.byText) {
		ls.forget(func(l *line[T]) bool { return l.response != ls.response }, forgotten)
	}
}

// ForgetFunc is like [Lines.ForgetMissing] for the lines whose values match.
func (ls *Lines[T]) ForgetFunc(matches func(T) bool, forgotten func(text string, value T)) {
	ls.forget(func(l *line[T]) bool { return matches(l.value) }, forgotten)
}

func (ls *Lines[T]) forget(matches func(*line[T]) bool, forgotten func(text string, value T)) {
	before := len(ls.byText)
	for text, l := range ls.byText {
		if !matches(l) {
			continue
		}
		delete(ls.byText, text)
		forgotten(text, l.value)
		if l.response == ls.response {
			ls.seen--
		}
		*l = line[T]{} // Its predecessor may still point to it.
	}
	if len(ls.byText) < before/2 { // A map keeps the memory of deleted elements.
		ls.byText = maps.Collect(maps.All(ls.byText))
	}
}
