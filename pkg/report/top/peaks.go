package top

import (
	"errors"
	"maps"
	"slices"
)

// The peak of a group is that of a sum over nodes, so no node can compute it. The first run returns bounds for
// each bucket. Further runs probe the buckets with the highest bounds, until no bound exceeds the highest sum.

const (
	// probeBudget limits the values that nodes send for the probes of a ranking. It allows all slots of
	// both metrics for two weeks of about 250 pairs of a node and a group.
	probeBudget = 40_000_000
	// requestCost is the number of values that a request to a node counts as. It keeps the largest clusters
	// from further runs, however few slots those have.
	requestCost = 10_000
	// maxProbedPeriods limits the size of an operation, which each node receives whole.
	maxProbedPeriods = 2000
)

// ErrIncomplete is the error of a [Runner] that lacked the time or a node for an operation with probes. The
// ranking then has the peaks that were found so far, with their bounds.
var ErrIncomplete = errors.New("not all nodes have run the probes")

// A peakFinder schedules the searches of a ranking's groups.
type peakFinder struct {
	*Request
	run     Runner
	reserve func(bytes int64) error
	// budget is the rest of [probeBudget].
	budget   int64
	groups   []*summary
	searches map[*summary][]*search
}

// A task is the next probe of a search.
type task struct {
	search *search
	probe  Probe
}

// find sets the extremes and the percentiles of the groups, and their steps in the result.
func (f *peakFinder) find(result *Result) error {
	f.searches = map[*summary][]*search{}
	for _, g := range f.groups {
		for m := range g.tracks {
			if len(g.tracks[m].sampled) > 0 {
				f.searches[g] = append(f.searches[g], newSearch(f.Request, g, m))
			}
		}
	}
	if err := f.probeAll(); err != nil && !errors.Is(err, ErrIncomplete) {
		return err
	}
	listed, rivals := f.candidates()
	width := f.buckets().width
	slotStep := gcd(minBucket, width)
	for _, s := range listed {
		s.finish()
		slotStep = gcd(slotStep, s.interval)
	}
	result.PeakStep = slotStep
	if slices.ContainsFunc(listed, f.isInexact) || slices.ContainsFunc(rivals, f.mayRise) {
		result.PeakStep = width
	}
	if width > result.PeakStep && slices.ContainsFunc(listed, func(s *search) bool { return !s.hasAllSlots() }) {
		result.P95Step = width
	}
	return nil
}

// isInexact reports whether a finished search has a statistic whose uncertainty only [Result.PeakStep] can show. Clients
// up to ddd9cfb read no other field, and request the percentiles of slots.
func (f *peakFinder) isInexact(s *search) bool {
	if !s.occurred || f.P95OfSlots && !s.hasAllSlots() {
		return true
	}
	return s.peakAtMost == 0 && s.mayBeLower()
}

// mayRise reports whether the score of an unlisted group is still uncertain.
func (f *peakFinder) mayRise(s *search) bool {
	_, high := s.limits()
	return exceeds(high, s.peak) || (f.needsLows() && s.mayBeLower())
}

func (f *peakFinder) probeAll() error {
	for tasks := f.next(); len(tasks) > 0; tasks = f.next() {
		f.budget -= costOf(tasks)
		for _, batch := range batchesOf(tasks) {
			if err := f.probe(batch); err != nil {
				return err
			}
		}
	}
	return nil
}

// next returns the most important tasks that the budget allows. The first probe of a listed item is always
// allowed, because its peak must be a sum that occurred.
func (f *peakFinder) next() []task {
	listed, rivals := f.candidates()
	if tasks := tasksOf(listed, (*search).estimatedBucket); len(tasks) > 0 {
		if more := tasksOf(listed, (*search).nextBuckets); costOf(more) <= f.budget {
			return more
		}
		return tasks
	}
	peaks := tasksOf(listed, (*search).peakBuckets)
	lows := tasksOf(listed, (*search).lowBuckets)
	if f.needsLows() {
		lows = append(lows, tasksOf(rivals, (*search).lowBuckets)...)
	}
	var rest []task
	if f.P95OfSlots {
		rest = tasksOf(listed, (*search).pendingBuckets)
	}
	allPeaks := slices.Concat(peaks, tasksOf(rivals, (*search).peakBuckets))
	for _, tasks := range [][]task{allPeaks, peaks, rest, lows} {
		if len(tasks) > 0 && costOf(tasks) <= f.budget {
			return tasks
		}
	}
	return nil
}

