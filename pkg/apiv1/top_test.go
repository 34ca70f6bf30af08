package apiv1

import (
	"context"
	"iter"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// someRankings has one pod, which uses 250 millicores in the last slot of any period.
type someRankings struct{}

func (someRankings) Rank(_ context.Context, q TopRequest, respond func(*top.Ranking, *coverage.Coverage)) error {
	b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: "cart", UID: "1"}, Block: model.BlockOf(q.End), Resolution: 15 * time.Second})
	s := model.Sample{Name: "app"}
	s.Set(model.CPU, 250e6)
	if err := b.Append(q.End, []model.Sample{s}); err != nil {
		return err
	}
	source := &state.Source{Node: "node-1", Chunks: func(of model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) { _ = of.Pods && yield(b.AppendChunk(nil), nil) }
	}}
	ranking, err := top.Rank(q.Request, func(o *top.Operation, _ []string, add func(string, []byte) error) error {
		return o.Run(source, &state.Filter{}, func(record []byte) error { return add(source.Node, record) })
	}, func(int64) error { return nil })
	if err == nil {
		respond(ranking, &coverage.Coverage{Expected: 1, Asked: 1, Answered: 1})
	}
	return err
}

// The period ends with the newest slot that all nodes have sampled, so that the sum does not fall at its end.
func TestTop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const want = `{"items":[{"namespace":"shop","name":"cart","node":"node-1","first":946684785,"last":946684785,` +
			`"cpu":{"last":250,"mean":250,"p95":250,"peak":250,"peakAt":946684785,"change":0,"points":[null,250]}}],"total":1,"start":946684740,"step":30,` +
			`"sum":{"cpu":{"points":[null,250]},"memory":{"points":[null,null]}},"coverage":{"expected":1,"asked":1,"answered":1,"complete":true,"missing":[]}}` + "\n"
		if w := request(nil, "/api/v1/top/pods", "window=1m&step=30s"); w.Body.String() != want {
			t.Errorf("got  %swant %s", w.Body, want)
		}
		if w := request(nil, "/api/v1/top/pods", "window=24h&step=15s"); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "more than 2000 steps") {
			t.Errorf("too many steps: status %d: %s", w.Code, w.Body)
		}
	})
}
