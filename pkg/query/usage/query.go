package usage

import (
	"errors"
	"net/url"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Path is the peer API's endpoint for usage summaries.
const Path = "/peer/v1/usage"

// columns lists the metrics that are summarized.
var columns = []model.Metric{model.CPU, model.WorkingSet}

// Query returns the query for the containers of a namespace, or of all
// namespaces if it is empty. from and to bound the slots, in Unix seconds.
func Query(namespace string, from, to int64) model.Query {
	return model.Query{Pods: true, NoOwn: true, Namespace: namespace, From: from, To: to, Metrics: model.MetricsOf(columns...)}
}

// maxRange limits a query's time range to a year, in seconds.
const maxRange = 366 * 24 * 60 * 60

// ParseQuery parses a usage query that [wire.Values] encoded.
func ParseQuery(v url.Values) (model.Query, error) {
	q, err := wire.ParseQuery(v)
	switch {
	case err != nil:
		return q, err
	case !q.Pods, q.Step != 0, q.Sum:
		return q, errors.New("a usage query must select pods and have no step or sum")
	case uint64(q.To)-uint64(q.From) > maxRange: // cannot overflow, because From is not after To
		return q, errors.New("from and to are more than a year apart")
	}
	return q, nil
}