// candidates returns the searches of the groups within the limit of any order, and those that may bring another group there.
func (f *peakFinder) candidates() (listed, rivals []*search) {
	isListed := map[*search]bool{}
	isRival := map[*search]bool{}
	for _, order := range f.orders() {
		best, others := order.rescore(f.groups)
		for _, s := range f.searchesOf(best) {
			if !isListed[s] {
				isListed[s] = true
				listed = append(listed, s)
			}
		}
		for _, s := range f.searchesOf(others) {
			if !isRival[s] && s.mayReach(order, best[len(best)-1].score) {
				isRival[s] = true
				rivals = append(rivals, s)
			}
		}
	}
	return listed, slices.DeleteFunc(rivals, func(s *search) bool { return isListed[s] })
}

func (f *peakFinder) searchesOf(groups []*summary) (all []*search) {
	for _, g := range groups {
		all = append(all, f.searches[g]...)
	}
	return all
}

// mayReach reports whether a search may raise the score of its group in an order to some score.
func (s *search) mayReach(order *Request, score float64) bool {
	if !order.ordersByExtremes() || s.metric != order.Sort.metric() {
		return false
	}
	low, high := s.limits()
	if order.By == Change && !s.group.wasAbsent() {
		high -= low
	}
	return convert(s.metric, high) >= score
}

// probe runs some tasks as one operation.
func (f *peakFinder) probe(tasks []task) error {
	o := &Operation{Request: *f.Request}
	var bytes int64
	for _, t := range tasks {
		o.Probes = append(o.Probes, t.probe)
		bytes += 8 * t.probe.slots()
	}
	if err := f.reserve(bytes); err != nil {
		return err
	}
	sums := probeSums{byProbe: make([][]float64, len(tasks))}
	for i, t := range tasks {
		sums.byProbe[i] = make([]float64, t.probe.slots())
	}
	failure := f.run(o, nodesOf(tasks), func(_ string, record []byte) error { return sums.add(record) })
	complete := true
	for i, t := range tasks {
		if !t.search.addProbed(&t.probe, sums.byProbe[i]) {
			complete = false
		}
	}
	if err := f.reserve(-bytes); err != nil {
		return err
	}
	if complete && errors.Is(failure, ErrIncomplete) {
		return nil // A node that is down counts as missing even if its copy has these slots.
	}
	return failure
}

// tasksOf returns a task for each search for which choose returns buckets.
func tasksOf(searches []*search, choose func(*search) []int) (tasks []task) {
	for _, s := range searches {
		if buckets := choose(s); len(buckets) > 0 {
			tasks = append(tasks, task{s, s.probe(buckets)})
		}
	}
	return tasks
}

// batchesOf divides tasks into operations.
func batchesOf(tasks []task) (batches [][]task) {
	var slots int64
	var first, periods int
	for i, t := range tasks {
		slots += t.probe.slots()
		periods += len(t.probe.Periods)
		isFull := slots > maxProbedSlots || periods > maxProbedPeriods
		if isFull && i > first {
			batches = append(batches, tasks[first:i])
			first = i
			slots = t.probe.slots()
			periods = len(t.probe.Periods)
		}
	}
	return append(batches, tasks[first:])
}

// costOf returns the share of [probeBudget] that some tasks take.
func costOf(tasks []task) (values int64) {
	for _, batch := range batchesOf(tasks) {
		values += requestCost * int64(len(nodesOf(batch)))
	}
	for _, t := range tasks {
		values += t.probe.slots() * int64(len(t.search.group.nodes))
	}
	return values
}

func nodesOf(tasks []task) []string {
	nodes := map[string]bool{}
	for _, t := range tasks {
		for _, node := range t.search.group.nodes {
			nodes[node] = true
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}
