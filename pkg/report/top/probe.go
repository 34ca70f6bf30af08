package top

import (
	"errors"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxProbedSlots limits the slots of an operation's probes. A node and the caller each hold 8 bytes for a slot.
const maxProbedSlots = 500_000

// A Probe requests the sums of one metric of a group in single slots.
type Probe struct {
	Namespace string     `json:"namespace,omitempty"`
	Name      string     `json:"name"`
	Kind      state.Kind `json:"kind,omitempty"`
	// Metric is 0 for CPU, and 1 for memory.
	Metric int `json:"metric"`
	// Interval is the length of a slot, in seconds. The periods begin and end at its multiples.
	Interval int64      `json:"interval"`
	Periods  period.Set `json:"periods"`
}

func (p *Probe) key() key { return key{namespace: p.Namespace, name: p.Name, kind: p.Kind} }

func (p *Probe) slots() int64 { return p.Periods.Seconds() / p.Interval }

func (p *Probe) valid() bool {
	if p.Metric != cpu && p.Metric != memory || p.Interval < 1 || p.Interval > model.BlockSeconds {
		return false
	}
	var end int64
	for _, q := range p.Periods {
		inOrder := end <= q.From && q.From < q.To && q.To <= maxTime
		if !inOrder || q.From%p.Interval != 0 || q.To%p.Interval != 0 {
			return false
		}
		end = q.To
	}
	return true
}

func (o *Operation) validateProbes() error {
	var slots int64
	for _, p := range o.Probes {
		if !o.Of.grouped() || !p.valid() {
			return errors.New("a probe of the ranking is invalid")
		}
		slots += p.slots()
		if slots > maxProbedSlots {
			return errors.New("the probes of the ranking have too many slots")
		}
	}
	return nil
}

// fill copies the values that a stretch has for the probe's slots. sums has a value for each of those slots.
func (p *Probe) fill(sums []float64, s stretch) {
	var seconds int64 // of the earlier periods
	for _, q := range p.Periods {
		from := max(q.From, s.from)
		to := min(q.To, s.end())
		if from < to {
			into := (seconds + from - q.From) / p.Interval
			i := int((from - s.from) / s.interval)
			for at := from; at < to; at += p.Interval {
				for at >= s.slot(i+1) {
					i++
				}
				sums[into] = float64(s.values[i])
				into++
			}
		}
		seconds += q.To - q.From
	}
}

// runProbes yields a record for each probe of whose group the node has samples.
func (n *node) runProbes(s *state.Source, f *state.Filter, yield func([]byte) error) error {
	sums := make([][]float64, len(n.Probes))
	for i := range n.Probes {
		p := &n.Probes[i]
		n.group(p.key()).adders[p.Metric].emit = func(s stretch) {
			if sums[i] == nil {
				sums[i] = make([]float64, p.slots())
			}
			p.fill(sums[i], s)
		}
	}
	members := map[key][]key{}
	for pod := range n.workloads {
		of := n.keyOf(pod)
		members[of] = append(members[of], pod)
	}
	for _, scan := range scansOf(n.Probes) {
		q := n.podQuery(f)
		q.From = max(q.From, scan.From)
		q.To = min(q.To, scan.To-1)
		pods := n.podsOf(scan.groups, members)
		if q.From > q.To || len(pods) == 0 {
			continue
		}
		narrow(&q, pods)
		wants := func(pod key) bool { return slices.Contains(scan.groups, n.keyOf(pod)) && n.wants(pod) }
		if err := n.readPods(s, q, wants); err != nil {
			return err
		}
	}
	for _, g := range n.groups {
		g.flush()
	}
	var b []byte
	for i, values := range sums {
		if values == nil {
			continue
		}
		b = appendProbed(b[:0], i, values)
		if err := yield(b); err != nil {
			return err
		}
	}
	return nil
}

// podsOf returns the pods that may belong to some groups, for [narrow]. members has those of the log.
func (n *node) podsOf(groups []key, members map[key][]key) (pods []key) {
	for _, g := range groups {
		switch {
		case n.Of == Namespaces:
			pods = append(pods, key{namespace: g.name})
		case g.kind == "": // The log lacks its pods.
			pods = append(pods, key{namespace: g.namespace})
		default:
			pods = append(pods, members[g]...)
		}
	}
	return pods
}

// A scan is a period of whole blocks in which the same groups are probed.
type scan struct {
	period.Period
	groups []key
}

// scansOf returns the scans that cover some probes, in time order. No block is read twice.
func scansOf(probes []Probe) (all []scan) {
	groups := map[int64][]key{} // by block
	for _, p := range probes {
		for _, q := range p.Periods {
			for block := model.BlockOf(q.From); block < q.To; block += model.BlockSeconds {
				// The probes of a group are adjacent.
				if known := groups[block]; len(known) == 0 || known[len(known)-1] != p.key() {
					groups[block] = append(known, p.key())
				}
			}
		}
	}
	for _, block := range slices.Sorted(maps.Keys(groups)) {
		last := len(all) - 1
		continues := last >= 0 && all[last].To == block && slices.Equal(all[last].groups, groups[block])
		if continues {
			all[last].To += model.BlockSeconds
		} else {
			all = append(all, scan{period.Period{From: block, To: block + model.BlockSeconds}, groups[block]})
		}
	}
	return all
}
