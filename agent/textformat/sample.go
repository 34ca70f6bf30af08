package textformat

import (
	"bytes"
	"strconv"
	"strings"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

// A Point has the numbers of a line.
type Point struct {
	Value float64
	// Time is in Unix milliseconds. It is 0 unless Timed is set.
	Time  int64
	Timed bool
}

// A Receiver takes the samples of a response, in order. Its errors end the reading. It must not call the methods of [Lines].
type Receiver[T any] interface {
	// Known takes the sample of a remembered line.
	Known(T, Point) error
	// Unknown takes any other sample. It must not retain the line or its fields.
	Unknown(*NewLine[T], Point) error
}

// A NewLine is a line that is not remembered.
type NewLine[T any] struct {
	// Text is the part before the value.
	Text   []byte
	Family Family

	parser textparse.Parser
	lines  *Lines[T]
}

// Labels returns the labels, including the metric's name.
func (l *NewLine[T]) Labels() (all labels.Labels) {
	l.parser.Labels(&all)
	return all
}

// Remember makes the line known, with a value. The caller must limit the memory of such lines.
func (l *NewLine[T]) Remember(value T) { l.lines.add(string(l.Text), value) }

// A Family holds the comments that precede a sample. Help may be shortened.
type Family struct {
	Name, Help []byte
	Type       prommodel.MetricType
}

// rename begins the family with a name, unless that is the current one.
func (f *Family) rename(name []byte) {
	if !bytes.Equal(name, f.Name) {
		*f = Family{Name: append(f.Name[:0], name...), Help: f.Help[:0]}
	}
}

// parsePoint parses the rest of a line after its labels and a space, without the newline. It accepts only the usual
// form: a decimal number and, in the text format, perhaps a space and a timestamp.
func parsePoint(text []byte, openMetrics bool) (_ Point, ok bool) {
	number, timestamp, timed := bytes.Cut(text, []byte{' '})
	for _, c := range number {
		isDigit := '0' <= c && c <= '9'
		if !isDigit && strings.IndexByte(".+-eE", c) < 0 {
			return Point{}, false
		}
	}
	value, err := strconv.ParseFloat(string(number), 64)
	if err != nil || !timed {
		return Point{Value: value}, err == nil
	}
	millis, err := strconv.ParseUint(string(timestamp), 10, 63)
	return Point{Value: value, Time: int64(millis), Timed: true}, err == nil && !openMetrics
}
