package labelledtest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Describe returns a line for each selected series, such as `m{a="b"} 0=1 15=stale`. All times are in
// seconds after origin, which is in Unix seconds.
func Describe(t testing.TB, r labelled.Reader, origin, from, to int64, matchers ...*labels.Matcher) (lines []string) {
	t.Helper()
	for s, err := range r.Select(t.Context(), (origin+from)*1000, (origin+to)*1000, matchers) {
		if err != nil {
			t.Fatal(err)
		}
		var line strings.Builder
		line.WriteString(s.Labels.Get("__name__") + s.Labels.DropReserved(func(name string) bool { return name == "__name__" }).String())
		for _, p := range s.Points {
			fmt.Fprintf(&line, " %g=", float64(p.T-origin*1000)/1000)
			if p.IsStale() {
				line.WriteString("stale")
			} else {
				fmt.Fprint(&line, p.V)
			}
		}
		clear(s.Points) // A caller may modify them.
		lines = append(lines, line.String())
	}
	return lines
}

// TestReader checks the contract of an empty reader, to which add appends. Its batches lie in the
// five minutes around origin, a whole minute in Unix seconds.
func TestReader(t *testing.T, r labelled.Reader, add func(labelled.Batch), origin int64) {
	t.Helper()
	at := func(seconds int64, s labelled.Sample) labelled.Sample {
		s.T = (origin + seconds) * 1000
		return s
	}
	cadvisor := func(seconds int64, samples ...labelled.Sample) labelled.Batch {
		return Batch(labelled.Cadvisor, origin+seconds, time.Minute, samples...)
	}
	a, b := Sample("m", 1, "pod", "a"), Sample("m", math.NaN(), "pod", "b")
	upper := Sample("n", 2, "A", "x") // The label sorts before the metric's name.
	add(cadvisor(-110, a, b, upper))
	failed := cadvisor(-50)
	failed.Err = errors.New("status 403")
	add(failed)
	dropped := cadvisor(10, at(-110, a), Sample("m", 3, "pod", "c"))
	dropped.Dropped = []string{"n"}
	add(dropped)
	add(Batch(labelled.Proc, origin+15, 15*time.Second, Sample("load", 0.5)))
	add(cadvisor(70, at(55, a), b))

	matcher := labels.MustNewMatcher
	for _, tt := range []struct {
		name     string
		from, to int64
		matchers []*labels.Matcher
		want     []string
	}{
		{"all", -300, 300, nil, []string{
			`load{} 15=0.5`, `m{pod="a"} -110=1 55=1`, `m{pod="b"} -110=NaN 10=stale 70=NaN`, `m{pod="c"} 10=3 70=stale`, `n{A="x"} -110=2 70=stale`,
		}},
		{"both ends count", 10, 15, nil, []string{`load{} 15=0.5`, `m{pod="b"} 10=stale`, `m{pod="c"} 10=3`}},
		{"no points", 16, 54, nil, nil},
		{"name and label", -300, 0, []*labels.Matcher{matcher(labels.MatchRegexp, "__name__", "m|load"), matcher(labels.MatchNotEqual, "pod", "a")}, []string{`m{pod="b"} -110=NaN`}},
		{"absent label", 0, 60, []*labels.Matcher{matcher(labels.MatchEqual, "pod", "")}, []string{`load{} 15=0.5`}},
	} {
		if got := Describe(t, r, origin, tt.from, tt.to, tt.matchers...); !slices.Equal(got, tt.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", tt.name, got, tt.want)
		}
	}
	for s := range r.Select(t.Context(), 0, math.MaxInt64, nil) {
		if s.Source != labelled.Proc || s.Interval != 15*time.Second {
			t.Errorf("%v has the source %q and the interval %v", s.Labels, s.Source, s.Interval)
		}
		break
	}

	span := func(from, to int64) period.Period { return period.Period{From: origin + from, To: origin + to} }
	want := []labelled.Collection{{
		Source: labelled.Cadvisor, Interval: time.Minute, Enabled: period.Set{span(-100, 10)}, Stored: period.Set{span(-100, -60), span(0, 10)},
		Dropped: map[string]period.Set{"n": {span(0, 10)}}, Why: "status 403",
	}}
	if got, err := r.Collections(t.Context(), span(-100, 10)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("collections:\ngot  %+v, %v\nwant %+v", got, err, want)
	}

	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	var errs []error
	for _, err := range r.Select(cancelled, 0, math.MaxInt64, nil) {
		errs = append(errs, err)
	}
	if len(errs) != 1 || !errors.Is(errs[0], context.Canceled) {
		t.Errorf("a cancelled query yields %v", errs)
	}
}
