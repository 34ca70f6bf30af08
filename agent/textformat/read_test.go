package textformat

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

// An endpoint is a [Receiver] that remembers the labels of each line, and describes the samples of its last response.
type endpoint struct {
	lines   Lines[string]
	samples []string
	// families has those of the unknown lines.
	families []string
}

func (e *endpoint) Known(series string, p Point) error {
	e.samples = append(e.samples, fmt.Sprint(series, p))
	return nil
}

func (e *endpoint) Unknown(l *NewLine[string], p Point) error {
	series := l.Labels().String()
	l.Remember(series)
	e.families = append(e.families, fmt.Sprintf("%s %s %.20s", l.Family.Name, l.Family.Type, l.Family.Help))
	return e.Known(series, p)
}

func (e *endpoint) read(text string, openMetrics bool) error {
	e.samples = nil
	e.families = nil
	return e.lines.Read(Response{Body: strings.NewReader(text), OpenMetrics: openMetrics}, &Buffers{MaxLine: pieceSize}, e)
}

// parseWhole returns what Prometheus finds in a response. Like its scrape loop, it caches the labels of each line.
func parseWhole(text string, openMetrics bool, cache map[string]string) (samples []string, _ error) {
	p := textparse.NewPromParser([]byte(text), labels.NewSymbolTable(), false)
	if openMetrics {
		p = textparse.NewOpenMetricsParser([]byte(text), labels.NewSymbolTable())
	}
	for {
		entry, err := p.Next()
		switch {
		case errors.Is(err, io.EOF):
			return samples, nil
		case err != nil:
			return nil, err
		case entry != textparse.EntrySeries:
			continue
		}
		series, timestamp, value := p.Series()
		if cache[string(series)] == "" {
			var l labels.Labels
			p.Labels(&l)
			cache[string(series)] = l.String()
		}
		point := Point{Value: value}
		if timestamp != nil {
			point = Point{value, *timestamp, true}
		}
		samples = append(samples, fmt.Sprint(cache[string(series)], point))
	}
}

// buckets returns a histogram that takes several pieces.
func buckets() string {
	var text strings.Builder
	text.WriteString("# HELP latency Time of a request.\n# TYPE latency histogram\n")
	for i := range 2000 {
		fmt.Fprintf(&text, "latency_bucket{path=\"/%d\",le=\"1\"} %d\n", i, i)
	}
	return text.String()
}

func TestPiecesEqualTheWhole(t *testing.T) {
	for name, c := range map[string]struct {
		text        string
		openMetrics bool
	}{
		"empty":               {},
		"histogram":           {text: buckets()},
		"untyped":             {text: "# TYPE a untyped\n" + strings.Repeat("a 1\n", 9000)},
		"many with NaN":       {text: strings.ReplaceAll(buckets(), "0\n", "0\nquantile NaN\n") + strings.Repeat("a 1\nb NaN\n", 50)},
		"no final newline":    {text: "a 1\nb 2"},
		"names in UTF-8":      {text: `{"http.requests","a.b"="c"} 1`},
		"long help":           {text: "# HELP a " + strings.Repeat(`é\\`, 20_000) + "\na 1\n"},
		"OpenMetrics":         {text: buckets() + "# TYPE a counter\na_total 1 # {trace=\"x\"} 1\na_created 5\n# EOF\n", openMetrics: true},
		"OpenMetrics unended": {text: "a 1\n# EOF", openMetrics: true},
	} {
		t.Run(name, func(t *testing.T) {
			want, err := parseWhole(c.text, c.openMetrics, map[string]string{})
			if err != nil {
				t.Fatal(err)
			}
			var got endpoint
			for range 2 {
				if err := got.read(c.text, c.openMetrics); err != nil || !slices.Equal(got.samples, want) {
					t.Errorf("got %d samples and %v, want %d", len(got.samples), err, len(want))
				}
			}
		})
	}
}

func TestFamilySpansPiecesAndKnownLines(t *testing.T) {
	var got endpoint
	for _, text := range []string{buckets(), buckets() + "latency_count 1\n"} {
		if err := got.read(text, false); err != nil {
			t.Fatal(err)
		}
		if all := slices.Compact(got.families); len(all) != 1 || all[0] != "latency histogram Time of a request." {
			t.Errorf("got %q", all)
		}
	}
}

