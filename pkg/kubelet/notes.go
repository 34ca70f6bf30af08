package kubelet

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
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

// add records a problem. It formats nothing once the list is full.
func (n *notes) add(where place, format string, args ...any) {
	if len(n.lines) == maxNotes-1 {
		n.more++
		return
	}
	n.lines = append(n.lines, where.String()+": "+fmt.Sprintf(format, args...))
}

// list returns the notes, the last of which counts those left out.
func (n *notes) list() []string {
	if n.more > 0 {
		return append(n.lines, fmt.Sprintf("and %d more", n.more))
	}
	return n.lines
}

// A place is the subject of a note, such as a container or the node. It is formatted only if needed.
type place struct {
	namespace, pod string // both empty: the node
	container      string
	whole          bool // the document
}

// placeOfPod returns the place of a pod, or the document if the pod has no name.
func placeOfPod(namespace, name string) place {
	return place{namespace: namespace, pod: name, whole: namespace == "" && name == ""}
}

func (p place) String() string {
	switch {
	case p.whole:
		return "document"
	case p.pod == "" && p.namespace == "":
		return "node"
	case p.container == "":
		return "pod " + sanitize(p.namespace) + "/" + sanitize(p.pod)
	}
	return "pod " + sanitize(p.namespace) + "/" + sanitize(p.pod) + " container " + sanitize(p.container)
}

// describeInvalid describes the error of decoding a part. The error's own text may quote a value of any length.
func describeInvalid(err error) string {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if wrong.Field == "" {
			return "it is a JSON " + sanitize(wrong.Value)
		}
		return wrong.Field + " is a JSON " + sanitize(wrong.Value)
	}
	if wrong, ok := errors.AsType[*time.ParseError](err); ok {
		return sanitize(wrong.Value) + " is not a valid time"
	}
	return err.Error()
}

// sanitize prepares untrusted text for a log line. It truncates the text, and quotes it if it has
// special characters.
func sanitize(text string) string {
	cut := ""
	if len(text) > maxNoteText {
		text = strings.ToValidUTF8(text[:maxNoteText], "")
		cut = "…"
	}
	if quoted := fmt.Sprintf("%q", text); quoted != `"`+text+`"` || text == "" {
		return quoted + cut
	}
	return text + cut
}
