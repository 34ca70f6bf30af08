package prometheus

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// unwatched is the part of a fleet that watches no objects.
type unwatched struct{}

var errUnwatched = errors.New("there is no API server")

func (unwatched) Unrecorded(state.Kind) error { return errUnwatched }

func (unwatched) States(_ context.Context, q states.Query, _ time.Duration, _ func(string, []byte) error) (coverage.Coverage, error) {
	return coverage.Coverage{Unwatched: []coverage.Absence{{Kind: string(q.Kinds[0]), From: q.From, To: q.To, Why: errUnwatched.Error()}}}, nil
}

// A logSource is a source of nodes for which handlerOf also adds change logs to the fleet.
type logSource interface{ logs() map[string]state.Log }

// logs holds the log of each node. The key "" has the objects without a node.
type logs map[string]state.Log

// add adds an object. It numbers the versions.
func (l logs) add(node string, ref state.Ref, versions ...state.Version) {
	for i := range versions {
		versions[i].Serial = uint64(i + 1)
	}
	log := l[node]
	i, _ := slices.BinarySearchFunc(log.Histories, ref, func(h state.History, ref state.Ref) int { return h.Compare(ref) })
	log.Histories = slices.Insert(log.Histories, i, state.History{Ref: ref, Versions: versions})
	l[node] = log
}

func podRef(namespace, name string) state.Ref {
	return state.Ref{Kind: state.KindPod, Namespace: namespace, Name: name, UID: "uid-" + name}
}

func amounts(cores, memory float64) state.Amounts {
	return state.Amounts{{Resource: "cpu", Value: cores}, {Resource: "memory", Value: memory}}
}

// A recordedFleet has watched all kinds, except those in lacks, for the last day.
type recordedFleet struct {
	promql.Fleet
	logs  logs
	lacks []state.Kind
	joins atomic.Int32
}

func (f *recordedFleet) Unrecorded(kind state.Kind) error {
	if slices.Contains(f.lacks, kind) {
		return errUnwatched
	}
	return nil
}

// selected returns a part of a node's log, which was watched for the last day.
func (all logs) selected(node string, f *state.Filter) state.Log {
	log, now := all[node], time.Now().Unix()
	log.Watched = period.Set{{From: now - 24*3600, To: now + 1}}
	return log.Select(f)
}

func (f *recordedFleet) Series(ctx context.Context, mergers []*eval.Merger, timeout time.Duration) ([]eval.Outcome, error) {
	if mergers[0].Operation().Join == nil {
		return f.Fleet.Series(ctx, mergers, timeout)
	}
	f.joins.Add(1)
	return f.Fleet.(*fakeFleet).runSeries(ctx, mergers, eval.Scope{AllNamespaces: true}, f.logs)
}

func (f *recordedFleet) States(ctx context.Context, sent states.Query, _ time.Duration, add func(string, []byte) error) (c coverage.Coverage, _ error) {
	if f.Unrecorded(sent.Kinds[0]) != nil {
		return unwatched{}.States(ctx, sent, 0, add)
	}
	var q states.Query // as it goes over the wire
	b, err := json.Marshal(sent)
	if err = errors.Join(err, json.Unmarshal(b, &q)); err != nil {
		return c, err
	}
	for node := range f.logs {
		if !q.Where.Match(model.NodeLabel, node) {
			continue
		}
		source := state.Source{Node: node, Log: f.logs.selected(node, &q.Filter), Resolution: resolution}
		if err := q.Run(&source, func(record []byte) error { return add(node, record) }); err != nil {
			c.Missing = append(c.Missing, coverage.Missing{Node: node, Err: err.Error()})
		}
	}
	return c, nil
}
