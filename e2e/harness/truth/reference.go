package truth

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Lookback is the documented time for which PromQL returns the last sample of a series.
const Lookback = time.Minute

var staleMarker = math.Float64frombits(value.StaleNaN)

// A family is a metric of Prometheus, for one kind of entity.
type family struct {
	kind    string
	metric  model.Metric
	perBase float64 // units of the kubelet per unit of Prometheus
}

// families repeats a part of the product's catalogue, so that a mistake in it is noticed.
var families = map[string]family{
	"container_cpu_usage_seconds_total":     {"container", model.CPUTotal, 1e9},
	"container_memory_working_set_bytes":    {"container", model.WorkingSet, 1},
	"container_network_receive_bytes_total": {"pod", model.NetworkRx, 1},
	"node_cpu_usage_seconds_total":          {"node", model.CPUTotal, 1e9},
	"node_memory_working_set_bytes":         {"node", model.WorkingSet, 1},
	"pod_cpu_usage_seconds_total":           {"pod", model.CPUTotal, 1e9},
	"pod_memory_working_set_bytes":          {"pod", model.WorkingSet, 1},
}

// Labels returns the labels of the entity's series with this name.
func (e Entity) Labels(name string) labels.Labels {
	return labels.FromStrings("__name__", name, "node", e.Node, "namespace", e.Namespace, "pod", e.Pod, "container", e.Container).WithoutEmpty()
}

// series returns what a Prometheus would store of a metric: each measurement once, at its own time,
// and a stale marker at the first slot whose response lacks the entity or after its node has left. If
// silenceEnds is set, all series of a node also end a minute after its last slot.
func (h *History) series(name string, silenceEnds bool) (all Database) {
	f := families[name]
	for _, node := range h.names() {
		points, live := map[Entity][]promql.FPoint{}, map[Entity]bool{}
		end := func(slot int64, remaining map[Entity]bool) {
			for e := range live {
				if p := points[e]; !remaining[e] {
					points[e] = append(p, promql.FPoint{T: max(slot*1000, p[len(p)-1].T+1), F: staleMarker})
					delete(live, e)
				}
			}
		}
		slots := h.slots(node)
		for i, slot := range slots {
			listed := map[Entity]bool{}
			for _, s := range h.nodes[node][slot] {
				listed[s.Entity] = true
				p, at := points[s.Entity], int64(s.Value(model.Measured))*1000
				if s.Kind() == f.kind && s.Has(f.metric) && (len(p) == 0 || p[len(p)-1].T < at) {
					points[s.Entity], live[s.Entity] = append(p, promql.FPoint{T: at, F: s.Value(f.metric) / f.perBase}), true
				}
			}
			end(slot, listed)
			for _, last := range h.left[node] {
				if slot <= last && (i+1 == len(slots) || last < slots[i+1]) {
					end(last+Slot, nil)
				}
			}
			if silenceEnds && i+1 < len(slots) && slots[i+1] > slot+60 {
				end(slot+60, nil)
			}
		}
		for e, p := range points {
			all = append(all, promql.Series{Metric: e.Labels(name), Floats: p})
		}
	}
	return all
}

// A Database holds series in memory, and evaluates queries with Prometheus' own engine.
type Database []promql.Series

// Query evaluates an expression at each step from from to to. All three are in seconds.
func (d Database) Query(ctx context.Context, expr string, from, to, step int64) (Values, error) {
	engine := promql.NewEngine(promql.EngineOpts{
		MaxSamples: math.MaxInt32, Timeout: time.Hour, LookbackDelta: Lookback, Parser: parser.NewParser(parser.Options{}),
	})
	source := storage.QueryableFunc(func(int64, int64) (storage.Querier, error) { return querier{storage.NoopQuerier(), d}, nil })
	q, err := engine.NewRangeQuery(ctx, source, nil, expr, time.Unix(from, 0), time.Unix(to, 0), time.Duration(step)*time.Second)
	if err != nil {
		return nil, err
	}
	defer q.Close()
	matrix, err := q.Exec(ctx).Matrix()
	return Database(matrix).values(), err
}

// matching returns the series that all matchers accept.
func (d Database) matching(matchers []*labels.Matcher) Database {
	return slices.DeleteFunc(slices.Clone(d), func(s promql.Series) bool {
		return slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.Metric.Get(m.Name)) })
	})
}

// values returns all samples.
func (d Database) values() Values {
	all := Values{}
	for _, s := range d {
		name := identify(s.Metric.Map())
		for _, p := range s.Floats {
			all.add(name, p.T, p.F)
		}
	}
	return all
}

// identify returns the labels by which series are compared. The others are constant, and differ
// between protocols.
func identify(all map[string]string) string {
	kept := maps.Clone(all)
	maps.DeleteFunc(kept, func(name, _ string) bool {
		return !slices.Contains([]string{"node", "namespace", "pod", "container", "workload"}, name)
	})
	return labels.FromMap(kept).String()
}

// A querier implements [storage.Querier].
type querier struct {
	storage.Querier
	all Database
}

func (q querier) Select(_ context.Context, _ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	return &seriesSet{rest: q.all.matching(matchers)}
}

// A seriesSet implements [storage.SeriesSet].
type seriesSet struct {
	at   promql.Series
	rest Database
}

func (s *seriesSet) Next() bool {
	if len(s.rest) == 0 {
		return false
	}
	s.at, s.rest = s.rest[0], s.rest[1:]
	return true
}

func (s *seriesSet) At() storage.Series              { return promql.NewStorageSeries(s.at) }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }
