package limits

import (
	"cmp"
	"fmt"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// CheckSubqueries refuses subqueries with more than maxSteps steps, in an expression that is evaluated
// over so many seconds. The engine allocates the memory for all steps at once.
func CheckSubqueries(n parser.Node, seconds float64, defaultStep time.Duration, maxSteps int) error {
	if sub, ok := n.(*parser.SubqueryExpr); ok {
		seconds += sub.Range.Seconds()
		if seconds/cmp.Or(sub.Step, defaultStep).Seconds() > float64(maxSteps) {
			return fmt.Errorf("a subquery has more than %d steps: take a larger step or a shorter time", maxSteps)
		}
	}
	for child := range parser.ChildrenIter(n) {
		if err := CheckSubqueries(child, seconds, defaultStep, maxSteps); err != nil {
			return err
		}
	}
	return nil
}
