package usage

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// columns lists the metrics that are summarized.
var columns = []model.Metric{model.CPU, model.WorkingSet}

// Query returns the query for the containers of a namespace, or of all
// namespaces if it is empty. from and to bound the slots, in Unix seconds.
func Query(namespace string, from, to int64) model.Query {
	return model.Query{Pods: true, NoOwn: true, Namespace: namespace, From: from, To: to, Metrics: model.MetricsOf(columns...)}
}

// Read calls visit with the CPU and memory of each container in each block. It works like
// [query.ReadBlocks]. q must be a result of [Query].
func Read(q model.Query, chunks iter.Seq2[[]byte, error], visit func(*query.Series)) (known bool, failed error) {
	return query.ReadBlocks(q, chunks, columns, visit)
}
