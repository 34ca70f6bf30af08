package agents

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query/usage"
)

// Agents sum up what containers used; of those that do not know how, the samples are.
func TestUsage(t *testing.T) {
	b := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: "cart"}, Block: 900, Resolution: 15 * time.Second})
	for i := range uint64(20) {
		s := model.Sample{Name: "app"}
		s.Set(model.CPU, (i+1)*1_000_000)
		if err := b.Append(900+int64(i)*15, []model.Sample{s}); err != nil {
			t.Fatal(err)
		}
	}
	stored := b.AppendChunk(nil)
	q := usage.Query("shop", 900, 1799)
	for name, knows := range map[string]bool{"an agent": true, "an older one": false} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t)
			f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != usage.Path || !knows {
					frames(node, string(stored))(w, r)
					return
				}
				if got, err := usage.ParseQuery(r.URL.Query()); got != q || err != nil {
					t.Errorf("asked %+v, %v", got, err)
				}
				out := begin(w, node)
				if _, err := usage.Node(q, func(yield func([]byte, error) bool) { yield(stored, nil) }, func(b []byte) bool { return out.Group(b) == nil }); err != nil {
					t.Error(err)
				}
				_ = out.End(true, nil)
			})
			c, got := f.client(Config{}), 0
			_, err := c.Usage(t.Context(), node, q, nil, func(b []byte) error {
				var u usage.Use
				of, err := u.Read(b)
				if of != (usage.Container{Namespace: "shop", Pod: "cart", Name: "app"}) || u.CPU.Quantile(0.95) != 19 || u.CPU.Highest != 20 {
					t.Errorf("%v: %+v", of, u)
				}
				got++
				return err
			})
			if got != 1 || err != nil {
				t.Errorf("%d containers, %v", got, err)
			}
			_, err = c.Usage(t.Context(), node, q, nil, func([]byte) error { return errors.New("unreadable") })
			if Outcome(err) != coverage.Truncated {
				t.Errorf("refused: %v", err)
			}
		})
	}
}
