package eval

import (
	"errors"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// An Outage describes what Kubernetes has reported of a node and its targets. It applies only where the node has no scrapes.
type Outage struct {
	// Down is the time in which the Node was not ready, or had been deleted. Its series have then ended, and up is 0
	// for Targets.
	Down    period.Set   `json:"down,omitempty"`
	Targets []DownTarget `json:"targets,omitempty"`
	// Changes has the targets that began or ended near a pause of the agent, in order. Their series do not show when.
	Changes []TargetChange `json:"changes,omitempty"`
	// Unsynced is the time whose scrapes a power loss may have taken. Their end does not show when the node went down.
	Unsynced period.Set `json:"unsynced,omitempty"`
}

// A DownTarget is a target of a node that was down, with the period in which it existed.
type DownTarget struct {
	period.Period
	Labels   labels.Labels `json:"labels"`
	Interval time.Duration `json:"interval"`
}

// Up returns the labels of the target's series up.
func (t *DownTarget) Up() labels.Labels {
	return labels.NewBuilder(t.Labels).Set(model.NameLabel, targets.Up).Labels()
}

func (o *Outage) validate() error {
	if len(o.Targets) > targets.MaxTargets || len(o.Changes) > MaxTargetChanges {
		return errors.New("an outage has too many targets")
	}
	for _, t := range o.Targets {
		if t.Interval < targets.MinInterval {
			return errors.New("a target of an outage has too short an interval")
		}
	}
	return nil
}

// within returns the time in some gaps in which the node was down. If Kubernetes reported that soon after a gap began,
// the node has been down since its last scrape. final has the periods of the agents' final batches.
func (o *Outage) within(gaps, final period.Set) period.Set {
	reported := validSet(o.Down)
	var all []period.Period
	for _, gap := range gaps {
		stopped := gap.From
		if !endsCleanly(final, gap.From) {
			stopped += scrapeSlot // It may have run until its next batch was due.
			for _, p := range overlapping(o.Unsynced, period.Period{From: gap.From, To: stopped}) {
				stopped = max(stopped, p.To)
			}
		}
		for i, down := range reported.Within(gap) {
			if i == 0 && gap.From > 0 && down.From <= stopped+targets.NoticeSeconds {
				down.From = stopped
			}
			all = append(all, down)
		}
	}
	return period.Of(all...)
}

// Backdate lets the outage begin with the node's last scrape, for a caller that lacks the node's series. recorded is the
// time in which the node has had data.
func (o *Outage) Backdate(recorded period.Set) {
	gaps := period.Set{{To: Forever}}.Subtract(recorded)
	o.Down = o.Down.Union(o.within(gaps, nil))
}
