package alert

import (
	"context"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// The values of [Config.Twins] name the side of a [rule.Twin] that is evaluated.
const (
	TwinsBoth    = "both"
	TwinsStack   = "stack"
	TwinsBuiltin = "builtin"
)

// A replacement has the rules that are evaluated instead of another one. It is zero if that rule is not to be
// replaced, or if one of its twins is not loaded.
type replacement struct {
	names []string
	// rules may have several rules of one name, such as one for each severity.
	rules []*scheduled
}

// viable reports whether the rules exist, and none is known to fail or to lack a metric. A rule that needs a scraped
// kube-state-metrics replaces nothing, because it falls silent with that target.
func (r replacement) viable() bool {
	needsStateMetrics := func(twin *scheduled) bool {
		return twin.needs != nil && slices.ContainsFunc(twin.needs.scrapable, kubemetrics.IsOmitted)
	}
	return len(r.rules) > 0 && !r.has(Failing) && !r.has(Unavailable) && !slices.ContainsFunc(r.rules, needsStateMetrics)
}

func (r replacement) has(health Health) bool {
	return slices.ContainsFunc(r.rules, func(twin *scheduled) bool { return twin.status.Health == health })
}

// rulesByAlert holds rules by the name of their alert.
type rulesByAlert map[string][]*scheduled

// replaceWith sets the replacement of an alert's rules, if preferred has all of its twins.
func (all rulesByAlert) replaceWith(alert string, preferred rulesByAlert, twins ...string) {
	found := replacement{names: twins}
	for _, twin := range twins {
		if len(preferred[twin]) == 0 {
			return
		}
		found.rules = append(found.rules, preferred[twin]...)
	}
	for _, r := range all[alert] {
		r.replacement = found
	}
}

// pairTwins sets the replacement of each rule.
func pairTwins(groups []*group, side string) {
	builtin := rulesByAlert{}
	stack := rulesByAlert{}
	for _, g := range groups {
		for _, r := range g.rules {
			r.replacement = replacement{}
			name := r.rule.Alert
			switch {
			case name == "":
			case r.confined: // A tenant must not turn off an alert of the cluster, and keeps its own.
			case g.Source == rule.FromBuiltin:
				builtin[name] = append(builtin[name], r)
			default:
				stack[name] = append(stack[name], r)
			}
		}
	}
	switch side {
	case TwinsStack:
		for name := range builtin {
			builtin.replaceWith(name, stack, rule.ReplacingTwinOf(name))
		}
	case TwinsBuiltin:
		for name := range stack {
			stack.replaceWith(name, builtin, rule.BuiltinTwinsOf(name)...)
		}
	}
}

// awaitsTwin reports whether a rule that is not loaded yet may replace a built-in one.
func (m *Manager) awaitsTwin(builtin *scheduled) bool {
	if m.loadedAll || m.cfg.Twins != TwinsStack {
		return false
	}
	return rule.ReplacingTwinOf(builtin.rule.Alert) != ""
}

// evaluateUnlessReplaced evaluates the jobs whose twins do not replace them. The twins run first, so that a new
// aggregator sends no alert of a replaced rule. A second batch is needed only when a twin stops working.
func (m *Manager) evaluateUnlessReplaced(ctx context.Context, jobs []job) {
	var needed, deferred, fallbacks []job
	for _, j := range jobs {
		if j.replacement.viable() {
			deferred = append(deferred, j)
		} else {
			needed = append(needed, j)
		}
	}
	m.evaluate(ctx, needed)
	if ctx.Err() != nil {
		return
	}
	for _, j := range deferred {
		switch {
		case !j.replacement.viable():
			fallbacks = append(fallbacks, j)
		case j.replacement.has(Unknown): // The twin has another interval, or begins later.
			j.setStatus(Unknown)
			j.holdAll(j.at, "its rule waits for the first evaluation of its twin")
		default:
			j.setStatus(Replaced)
			j.status.ReplacedBy = j.replacement.names
			j.endAll(j.at, "its rule is replaced by "+strings.Join(j.replacement.names, " and "))
		}
	}
	m.evaluate(ctx, fallbacks)
}
