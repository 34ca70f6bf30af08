// Package join serves the join with workloads to aggregators of 52dc209. They send it to every agent that
// stores change logs, and cannot compute it themselves. The package translates their request to an
// [eval.Operation], and its groups to their encoding. Later aggregators send [eval.Join].
package join

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Workloads is the operation that aggregates the samples of pods or containers by workload.
type Workloads struct {
	// Request is the aggregation, as URL parameters.
	Request string                 `json:"request"`
	Owners  kubemetrics.Selection  `json:"owners"`
	Info    *kubemetrics.Selection `json:"info,omitempty"`
}

// Run calls yield with each part of a group.
func (w *Workloads) Run(s *state.Source, yield func([]byte) error) error {
	o, err := w.operation()
	if err != nil {
		return fmt.Errorf("aggregation by workload: %w", err)
	}
	n := eval.Node{
		Name: s.Node, Log: s.Log, Resolution: s.Resolution,
		Summary: &query.Stored{Node: s.Node, Chunks: s.Chunks, Progress: s.Progress},
	}
	names := []string{model.NamespaceLabel, model.PodLabel, model.ContainerLabel}
	if slices.ContainsFunc(o.Grouping, func(name string) bool { return slices.Contains(eval.WorkloadLabels(), name) }) {
		names = append(names, eval.WorkloadLabels()...)
	}
	var record []byte
	// The functions of the source end with the request's context.
	return n.Aggregate(context.Background(), &o, 0, func(g *eval.Group) error {
		record = record[:0]
		for _, name := range names {
			record = protowire.AppendString(record, g.Labels.Get(name))
		}
		record = appendValues(record, g.Values, o.Rounds())
		record = appendValues(record, g.Counts, false)
		return yield(record)
	})
}

// appendValues appends 32 bits for each value: the difference between its high bits and those of the
// previous one, a mark that it is absent, or a mark that it follows in 64 bits. If round is set, it rounds
// the values to their high bits.
func appendValues(b []byte, values []float64, round bool) []byte {
	const (
		lowBits = 21
		lowMask = 1<<lowBits - 1

		absent, full = math.MinInt32, math.MaxInt32
	)
	var last int64
	for _, v := range values {
		if math.IsNaN(v) {
			b = binary.LittleEndian.AppendUint32(b, -absent)
			continue
		}
		bits := math.Float64bits(v)
		if round {
			bits = (bits + lowMask/2 + 1) &^ lowMask
		}
		next := int64(bits >> lowBits)
		if difference := next - last; bits&lowMask == 0 && absent < difference && difference < full {
			b = binary.LittleEndian.AppendUint32(b, uint32(difference))
		} else {
			b = binary.LittleEndian.AppendUint32(b, full)
			b = binary.LittleEndian.AppendUint64(b, bits)
		}
		last = next
	}
	return b
}

// operation returns the valid operation that the request stands for.
func (w *Workloads) operation() (eval.Operation, error) {
	values, err := url.ParseQuery(w.Request)
	if err != nil {
		return eval.Operation{}, err
	}
	p := parameters{Values: values}
	o := eval.Operation{
		Kind: eval.Aggregate, Summary: true, Scope: eval.Scope{AllNamespaces: true},
		Join:     &eval.Join{Owners: w.Owners, Info: w.Info, Labels: eval.WorkloadLabels()},
		Function: aggregate.Function(p.cut("function")),
		Operator: aggregate.Operator(p.cut("operator")),
		Grouping: strings.Split(p.cut("by"), ","),
		Window:   p.milliseconds("window"),
		Lookback: p.milliseconds("lookback"),
		Step:     p.milliseconds("every"),
		Horizon:  p.number("horizon"),
	}
	if o.Function == "" {
		o.Window, o.Lookback = 0, o.Window
	}
	if text := p.cut("compare"); text != "" {
		p.err = cmp.Or(p.err, o.Compare.UnmarshalText([]byte(text)))
	}
	of := model.Kinds(p.number("of"))
	selected, err := wire.ParseQuery(p.Values)
	if err = cmp.Or(p.err, err); err != nil {
		return o, err
	}
	if selected.Metrics.Len() != 1 || of&(model.Pods|model.Containers) == 0 {
		return o, errors.New("the request must be of one metric of pods or containers")
	}
	o.Start, o.End = selected.From, selected.To
	o.Matchers = summary.Selection{Of: of, Query: selected}.Matchers(selected.Metrics.List()[0])
	return o, o.Validate()
}

// parameters removes URL parameters as it parses them, and keeps the first error. An absent one is zero.
type parameters struct {
	url.Values
	err error
}

func (p *parameters) cut(name string) string {
	value := p.Get(name)
	p.Del(name)
	return value
}

func (p *parameters) number(name string) float64 {
	v, err := strconv.ParseFloat(cmp.Or(p.cut(name), "0"), 64)
	p.err = cmp.Or(p.err, err)
	return v
}

func (p *parameters) milliseconds(name string) time.Duration {
	return time.Duration(p.number(name)) * time.Millisecond
}
