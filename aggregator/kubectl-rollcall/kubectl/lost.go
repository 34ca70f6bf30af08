package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	covered "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// lostNodes returns the set of nodes that have a lost period.
func lostNodes(lost []covered.Absence) map[string]bool {
	nodes := map[string]bool{}
	for _, l := range lost {
		nodes[l.Node] = true
	}
	return nodes
}

// isNode reports whether a lost period has a node's name, and not a count such as "3 unnamed nodes".
func isNode(name string) bool { return !strings.Contains(name, " ") }

// lostRemarks describes the first few lost periods, and counts the others.
func lostRemarks(c client.Coverage, zone *time.Location) (lines []string) {
	if covered.OnlyUnkept(c.Lost) && len(c.Lost) > 1 {
		last := slices.MaxFunc(c.Lost, func(a, b covered.Absence) int { return cmp.Compare(a.To, b.To) })
		return []string{fmt.Sprintf("%d of %d nodes lack history before %s: %s.", c.LostNodes, c.Expected, moment(last.To, zone), last.Reason())}
	}
	for _, l := range c.Lost[:min(len(c.Lost), namedInRemark)] {
		fate := "is lost"
		switch l.Why {
		case covered.NoAgent, covered.Expired:
			fate = "is not available"
		case covered.WrongClock:
			fate = "may be wrong"
		}
		lines = append(lines, fmt.Sprintf("The history of %s from %s to %s %s: %s.", l.Node, moment(l.From, zone), moment(l.To, zone), fate, l.Reason()))
	}
	if len(c.Lost)+c.LostNotListed > len(lines) {
		lines = append(lines, fmt.Sprintf("In total, %d of %d nodes have lost history in this period.", c.LostNodes, c.Expected))
	}
	return lines
}

// unwatchedRemarks describes the first few periods without states, and counts the others.
func unwatchedRemarks(c client.Coverage, zone *time.Location) (lines []string) {
	joined := joinKinds(c.Unwatched)
	for _, u := range joined[:min(len(joined), namedInRemark)] {
		lines = append(lines, fmt.Sprintf("The states of %s from %s to %s are incomplete: %s.", u.Subject(), moment(u.From, zone), moment(u.To, zone), u.Why))
	}
	if total := len(joined) + c.UnwatchedNotListed; total > len(lines) {
		lines = append(lines, fmt.Sprintf("In total, the states of %d periods are incomplete.", total))
	}
	return lines
}

// joinKinds joins the overlapping periods of different kinds that have the same reason.
func joinKinds(all []covered.Absence) (joined []covered.Absence) {
	for _, u := range all {
		i := slices.IndexFunc(joined, func(other covered.Absence) bool {
			areKinds := u.Kind != "" && other.Kind != "" && u.Kind != other.Kind
			overlap := u.From <= other.To && other.From <= u.To
			return areKinds && overlap && u.Why == other.Why
		})
		if i < 0 {
			joined = append(joined, u)
			continue
		}
		joined[i].Kind += ", " + u.Kind
		joined[i].From = min(joined[i].From, u.From)
		joined[i].To = max(joined[i].To, u.To)
	}
	return joined
}

// moment formats a time in Unix seconds.
func moment(unix int64, zone *time.Location) string {
	return time.Unix(unix, 0).In(zone).Format(time.DateTime)
}

// markGone marks the nodes of the report that have left the cluster, and adds those whose history
// is all lost. path is that of the report's nodes. Only a node whose history is lost or comes from
// a copy can be gone, so other reports need no request.
func (u *usages) markGone(ctx context.Context, c *client.Client, path string) error {
	if u.FromCopies+u.LostNodes == 0 {
		return nil
	}
	current, err := c.Get(ctx, path, url.Values{"latest": {"true"}})
	if notFound(err) {
		current = &client.Response{}
	} else if err != nil {
		return err
	}
	if len(current.Coverage.NotListed) > 0 {
		return nil // any node may be among the missing ones
	}
	present := map[string]bool{}
	for _, n := range current.Nodes {
		present[n.Name] = true
	}
	for _, m := range current.Coverage.Missing {
		present[m.Node] = true
	}
	for node := range lostNodes(u.Lost) {
		if isNode(node) && !slices.ContainsFunc(u.Items, func(e entity) bool { return e.Name == node }) {
			u.Items = append(u.Items, entity{Name: node})
		}
	}
	for i := range u.Items {
		u.Items[i].Gone = !present[u.Items[i].Name]
	}
	return nil
}
