package labelledtest

import (
	"bytes"
	"context"
	"encoding/json"
	"iter"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// Evaluate runs a request on a node, after encoding and parsing it as for the network. It returns the
// records of each operation.
func Evaluate(ctx context.Context, n *eval.Node, r *eval.Request) ([][][]byte, eval.Report, error) {
	body, err := json.Marshal(r)
	if err != nil {
		return nil, eval.Report{}, err
	}
	received, err := eval.ParseRequest(body)
	if err != nil {
		return nil, eval.Report{}, err
	}
	records := make([][][]byte, len(r.Operations))
	report, err := n.Run(ctx, received, func(operation int, record []byte) error {
		records[operation] = append(records[operation], bytes.Clone(record))
		return nil
	})
	return records, report, err
}

// Summary returns the history of a node whose chunks a function selects.
func Summary(node string, chunks func(model.Query) [][]byte) *query.Stored {
	return &query.Stored{Node: node, Chunks: func(q model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			for _, b := range chunks(q) {
				if !yield(b, nil) {
					return
				}
			}
		}
	}}
}

// OfSummary returns an operation that sums the last values of a metric of the summary at one time, in Unix
// milliseconds. It may read all series.
func OfSummary(metric string, at int64, more ...*labels.Matcher) eval.Operation {
	return eval.Operation{
		Kind: eval.Aggregate, Summary: true, Matchers: append(more, model.Equal(model.NameLabel, metric)),
		Start: at, End: at, Lookback: time.Minute, Operator: aggregate.Sum,
		Scope: eval.Scope{AllNamespaces: true, Nodes: true},
	}
}
