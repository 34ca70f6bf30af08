package apiv1

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// parsePartial parses allow, deny or a minimum share such as min:0.99.
func parsePartial(s string) (float64, error) {
	if share, ok := coverage.ParseShare(s); ok {
		return share, nil
	}
	return 0, query.Errorf(query.Invalid, "%q is not one of allow, deny, min:SHARE with a share from 0 to 1", s)
}

// checkCoverage returns an error if fewer nodes are covered than the partial
// parameter requires. A period that ends before the history covers none.
func (p *params) checkCoverage(c *coverage.Coverage) error {
	isStrictPeriod := p.partial > 0 && !p.latest
	if isStrictPeriod && p.to < p.historyStart() {
		begins := time.Unix(p.historyStart(), 0).UTC().Format(time.RFC3339)
		return query.Errorf(query.Incomplete, "the period ends before the history, which begins at %s", begins)
	}
	if share := c.Share(); share >= p.partial && (p.partial < 1 || c.WholeExceptSampleGaps()) {
		return nil
	}
	lost := ""
	if n := c.LostNodes(); coverage.OnlyUnkept(c.Lost) {
		lost = " and earlier history of " + obs.Count(n, "node") + " was not kept"
	} else if n > 0 {
		lost = " and history of " + obs.Count(n, "node") + " is lost"
	}
	others := ""
	for _, text := range []string{c.UnwatchedText(), c.UncollectedText()} {
		if text != "" {
			others += "; " + text
		}
	}
	return query.Errorf(query.Incomplete, "%d of %s answered%s, but the request requires a share of %s%s",
		c.Answered, obs.Count(c.Expected, "node"), lost, fmt.Sprint(p.partial), others)
}
