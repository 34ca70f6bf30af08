package textformat

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

const (
	// maxQuote limits the characters of a parser's error, which may contain whole lines.
	maxQuote = 200
	// maxParsers limits the parsers for one piece. A new one costs more than a few known lines save.
	maxParsers = 16
)

// A Response is the input of [Lines.Read].
type Response struct {
	Body        io.Reader
	OpenMetrics bool
	// Filter, if not nil, returns what is to be read of each line. That may be nothing.
	Filter func(line []byte) []byte
	// Ignores, if not nil, reports whether a metric is not needed. Its lines may then have any length.
	Ignores func(metric string) bool
	// Pace, if not nil, must call parse and return its error, or one of its own. parse handles one piece, and
	// never waits for the body.
	Pace func(parse func() error) error
}

// Read passes the samples of a response to a receiver. After an error, the caller must discard them.
func (ls *Lines[T]) Read(from Response, buffers *Buffers, to Receiver[T]) error {
	if from.Pace == nil {
		from.Pace = func(parse func() error) error { return parse() }
	}
	r := reader[T]{input: buffers.open(from), lines: ls, to: to, current: NewLine[T]{lines: ls}}
	defer buffers.close(r.input)
	ls.beginResponse()
	for {
		last, err := r.readPiece()
		if err != nil {
			return err
		}
		if err := from.Pace(r.scanPiece); err != nil || last {
			return err
		}
	}
}

// A reader is one call of [Lines.Read].
type reader[T any] struct {
	*input
	lines   *Lines[T]
	to      Receiver[T]
	current NewLine[T]
	// mustParse is set if the unparsed lines must be parsed before the next sample. Plain comments can wait.
	mustParse bool
	// kind is that of the last line TYPE that was parsed. Each parser needs it to normalize the labels le and quantile.
	kind prommodel.MetricType
}

// scanPiece passes on all samples of the piece.
func (r *reader[T]) scanPiece() error {
	expected := r.lines.last.next
	parsers := 1 // for the end of the piece
	for text := range bytes.Lines(r.piece) {
		l := expected.match(text)
		if l == nil || parsers == maxParsers {
			r.postpone(text)
			continue
		}
		expected = l.next
		point, ok := parsePoint(text[len(l.text)+1:len(text)-1], r.OpenMetrics)
		if !ok {
			r.postpone(text)
			continue
		}
		if r.mustParse {
			parsers++
			if err := r.parse(); err != nil {
				return err
			}
		}
		r.lines.visit(l)
		if err := r.to.Known(l.value, point); err != nil {
			return err
		}
	}
	return r.parse()
}

// match returns the line with which a text begins: l or, if its series has ended, the next. l and the result may be nil.
func (l *line[T]) match(text []byte) *line[T] {
	switch {
	case l.begins(text):
		return l
	case l != nil && l.next.begins(text):
		return l.next
	}
	return nil
}

// begins reports whether a text begins with the line and a space. l may be nil.
func (l *line[T]) begins(text []byte) bool {
	if l == nil || l.text == "" || len(text) <= len(l.text) {
		return false
	}
	return text[len(l.text)] == ' ' && string(text[:len(l.text)]) == l.text
}

// postpone leaves a line to the parser.
func (r *reader[T]) postpone(text []byte) {
	if len(r.unparsed) == 0 && r.kind != "" {
		r.unparsed = fmt.Appendf(r.unparsed, "# TYPE x %s\n", r.typeName())
	}
	r.unparsed = append(r.unparsed, text...)
	mayContinue := bytes.IndexByte(text, '"') >= 0 // A quoted name may span lines.
	r.mustParse = r.mustParse || text[0] != '#' || mayContinue
}

func (r *reader[T]) typeName() prommodel.MetricType {
	if r.kind == prommodel.MetricTypeUnknown && !r.OpenMetrics {
		return "untyped"
	}
	return r.kind
}

// parse passes on the samples of the unparsed lines.
func (r *reader[T]) parse() error {
	if len(r.unparsed) == 0 {
		return nil
	}
	p := r.newParser()
	r.unparsed = r.unparsed[:0]
	r.mustParse = false
	if r.kind != "" {
		_, _ = p.Next() // It is the valid line that postpone has added.
	}
	family := &r.current.Family
	for {
		entry, err := p.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("the response is not in Prometheus' text format: %.*s", maxQuote, err.Error())
		case entry == textparse.EntryType:
			name, kind := p.Type()
			family.rename(name)
			family.Type = kind
			r.kind = kind
		case entry == textparse.EntryHelp:
			name, help := p.Help()
			family.rename(name)
			family.Help = append(family.Help[:0], help[:min(len(help), maxHelp)]...)
		case entry == textparse.EntrySeries:
			if err := r.passOn(p); err != nil {
				return err
			}
		}
	}
}

func (r *reader[T]) newParser() textparse.Parser {
	if r.OpenMetrics {
		r.unparsed = append(r.unparsed, endOfOpenMetrics...)
		return textparse.NewOpenMetricsParser(r.unparsed, labels.NewSymbolTable())
	}
	return textparse.NewPromParser(r.unparsed, labels.NewSymbolTable(), false)
}

// passOn passes the parser's sample to the receiver.
func (r *reader[T]) passOn(p textparse.Parser) error {
	text, timestamp, value := p.Series()
	point := Point{Value: value}
	if timestamp != nil {
		point.Time = *timestamp
		point.Timed = true
	}
	if l := r.lines.byText[string(text)]; l != nil {
		r.lines.visit(l)
		return r.to.Known(l.value, point)
	}
	r.current.Text = text
	r.current.parser = p
	return r.to.Unknown(&r.current, point)
}
