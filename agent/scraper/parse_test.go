package scraper

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

// A transcript is a [receiver] that describes each sample.
type transcript struct {
	samples, families []string
}

func (*transcript) pieceBegins()     {}
func (*transcript) pieceDone() error { return nil }

func (t *transcript) sample(p textparse.Parser, of *family) error {
	var l labels.Labels
	p.Labels(&l)
	_, _, v := p.Series()
	t.samples = append(t.samples, fmt.Sprint(l, " ", v))
	t.families = append(t.families, fmt.Sprintf("%s %s %.20s", of.name, of.kind, of.help))
	return nil
}

// parseWhole returns what Prometheus finds in a response.
func parseWhole(text string, openMetrics bool) (samples []string, _ error) {
	p := textparse.NewPromParser([]byte(text), labels.NewSymbolTable(), false)
	if openMetrics {
		p = textparse.NewOpenMetricsParser([]byte(text), labels.NewSymbolTable())
	}
	var t transcript
	for {
		entry, err := p.Next()
		switch {
		case errors.Is(err, io.EOF):
			return t.samples, nil
		case err != nil:
			return nil, err
		case entry == textparse.EntrySeries:
			_ = t.sample(p, &family{})
		}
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
		"untyped":             {text: "# TYPE a untyped\n" + manySeries("a", 0, 3000)},
		"no final newline":    {text: "a 1\nb 2"},
		"names in UTF-8":      {text: `{"http.requests","a.b"="c"} 1`},
		"long help":           {text: "# HELP a " + strings.Repeat(`é\\`, 20_000) + "\na 1\n"},
		"OpenMetrics":         {text: buckets() + "# TYPE a counter\na_total 1 # {trace=\"x\"} 1\na_created 5\n# EOF\n", openMetrics: true},
		"OpenMetrics unended": {text: "a 1\n# EOF", openMetrics: true},
	} {
		t.Run(name, func(t *testing.T) {
			want, err := parseWhole(c.text, c.openMetrics)
			if err != nil {
				t.Fatal(err)
			}
			var got transcript
			if err := new(readers).parse(strings.NewReader(c.text), c.openMetrics, &got); err != nil || !slices.Equal(got.samples, want) {
				t.Errorf("got %d samples and %v, want %d", len(got.samples), err, len(want))
			}
		})
	}
}

func TestFamilySpansPieces(t *testing.T) {
	var got transcript
	if err := new(readers).parse(strings.NewReader(buckets()), false, &got); err != nil {
		t.Fatal(err)
	}
	if all := slices.Compact(got.families); len(all) != 1 || all[0] != "latency histogram Time of a request." {
		t.Errorf("got %q", all)
	}
}

func TestTruncatedOpenMetrics(t *testing.T) {
	if err := new(readers).parse(strings.NewReader("a 1\n"), true, new(transcript)); err == nil {
		t.Error("a response without its end was accepted")
	}
}

// FuzzParse checks that a response which is accepted has the samples that Prometheus finds. pad moves the border
// between two pieces into the text.
func FuzzParse(f *testing.F) {
	f.Add("# HELP a b\n# TYPE a summary\na{quantile=\"1\"} 1 5\na_sum NaN\n", false, uint8(30))
	f.Add("# TYPE a counter\n# UNIT a_x x\na_total 1 # {b=\"c\"} 1\n# EOF\n", true, uint8(20))
	f.Add("{\"a.b\"} 1\n\x00b 2", false, uint8(0))
	f.Fuzz(func(t *testing.T, text string, openMetrics bool, pad uint8) {
		text = `pad{x="` + strings.Repeat("x", pieceSize-int(pad)-16) + "\"} 1\n" + text
		var got transcript
		if new(readers).parse(strings.NewReader(text), openMetrics, &got) != nil {
			return
		}
		want, err := parseWhole(text, openMetrics)
		if err == nil && !slices.Equal(got.samples, want) {
			t.Errorf("got %q, want %q", got.samples[1:], want[1:])
		}
	})
}
