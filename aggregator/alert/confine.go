package alert

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"text/template/parse"

	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/util/strutil"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

// A running template cannot be interrupted. The templates of a namespace or a replay therefore have no
// recursion, and only short loops and short strings. Their output is at most
// maxActions × maxQueried × maxText.
const (
	maxActions = 64
	// maxQueried limits the series of a query in a template.
	maxQueried = 32
	// maxPattern limits a regular expression, in bytes.
	maxPattern = 256
)

var errTooLong = fmt.Errorf("a string is longer than %d bytes", maxText)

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
		return errTooLong
	}
	tree := parse.New("")
	tree.Mode = parse.SkipFuncCheck
	if _, err := tree.Parse(fmt.Sprintf(variables, 0)+text, "", "", map[string]*parse.Tree{}); err != nil {
		return err
	}
	c := templateCheck{actions: -strings.Count(variables, "{{")}
	return c.list(tree.Root, false)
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
		if c.actions++; c.actions > maxActions {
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
		return errTooLong
	}
	return nil
}

// wideVerb matches a formatting verb with a width or precision of 1000 or more, or from an argument.
var wideVerb = regexp.MustCompile(`%[^a-zA-Z%]*(\d{4}|\*)`)

// confinedFuncs replaces the template functions whose result can be longer than their arguments.
// Those with a regular expression can be slow, so they fail once ctx has ended.
func confinedFuncs(ctx context.Context) template.FuncMap {
	short := func(s string) (string, error) {
		if len(s) > maxText {
			return "", errTooLong
		}
		return s, nil
	}
	compile := func(pattern string) (*regexp.Regexp, error) {
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
		if len(pattern) > maxPattern {
			return nil, fmt.Errorf("a regular expression is longer than %d bytes", maxPattern)
		}
		return regexp.Compile(pattern)
	}
	funcs := template.FuncMap{
		"printf": func(format string, args ...any) (string, error) {
			if wideVerb.MatchString(format) {
				return "", errors.New("a width or precision must be a number below 1000")
			}
			return short(fmt.Sprintf(format, args...))
		},
		"urlQueryEscape": func(s string) (string, error) { return short(url.QueryEscape(s)) },
		"graphLink":      func(s string) (string, error) { return short(strutil.GraphLinkForExpression(s)) },
		"tableLink":      func(s string) (string, error) { return short(strutil.TableLinkForExpression(s)) },
		"args":           func(...any) (string, error) { return "", errors.New("args is not allowed here") },
		"match": func(pattern, text string) (bool, error) {
			re, err := compile(pattern)
			return err == nil && re.MatchString(text), err
		},
		"reReplaceAll": func(pattern, replacement, text string) (string, error) {
			re, err := compile(pattern)
			if err != nil {
				return "", err
			}
			return short(re.ReplaceAllString(text, replacement))
		},
	}
	for name, f := range map[string]func(...any) string{
		"print": fmt.Sprint, "println": fmt.Sprintln, "html": template.HTMLEscaper, "js": template.JSEscaper, "urlquery": template.URLQueryEscaper,
	} {
		funcs[name] = func(args ...any) (string, error) { return short(f(args...)) }
	}
	return funcs
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
