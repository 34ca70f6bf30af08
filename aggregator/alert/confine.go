package alert

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"text/template/parse"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

// The templates of a namespace or a replay have no recursion, and only short loops and short strings.
const (
	maxActions = 64
	// maxQueried limits the series of a query in a template.
	maxQueried = 32
)

// maxNamespaceCost is the [recording.Budget] of a namespace's rules, which are parsed at each
// evaluation.
const maxNamespaceCost = 256 << 20

var errNamespaceCost = errors.New("the expressions of this namespace are too large, if each recording rule is counted for each use")

func errTooLong(limit int) error { return fmt.Errorf("a string is longer than %d bytes", limit) }

// checkTemplates returns an error if the templates of a rule could run for long.
func checkTemplates(r rule.Rule) error {
	for _, templates := range []map[string]string{r.Labels, r.Annotations} {
		for _, name := range sortedKeys(templates) {
			if err := checkTemplate(templates[name]); err != nil {
				return fmt.Errorf("the template of %s is not allowed here: %w", name, err)
			}
		}
	}
	return nil
}

func checkTemplate(text string) error {
	if len(text) > maxText {
		return errTooLong(maxText)
	}
	root, _, err := parseTemplate(text)
	if err != nil {
		return err
	}
	return new(templateCheck).list(root, false)
}

type templateCheck struct{ actions int }

func (c *templateCheck) list(list *parse.ListNode, inLoop bool) error {
	if list == nil {
		return nil
	}
	for _, node := range list.Nodes {
		var err error
		switch n := node.(type) {
		case *parse.TextNode:
			continue
		case *parse.TemplateNode:
			err = errors.New("it calls another template")
		case *parse.IfNode:
			err = c.branch(&n.BranchNode, inLoop)
		case *parse.WithNode:
			err = c.branch(&n.BranchNode, inLoop)
		case *parse.RangeNode:
			if inLoop || !isShortList(n.Pipe) {
				return errors.New("range must not be nested, and must be over a query or .Labels")
			}
			err = c.branch(&n.BranchNode, true)
		}
		if err != nil {
			return err
		}
		c.actions++
		if c.actions > maxActions {
			return fmt.Errorf("it has more than %d actions", maxActions)
		}
	}
	return nil
}

func (c *templateCheck) branch(n *parse.BranchNode, inLoop bool) error {
	return errors.Join(c.list(n.List, inLoop), c.list(n.ElseList, inLoop))
}

// isShortList reports whether a pipeline yields series or labels. A variable could hold a large number.
func isShortList(p *parse.PipeNode) bool {
	return slices.Contains([]string{"query", "sortByLabel", ".Labels"}, p.Cmds[len(p.Cmds)-1].Args[0].String())
}

func checkQueried(samples prom.Vector) error {
	if len(samples) > maxQueried {
		return fmt.Errorf("the query returns more than %d series; use topk", maxQueried)
	}
	if slices.ContainsFunc(samples, func(s prom.Sample) bool { return s.Metric.ByteSize() > maxText }) {
		return errTooLong(maxText)
	}
	return nil
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
