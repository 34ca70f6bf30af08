package eval

import "time"

const (
	// sliceLength is the time for which the chunks of a full node fit into the memory of [query.Stored]. For labelled
	// series, it limits the blocks that each pass reads again.
	sliceLength = 4 * time.Hour
	// maxOverlap limits the time that two successive slices both read.
	maxOverlap = time.Hour
	// maxSlices allows a month. A longer range has longer slices.
	maxSlices = 200
)

// stepsPerSlice returns how many steps of an aggregate a node computes at a time.
//
// The node then reads its blocks once and in order, and its memory does not depend on the period.
func (o *Operation) stepsPerSlice() int {
	overlap := max(o.Window, o.Lookback) - o.Step
	// Without an operator, a node sends each series of a source at once, and need not hold thousands of them.
	streams := !o.Summary && o.Operator == ""
	if streams || o.Steps() == 1 || overlap > maxOverlap {
		return o.Steps()
	}
	return max(int(sliceLength/o.Step), o.Steps()/maxSlices+1)
}

// ReportsUnmatched reports whether a node reads all of the operation's period, and so finds out if it selects nothing there.
func (o *Operation) ReportsUnmatched() bool {
	beforeStep := time.Duration(o.Start/1000-o.Period().From) * time.Second
	skipsTime := o.Kind == Aggregate && o.Step > beforeStep && o.End-o.Start >= sliceLength.Milliseconds()/2
	return o.Checked && !o.IsListing() && !skipsTime
}

// inSlices calls run for consecutive ranges of an aggregate's steps, and yields their groups with all steps.
func inSlices(o *Operation, yield func(*Group) error, run func(slice *Operation, yield func(*Group) error) error) error {
	steps, length := o.Steps(), o.stepsPerSlice()
	if length >= steps {
		return run(o, yield)
	}
	joined := joinedSlices{operation: o, yield: yield, byLabels: map[string]*Group{}}
	for first := 0; first < steps; first += length {
		last := min(first+length, steps) - 1
		slice := *o
		slice.Start = o.Start + int64(first)*o.Step.Milliseconds()
		slice.End = o.Start + int64(last)*o.Step.Milliseconds()
		if err := run(&slice, func(part *Group) error { return joined.add(first, part) }); err != nil {
			return err
		}
	}
	return joined.flush()
}

// joinedSlices holds the groups of an aggregate while its slices are computed. It has the limits of an [aggregation].
type joinedSlices struct {
	operation *Operation
	yield     func(*Group) error

	groups   []*Group
	byLabels map[string]*Group
	values   int    // of all groups
	key      []byte // a buffer
}

// add adds a part of a group that begins at the step first.
func (j *joinedSlices) add(first int, part *Group) error {
	g, err := j.groupOf(part)
	if err != nil {
		return err
	}
	rest := Group{Values: g.Values[first:]}
	if g.Counts != nil {
		rest.Counts = g.Counts[first:]
	}
	rest.add(j.operation.Operator, part)
	return nil
}

// groupOf returns the group with the labels of a part. If a new one does not fit, it yields the others first.
func (j *joinedSlices) groupOf(part *Group) (*Group, error) {
	j.key = part.Labels.Bytes(j.key)
	if g := j.byLabels[string(j.key)]; g != nil {
		return g, nil
	}
	if len(j.groups) == maxHeldGroups || j.values >= maxHeldValues {
		if err := j.flush(); err != nil {
			return nil, err
		}
	}
	g := newGroup(j.operation)
	g.Labels = part.Labels.Copy()
	for step := range g.Values {
		g.Values[step] = Absent()
	}
	j.byLabels[string(j.key)] = g
	j.groups = append(j.groups, g)
	j.values += len(g.Values) + len(g.Counts)
	return g, nil
}

// flush yields and drops the groups.
func (j *joinedSlices) flush() error {
	for _, g := range j.groups {
		if err := j.yield(g); err != nil {
			return err
		}
	}
	j.groups, j.values = nil, 0
	clear(j.byLabels)
	return nil
}
