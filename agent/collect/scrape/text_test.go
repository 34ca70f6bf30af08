package scrape

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/agent/textformat"
)

var onlyA = allowList{"a": "a"}

func TestReadText(t *testing.T) {
	const text = "# HELP a text\n# TYPE a gauge\n\na 1\nab 2\nb{ not parsed\n  a{x=\"\\\"} \\n\"} NaN 1500\na\t+Inf\n"
	var got []string
	err := newTextReader(onlyA).read(iotest.OneByteReader(strings.NewReader(text)), func(s sample) {
		got = append(got, fmt.Sprint(s.labels, s.value, s.time))
	})
	want := []string{`{__name__="a"} 1 0`, `{__name__="a", x="\"} \n"} NaN 1500`, `{__name__="a"} +Inf 0`}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestRememberedLinesAreLimited(t *testing.T) {
	const count = 30_000
	var many strings.Builder
	for i := range count {
		fmt.Fprintf(&many, "a{x=\"%d\"} 2 1500\n", i)
	}
	r := newTextReader(onlyA)
	for range 2 {
		var sum float64
		err := r.read(strings.NewReader(many.String()), func(s sample) { sum += s.value })
		if err != nil || sum != 2*count || r.remembered > maxRemembered {
			t.Errorf("got the sum %v with %d bytes remembered, error %v", sum, r.remembered, err)
		}
	}
	if err := r.read(strings.NewReader("a 1\n"), func(sample) {}); err != nil || r.remembered > 2*textformat.LineOverhead {
		t.Errorf("%d bytes are remembered of one line, error %v", r.remembered, err)
	}
}

// endless repeats a line.
type endless struct {
	line   string
	offset int
}

func (e *endless) Read(p []byte) (int, error) {
	n := copy(p, e.line[e.offset:])
	e.offset = (e.offset + n) % len(e.line)
	return n, nil
}

func TestReadTextFailures(t *testing.T) {
	text := strings.NewReader
	for name, c := range map[string]struct {
		in   io.Reader
		want string
	}{
		"empty":               {text(""), "none of the expected metrics"},
		"a web page":          {text("<html>\n</html>\n"), "none of the expected metrics"},
		"cut in a value":      {text("a 1\na{x=\"y\"} 12"), "ends within a line"},
		"cut in another line": {text("a 1\nb{x="), "ends within a line"},
		"broken connection":   {io.MultiReader(text("a 1\n"), iotest.ErrReader(io.ErrUnexpectedEOF)), "unexpected EOF"},
		"invalid value":       {text("a one\n"), "text format"},
		"value spans lines":   {text("a{x=\"\na \"} 1\n"), "text format"},
		"label twice":         {text("a{x=\"1\",x=\"2\"} 1\n"), `the label "x" twice`},
		"second name":         {text("a{__name__=\"b\"} 1\n"), `the label "__name__" twice`},
		"long invalid line":   {text("a{x=\"" + strings.Repeat("y", 9000) + "\" 1\n"), "text format"},
		"endless line":        {&endless{line: "aaaaaaaa"}, "a line exceeds 64 KiB"},
		"endless comments":    {&endless{line: "# " + strings.Repeat("x", 9000) + "\n"}, "exceeds 256 MiB"},
		"endless samples":     {&endless{line: "a 1\n"}, "exceed 100000 samples"},
	} {
		t.Run(name, func(t *testing.T) {
			err := newTextReader(onlyA).read(c.in, func(sample) {})
			if err == nil || !strings.Contains(err.Error(), c.want) || len(err.Error()) > 2*maxQuote {
				t.Errorf("got %v, want a short error with %q", err, c.want)
			}
		})
	}
}

// Any response gives an error, or only samples of allowed metrics.
func FuzzRead(f *testing.F) {
	f.Add("a{x=\"y\"} 1 2\n# TYPE a counter\na NaN\n")
	f.Add("a{\"b\"} 1\na 1\x00\n")
	f.Add("kubelet_pleg_relist_duration_seconds_bucket{le=\"1\"} 3\n")
	f.Add(`container_start_time_seconds{id="/a",namespace="n",pod="p",container="POD"} 5` + "\n" +
		`container_network_receive_packets_total{id="/a",interface="eth1"} 1 1798235321536` + "\n")
	f.Fuzz(func(t *testing.T, text string) {
		err := newTextReader(onlyA).read(strings.NewReader(text), func(s sample) {
			if s.name != "a" || s.labels.Get(model.MetricNameLabel) != "a" {
				t.Errorf("%s%v is not allowed", s.name, s.labels)
			}
		})
		if err == nil && !strings.HasSuffix(text, "\n") {
			t.Error("an incomplete line is accepted")
		}
		_, _ = read(NewKubelet(body(text), testNode, slot), recordedAt)
		_, _ = read(NewCadvisor(body(text), testNode, slot), recordedAt)
	})
}