func TestInvalidResponses(t *testing.T) {
	for text, openMetrics := range map[string]bool{"a 1\n": true, "a 1\n\x00b 2\n": false} {
		if new(endpoint).read(text, openMetrics) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestOnlyMissingLinesAreForgotten(t *testing.T) {
	var e endpoint
	for _, step := range []struct {
		text, forgotten string
		unknown         int
	}{{"a 1\nb 1\nc 1\n", "", 3}, {"a 2\na 2\nc 2\n", "b", 0}, {"c 3\nb 3\na 3\n", "", 1}} {
		err := e.read(step.text, false)
		var forgotten string
		e.lines.ForgetMissing(func(text, _ string) { forgotten += text })
		if err != nil || forgotten != step.forgotten || len(e.families) != step.unknown {
			t.Errorf("%+v: forgot %q after %d unknown lines, error %v", step, forgotten, len(e.families), err)
		}
	}
}

// FuzzRead compares a sequence of responses, which "|" separates, with Prometheus. A small pad moves the border between two
// pieces into the text.
func FuzzRead(f *testing.F) {
	f.Add("# HELP a b\n# TYPE a summary\na{quantile=\"1\"} 1 5\na_sum NaN\n|# TYPE a summary\na{quantile=\"1\"} 2 6\na{quantile=\"0\"} 2\na_sum 3\n", false, uint8(30))
	f.Add("# TYPE a counter\na_total 1\nb 1\n|a_total 2 # {b=\"c\"} 1\nb 2 7\n|b 3\na_total -0\n", true, uint8(20))
	f.Add("{\"a.b\"} 1\nb 2\nc 3|{\"a.b\"} 1e3\nb {x=\"y\"} 2\nc  4 |c 5\nb 6\nb 7", false, uint8(200))
	for _, numbers := range []string{"", "1_0", "0x1p1", "1e999", "1 -5", "1 +5", "1 5 6", "1\r", "+Inf", "1 9223372036854775808"} {
		f.Add("a 1\n|a "+numbers+"\n", false, uint8(200))
	}
	f.Fuzz(func(t *testing.T, responses string, openMetrics bool, pad uint8) {
		if len(responses) > pieceSize/4 || strings.Contains(responses, "\x00") || strings.Contains(responses, "# EOF") {
			t.Skip("Prometheus has no limit for lines, and ends a response differently")
		}
		var padding string
		if pad < 64 {
			padding = `pad{x="` + strings.Repeat("x", pieceSize-int(pad)-16) + "\"} 1\n"
		}
		var got endpoint
		cache := map[string]string{}
		for text := range strings.SplitSeq(responses, "|") {
			text = padding + strings.TrimSuffix(text, "\n") + "\n" + endOfOpenMetrics
			want, wantErr := parseWhole(text, openMetrics, cache)
			err := got.read(text, openMetrics)
			if err != nil && (wantErr != nil || hasInvalidLine(text, openMetrics)) {
				return
			}
			if err != nil || wantErr != nil || !slices.Equal(got.samples, want) {
				t.Fatalf("got %.80q, %v; want %.80q, %v", got.samples, err, want, wantErr)
			}
			got.lines.ForgetMissing(func(text, _ string) { delete(cache, text) })
		}
	})
}

// hasInvalidLine reports whether a line is not valid by itself. Prometheus also accepts quotes that span lines.
func hasInvalidLine(text string, openMetrics bool) bool {
	for line := range strings.Lines(strings.TrimSuffix(text, endOfOpenMetrics)) {
		if _, err := parseWhole(line+endOfOpenMetrics, openMetrics, map[string]string{}); err != nil {
			return true
		}
	}
	return false
}

// discard is a [Receiver] that only remembers lines.
type discard struct{}

func (discard) Known(bool, Point) error { return nil }

func (discard) Unknown(l *NewLine[bool], _ Point) error {
	l.Remember(true)
	return nil
}

// BenchmarkRepeatedResponse compares the reader with Prometheus' parser and a lookup of each line.
func BenchmarkRepeatedResponse(b *testing.B) {
	text := []byte(buckets())
	b.Run("Rollcall", func(b *testing.B) {
		var lines Lines[bool]
		buffers := &Buffers{MaxLine: pieceSize}
		for b.Loop() {
			if err := lines.Read(Response{Body: bytes.NewReader(text)}, buffers, discard{}); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("Prometheus", func(b *testing.B) {
		known := map[string]bool{}
		for b.Loop() {
			p := textparse.NewPromParser(text, labels.NewSymbolTable(), false)
			for _, err := p.Next(); err == nil; _, err = p.Next() {
				if series, _, _ := p.Series(); !known[string(series)] {
					known[string(series)] = true
				}
			}
		}
	})
}
