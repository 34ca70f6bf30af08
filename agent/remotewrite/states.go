package remotewrite

import (
	"context"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// A ChangeLog provides the changes of the node's pods. *changelog.Store implements it.
type ChangeLog interface {
	Watched(node string, at int64) bool
	Read(ctx context.Context, node string, f *state.Filter, tail state.Update, progress func()) (state.Log, error)
}

// podStates is the [jobSource] of [delegation.PodStates].
//
// A gap in the log ends all series. If the node was cut off, and all aggregators crashed before they could deliver its changes,
// these markers may contradict what one of them has sent.
type podStates struct {
	node    string
	changes ChangeLog

	// unchanged is the last [delegation.Request.Unchanged] that has continued the stored log.
	unchanged period.Set
	log       state.Log // of the current batch
	series    jobSeries // a buffer
}

// has needs the following second, because more changes may arrive in the last watched one.
func (p *podStates) has(at int64, a *assignment) bool {
	if len(a.Unchanged) > 0 && p.changes.Watched(p.node, a.Unchanged.Bounds().From) {
		p.unchanged = a.Unchanged
	}
	return p.unchanged.Contains(period.Set{{From: at + 1, To: at + 2}}) || p.changes.Watched(p.node, at+1)
}

func (p *podStates) prepare(ctx context.Context, at delegation.Minutes, _ *assignment) error {
	filter := &state.Filter{Period: period.Period{From: at.First, To: at.Last + 1}, Kinds: []state.Kind{state.KindPod}}
	var tail state.Update
	if len(p.unchanged.Within(filter.Period)) > 0 {
		tail = state.Update{Log: state.Log{Watched: p.unchanged}, Partial: true}
	}
	read, err := p.changes.Read(ctx, p.node, filter, tail, func() {})
	// The last minute that was sent is missing if the aggregator that confirmed it has crashed. Its series still need their ends.
	if sent := (period.Period{From: at.First, To: at.First + 1}); !read.Watched.Contains(period.Set{sent}) {
		read = state.Merge(p.log.Select(&state.Filter{Period: sent, Kinds: filter.Kinds}), read)
	}
	p.log = read
	return err
}

func (p *podStates) each(_ context.Context, metric string, at delegation.Minutes, yield func(jobSeries)) error {
	family := kubemetrics.Lookup(metric)
	s := &p.series
	s.Metadata = remotewrite.Metadata{Type: remotewrite.Gauge, Help: family.Help}
	if family.Counter {
		s.Type = remotewrite.Counter
	}
	selection := kubemetrics.Selection{Families: []string{metric}}
	return selection.Each(&p.log, func(found kubemetrics.Series) error {
		s.labels = s.labels[:0]
		for _, l := range found.Labels {
			s.labels = append(s.labels, exposition.Label{Name: l[0], Value: l[1]})
		}
		s.values = s.values[:0]
		for t := at.First; t <= at.Last; t += minute {
			value, ok := found.At(t)
			if !ok {
				value = eval.Absent()
			}
			s.values = append(s.values, value)
		}
		yield(*s)
		return nil
	})
}
