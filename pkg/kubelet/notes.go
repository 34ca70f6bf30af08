package kubelet

import (
	"fmt"
	"strings"
)

const (
	// maxNotes limits the lines of Skipped: enough to show the problem, and few enough for a log
	// record and the debug page.
	maxNotes = 20
	// maxNoteText limits the bytes of a name or message that a note quotes.
	maxNoteText = 80
)

// notes describes the parts of a document that were skipped. The zero value is ready to use.
type notes struct {
	lines []string
	more  int // notes beyond the last line
}

// list returns the notes, the last of which counts those left out.
func (n *notes) list() []string {
	if n.more > 0 {
		return append(n.lines, fmt.Sprintf("and %d more", n.more))
	}
	return n.lines
}

// A flaw is a note whose place is not known yet, because names may come last in an object.
type flaw struct {
	container string // "": the node or the pod itself
	text      string
}

// flaw records a problem with the current entity. It formats nothing once the list is full.
func (d *decoder) flaw(format string, args ...any) {
	switch {
	case d.mute:
	case len(d.notes.lines)+len(d.flaws) >= maxNotes:
		d.notes.more++
	default:
		d.flaws = append(d.flaws, flaw{text: fmt.Sprintf(format, args...)})
	}
}

// wrongType records that the next value has the wrong type. Only that field is lost.
func (d *decoder) wrongType(path string) {
	label := "number"
	switch d.scan.peek() {
	case '{':
		label = "object"
	case '[':
		label = "list"
	case '"':
		label = "string"
	case 't', 'f':
		label = "bool"
	}
	d.flaw("%s is a JSON %s", path, label)
}

// flushFlaws converts the pending flaws into notes about the given place.
func (d *decoder) flushFlaws(where place) {
	for _, f := range d.flaws {
		where.container = f.container
		if len(d.notes.lines) < maxNotes-1 {
			d.notes.lines = append(d.notes.lines, where.String()+": "+f.text)
		} else {
			d.notes.more++
		}
	}
	d.flaws = d.flaws[:0]
}

// A place is the subject of a note, such as a container or the node. It is formatted only if needed.
type place struct {
	namespace, pod []byte // both empty: the node
	container      string
	whole          bool // the document
}

func (p place) String() string {
	switch {
	case p.whole:
		return "document"
	case len(p.pod) == 0 && len(p.namespace) == 0:
		return "node"
	case p.container == "":
		return "pod " + sanitize(p.namespace) + "/" + sanitize(p.pod)
	}
	return "pod " + sanitize(p.namespace) + "/" + sanitize(p.pod) + " container " + sanitize([]byte(p.container))
}

// sanitize prepares untrusted text for a log line. It truncates the text, and quotes it if it has
// special characters.
func sanitize(text []byte) string {
	s, cut := string(text[:min(len(text), maxNoteText)]), ""
	if len(text) > maxNoteText {
		s, cut = strings.ToValidUTF8(s, ""), "…"
	}
	if quoted := fmt.Sprintf("%q", s); quoted != `"`+s+`"` || s == "" {
		return quoted + cut
	}
	return s + cut
}
