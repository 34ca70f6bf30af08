package missed

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/replicas"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A Reply describes how the request to a node has ended.
type Reply struct {
	// Delivered is set if the node's records are in the result. They may have come from a holder.
	Delivered bool
	// Interrupted is set if only some of them are.
	Interrupted bool
	// Report belongs to the delivered response, in whose request the operation had Index. It is nil for an agent of ddd9cfb.
	Report *eval.Scrapes
	Index  int
}

// A Result has what [Checker.Narrow] finds besides the coverage.
type Result struct {
	// Zeros has the targets whose series up the caller must add, because their node is down and no agent has delivered them.
	Zeros eval.Outage
	// Coarse is set if any [eval.Miss] of the report is.
	Coarse bool
}

// Narrow reduces the coverage of one node to the scrapes that could have changed the result of an operation. It also
// adds the missed scrapes that only the history of targets shows. covered must describe that node alone.
func (c *Checker) Narrow(covered *coverage.Coverage, o *eval.Operation, node *replicas.Node, reply Reply) Result {
	covered.Provisional = len(covered.Missing) > 0
	n := nodeCheck{Checker: c, operation: o, node: node, covered: covered}
	switch {
	case !reply.Delivered:
		outage, _ := c.Outage(node)
		hasFailedWhileUp := len(covered.Missing) > 0 && !covered.Missing[0].Outcome.SuggestsDown()
		if reply.Interrupted || hasFailedWhileUp {
			outage = eval.Outage{}
		}
		outage.Backdate(node.Recorded(period.Period{To: eval.Forever}))
		n.gaps = period.Set{{To: eval.Forever}}
		n.down = outage.Down
		n.narrow(nil)
		return Result{Zeros: outage}
	case reply.Report == nil:
		n.addRefused()
		return Result{}
	}
	n.hasReport = true
	n.gaps = reply.Report.Gaps
	n.down = reply.Report.Down
	misses := reply.Report.Misses[reply.Index]
	n.narrow(misses)
	return Result{Coarse: slices.ContainsFunc(misses, func(m eval.Miss) bool { return m.Coarse })}
}

// A nodeCheck is one call of [Checker.Narrow].
type nodeCheck struct {
	*Checker
	operation *eval.Operation
	node      *replicas.Node
	// covered is the coverage of the node alone.
	covered *coverage.Coverage
	// gaps and down are from the node's report if it has one. Otherwise they are assumed.
	hasReport  bool
	gaps, down period.Set
	// recent has all the node's targets of the period remembered.
	recent     []history.Target
	remembered period.Period
}

// narrow changes the coverage. reported has the misses in the node's report.
func (n *nodeCheck) narrow(reported []eval.Miss) {
	reportsAny := len(n.gaps) > 0 || len(reported) > 0
	hasRecords := len(n.records.Targets[n.node.Name()]) > 0
	lacksData := len(n.covered.Missing) > 0 || len(n.covered.Lost) > 0
	if !reportsAny && !hasRecords && !lacksData {
		n.covered.Uncollected = nil
		return
	}
	n.recent, n.remembered = n.cfg.History.Recent(n.node.Name())
	var absences []coverage.Absence
	for _, m := range slices.Concat(reported, n.targetMisses(), n.unobservedMisses()) {
		absences = append(absences, n.absencesOf(m)...)
	}
	n.keepUndescribed(len(absences) > 0)
	n.add(absences)
}

// add adds absences to the coverage, and counts the node if they are its first.
func (n *nodeCheck) add(absences []coverage.Absence) {
	c := n.covered
	c.Uncollected = append(c.Uncollected, absences...)
	if len(absences) > 0 && c.Expected == 0 {
		c.Expected++
		c.Answered++
		c.Nodes = append(c.Nodes, n.node.Name())
	}
}
