package trend

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
)

// indexLabel holds the index of the query to which a series of a combined query belongs.
const indexLabel = "query_index"

// ValuesOfEach is like [Reader.Values] for several queries, whose aggregations share one request to each node. The keys of
// the result are the indexes of the queries.
func (r *Reader) ValuesOfEach(ctx context.Context, texts ...string) map[int]map[labels.Labels]float64 {
	return separate(r.Values(ctx, combine(texts)))
}

// PointsOfEach is like [Reader.ValuesOfEach] for [Reader.Points].
func (r *Reader) PointsOfEach(ctx context.Context, from time.Time, texts ...string) map[int]map[labels.Labels][]growth.Point {
	return separate(r.Points(ctx, combine(texts), from))
}

func combine(texts []string) string {
	marked := make([]string, len(texts))
	for i, text := range texts {
		marked[i] = fmt.Sprintf(`label_replace(%s, %q, "%d", "", "")`, text, indexLabel, i)
	}
	return strings.Join(marked, " or ")
}

func separate[T any](combined map[labels.Labels]T) map[int]map[labels.Labels]T {
	all := map[int]map[labels.Labels]T{}
	for l, value := range combined {
		i, _ := strconv.Atoi(l.Get(indexLabel)) // combine has written it.
		if all[i] == nil {
			all[i] = map[labels.Labels]T{}
		}
		all[i][l.MatchLabels(false, indexLabel)] = value
	}
	return all
}
