package scrape

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

const (
	// maxLine limits a line, in bytes. A cgroup's path, the longest label, has at most 4096.
	maxLine = 64 << 10
	// maxBody limits a response, in bytes. cAdvisor's has about 50 kB for each pod.
	maxBody = 256 << 20
	// maxKept and maxSamples limit the bytes and the number of the lines that are parsed, and so the
	// memory of a reading. Both suffice for 1000 pods.
	maxKept    = 32 << 20
	maxSamples = 100_000
	// parseSize is the number of bytes that are collected for one parser, which cannot be reused.
	parseSize = 32 << 10
	// maxQuote limits the characters of a parser's error, which may contain whole lines.
	maxQuote = 200
)

// A sample is a parsed line.
type sample struct {
	name   string
	labels labels.Labels // includes the name
	value  float64
	// time is in Unix milliseconds. It is 0 if the line has none.
	time int64
}

// An allowList maps each metric name to itself, so that samples can share the string.
type allowList map[string]string

// readText calls add for each sample in r whose metric is allowed. After an error, the caller must
// discard the samples.
func readText(r io.Reader, allowed allowList, add func(sample)) error {
	in := bufio.NewReaderSize(r, maxLine)
	pending := lines{add: add}
	var size, kept, samples int
	for {
		line, err := in.ReadSlice('\n')
		size += len(line)
		switch {
		case size > maxBody:
			return fmt.Errorf("the response exceeds %d MiB", maxBody>>20)
		case err == nil:
		case errors.Is(err, bufio.ErrBufferFull):
			return fmt.Errorf("a line exceeds %d KiB", maxLine>>10)
		case !errors.Is(err, io.EOF):
			return err
		case len(line) > 0:
			return errors.New("the response ends within a line")
		case samples == 0:
			return errors.New("the response has none of the expected metrics")
		default:
			return pending.parse()
		}

		line = bytes.TrimLeft(line, " \t")
		name, ok := allowed[string(metricName(line))]
		if !ok {
			continue
		}
		kept, samples = kept+len(line), samples+1
		if kept > maxKept || samples > maxSamples {
			return fmt.Errorf("the metrics to keep exceed %d samples or %d MiB", maxSamples, maxKept>>20)
		}
		pending.text, pending.names = append(pending.text, line...), append(pending.names, name)
		if len(pending.text) >= parseSize {
			if err := pending.parse(); err != nil {
				return err
			}
		}
	}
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

// lines holds sample lines that are not yet parsed.
type lines struct {
	text  []byte
	names []string // the metric of each line
	add   func(sample)
}

// parse passes the samples to add, and empties l.
func (l *lines) parse() error {
	parser := textparse.NewPromParser(l.text, labels.NewSymbolTable(), false)
	for _, name := range l.names {
		// This includes io.EOF, which is early after a NUL or a label value that spans lines.
		if _, err := parser.Next(); err != nil {
			return fmt.Errorf("invalid line of %s: %.*s", name, maxQuote, err.Error())
		}
		s := sample{name: name}
		parser.Labels(&s.labels)
		if label, twice := s.labels.HasDuplicateLabelNames(); twice {
			return fmt.Errorf("invalid line of %s: it has the label %.*q twice", name, maxQuote, label)
		}
		var time *int64
		_, time, s.value = parser.Series()
		if time != nil {
			s.time = *time
		}
		l.add(s)
	}
	l.text, l.names = l.text[:0], l.names[:0]
	return nil
}
