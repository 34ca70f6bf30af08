package usage

import (
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// The indexes of columns.
const cpuColumn, memoryColumn = 0, 1

// columns lists the metrics that are summarized.
var columns = []model.Metric{cpuColumn: model.CPU, memoryColumn: model.WorkingSet}

// Query returns the query for the containers of a namespace, or of all
// namespaces if it is empty. from and to bound the slots, in Unix seconds.
func Query(namespace string, from, to int64) model.Query {
	return model.Query{Pods: true, NoOwn: true, Namespace: namespace, From: from, To: to, Metrics: model.MetricsOf(columns...)}
}

// Blocks returns a reader of the CPU and memory of each container. q must be a result of [Query].
func Blocks(q model.Query) query.Blocks { return query.Blocks{Query: q, Columns: columns} }
