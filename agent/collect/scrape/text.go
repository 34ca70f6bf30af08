package scrape

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/textformat"
)

const (
	// maxLine limits a line, in bytes. A cgroup's path, the longest label, has at most 4096.
	maxLine = 64 << 10
	// maxBody limits a response, in bytes. cAdvisor's has about 50 kB for each pod.
	maxBody = 256 << 20
	// maxKept and maxSamples limit the bytes of labels and the number of the samples that are kept, and so the
	// memory of a reading. Both suffice for 1000 pods.
	maxKept    = 32 << 20
	maxSamples = 100_000
	// maxRemembered limits the lines that an endpoint remembers, in bytes. The others are parsed each time.
	maxRemembered = 2 << 20
	// maxQuote limits the characters of a name in an error.
	maxQuote = 200
)

// A series is a parsed line without its numbers.
type series struct {
	name   string
	labels labels.Labels // includes the name
}

// rememberedBytes returns the memory of a remembered line whose text has some length.
func (s series) rememberedBytes(textBytes int) int {
	return textformat.LineOverhead + textBytes + int(s.labels.ByteSize())
}

// A sample is a parsed line.
type sample struct {
	series
	value float64
	// time is in Unix milliseconds. It is 0 if the line has none.
	time int64
}

// An allowList maps each metric name to itself, so that samples can share the string.
type allowList map[string]string

// A textReader reads the allowed samples in the responses of one endpoint.
type textReader struct {
	allowed    allowList
	buffers    textformat.Buffers
	lines      textformat.Lines[series]
	remembered int // bytes
}

func newTextReader(allowed allowList) *textReader {
	return &textReader{allowed: allowed, buffers: textformat.Buffers{MaxLine: maxLine}}
}

// read calls add for each allowed sample. After an error, the caller must discard the samples.
func (t *textReader) read(body io.Reader, add func(sample)) error {
	r := reading{textReader: t, add: add}
	err := t.lines.Read(textformat.Response{Body: &wholeLines{in: body}, Filter: r.filter}, &t.buffers, &r)
	t.lines.ForgetMissing(func(text string, s series) { t.remembered -= s.rememberedBytes(len(text)) })
	switch {
	case err != nil:
		return err
	case r.samples != r.allowedLines:
		return errors.New("the response is not in Prometheus' text format: a sample spans lines")
	case r.samples == 0:
		return errors.New("the response has none of the expected metrics")
	}
	return nil
}

// A reading is the [textformat.Receiver] of one response.
type reading struct {
	*textReader
	add                              func(sample)
	allowedLines, samples, keptBytes int
}

// filter returns a line if its metric is allowed.
func (r *reading) filter(line []byte) []byte {
	line = bytes.TrimLeft(line, " \t")
	if r.allowed[string(metricName(line))] == "" {
		return nil
	}
	r.allowedLines++
	return line
}

// metricName returns the first word of a line. For a comment, that is "#".
func metricName(line []byte) []byte {
	for i, c := range line {
		if c == '{' || c <= ' ' {
			return line[:i]
		}
	}
	return line
}

// Known implements [textformat.Receiver].
func (r *reading) Known(s series, p textformat.Point) error {
	r.samples++
	r.keptBytes += int(s.labels.ByteSize())
	if r.keptBytes > maxKept || r.samples > maxSamples {
		return fmt.Errorf("the metrics to keep exceed %d samples or %d MiB", maxSamples, maxKept>>20)
	}
	r.add(sample{s, p.Value, p.Time})
	return nil
}

// Unknown implements [textformat.Receiver].
func (r *reading) Unknown(l *textformat.NewLine[series], p textformat.Point) error {
	s := series{name: r.allowed[string(metricName(l.Text))], labels: l.Labels()}
	if label, twice := s.labels.HasDuplicateLabelNames(); twice {
		return fmt.Errorf("invalid line of %s: it has the label %.*q twice", s.name, maxQuote, label)
	}
	if size := s.rememberedBytes(len(l.Text)); r.remembered+size <= maxRemembered {
		r.remembered += size
		l.Remember(s)
	}
	return r.Known(s, p)
}

// wholeLines fails if a response is too long, or ends within a line.
type wholeLines struct {
	in         io.Reader
	size       int
	withinLine bool
}

func (w *wholeLines) Read(p []byte) (int, error) {
	n, err := w.in.Read(p)
	w.size += n
	if n > 0 {
		w.withinLine = p[n-1] != '\n'
	}
	switch {
	case w.size > maxBody:
		return n, fmt.Errorf("the response exceeds %d MiB", maxBody>>20)
	case errors.Is(err, io.EOF) && w.withinLine:
		return n, errors.New("the response ends within a line")
	}
	return n, err
}
