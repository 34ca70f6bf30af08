package join

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// request is what an aggregator of 52dc209 sends for sum by (workload) of the containers' memory at two steps.
const request = "by=workload&every=60000&from=910000&function=&lookback=0&metrics=8&of=4&operator=sum&pods=true&to=970000&window=60000"

func sourceOf(chunks func(model.Query) iter.Seq2[[]byte, error]) *state.Source {
	return &state.Source{
		Node: "node-1", Resolution: 15 * time.Second, Chunks: chunks,
		Log: state.Log{Watched: period.Set{{From: 1, To: 2000}}, Histories: []state.History{{
			Ref:      state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "web"},
			Versions: []state.Version{{At: 1, Object: &state.Object{Pod: &state.Pod{Spec: &state.PodSpec{}}}}},
		}}},
	}
}

func workloads(request, family string) *Workloads {
	return &Workloads{Request: request, Owners: kubemetrics.Selection{Families: []string{family}}}
}

// Aggregators of 52dc209 decode these bytes.
func TestReleasedEncoding(t *testing.T) {
	b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: "web"}, Block: 900, Resolution: 15 * time.Second})
	sample := model.Sample{Name: "app"}
	sample.Set(model.WorkingSet, 2)
	if err := b.Append(900, []model.Sample{sample}); err != nil {
		t.Fatal(err)
	}
	history := labelledtest.Summary("node-1", func(model.Query) [][]byte { return [][]byte{b.AppendChunk(nil)} })
	const (
		labels = "\x00\x00\x00\x03web\x00"
		one    = "\xff\xff\xff\x7f\x00\x00\x00\x00\x00\x00\xf0\x3f"
		two    = "\xff\xff\xff\x7f\x00\x00\x00\x00\x00\x00\x00\x40"
		same   = "\x00\x00\x00\x00"
		absent = "\x00\x00\x00\x80"
	)
	average := strings.NewReplacer("operator=sum", "operator=avg", "window=60000", "window=120000").Replace(request)
	for request, want := range map[string]string{request: labels + two + absent, average: labels + two + same + one + same} {
		var got []string
		err := workloads(request, eval.OwnersFamily).Run(sourceOf(history.Chunks), func(record []byte) error {
			got = append(got, string(record))
			return nil
		})
		if err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("%s: got %q, %v; want %q", request, got, err, want)
		}
	}
}

// Released aggregators limit the size of a response, so a rate must not take more than 32 bits.
func TestRatesAreRounded(t *testing.T) {
	if got := len(appendValues(nil, []float64{0.1, 0.11, 0.12}, true)); got != 12+4+4 {
		t.Errorf("three rates take %d bytes", got)
	}
}

func TestErrors(t *testing.T) {
	source := sourceOf(func(model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) { yield(nil, errors.New("disk failure")) }
	})
	for want, w := range map[string]*Workloads{
		"disk failure":          workloads(request, eval.OwnersFamily),
		"of pods or containers": workloads(strings.Replace(request, "of=4", "of=1", 1), eval.OwnersFamily),
		"selections of a join":  workloads(request, eval.InfoFamily),
		`"soon"`:                {Request: "window=soon"},
	} {
		if err := w.Run(source, func([]byte) error { return nil }); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
