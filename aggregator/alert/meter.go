package alert

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"text/template"
	"text/template/parse"
)

// Prometheus' expander collects all output, and cannot be interrupted. A template is therefore rewritten
// so that its values and its output pass through the functions of a [meter].
const (
	// maxSteps limits the commands that one expansion runs.
	maxSteps = 1_000_000
	// maxDepth limits the recursion of templates. A stack overflow cannot be recovered.
	maxDepth = 50
	// maxReturned limits the strings that all commands return together, in bytes. Variables may keep them all.
	maxReturned = 32 << 20
)

// A meter limits one expansion of a template.
type meter struct {
	ctx context.Context
	// maxString limits each string that a command returns, in bytes.
	maxString         int
	steps, depth      int
	returned, written int // bytes
}

// funcs returns the functions that the result of [metered] calls.
func (m *meter) funcs() template.FuncMap {
	return template.FuncMap{"limit": m.limit, "output": m.output, "enter": m.enter, "leave": m.leave}
}

func (m *meter) step() error {
	m.steps++
	if m.steps > maxSteps {
		return fmt.Errorf("the template runs more than %d commands", maxSteps)
	}
	return context.Cause(m.ctx)
}

// limit returns the result of a command, unless it is too long.
func (m *meter) limit(v any) (any, error) {
	length := 0
	switch v := v.(type) {
	case string:
		length = len(v)
	case []byte: // from the methods of a time
		length = len(v)
	}
	if length > m.maxString {
		return nil, errTooLong(m.maxString)
	}
	m.returned += length
	if m.returned > maxReturned {
		return nil, fmt.Errorf("the template handles more than %d MiB of text", maxReturned>>20)
	}
	return v, m.step()
}

// output returns a value that is about to be printed. Once the output exceeds maxText, it returns nothing,
// because the rest would be cut off.
func (m *meter) output(v any) (any, error) {
	if m.written > maxText {
		return "", m.step()
	}
	text := fmt.Sprint(v)
	m.written += len(text)
	if len(text) > maxText {
		v = text[:maxText+1]
	}
	return v, m.step()
}

// enter precedes the call of a template, and leave follows it.
func (m *meter) enter() (string, error) {
	m.depth++
	if m.depth > maxDepth {
		return "", fmt.Errorf("templates call each other more than %d levels deep", maxDepth)
	}
	return "", m.step()
}

func (m *meter) leave() string {
	m.depth--
	return ""
}

// parseTemplate returns the tree of a template, without [variables], and those that it defines.
func parseTemplate(text string) (root *parse.ListNode, defined map[string]*parse.Tree, _ error) {
	const name = "__alert"
	tree := parse.New(name)
	tree.Mode = parse.SkipFuncCheck
	defined = map[string]*parse.Tree{}
	if _, err := tree.Parse(fmt.Sprintf(variables, 0)+text, "", "", defined); err != nil {
		return nil, nil, err
	}
	delete(defined, name)
	tree.Root.Nodes = tree.Root.Nodes[strings.Count(variables, "{{"):]
	return tree.Root, defined, nil
}

// metered returns an equivalent template that calls the functions of a [meter].
func metered(text string) (string, error) {
	root, defined, err := parseTemplate(text)
	if err != nil {
		return "", err
	}
	var w meteredWriter
	w.list(root)
	for _, name := range sortedKeys(defined) { // Errors quote positions, and may become labels.
		w.write("{{define ", strconv.Quote(name), "}}")
		w.list(defined[name].Root)
		w.write("{{end}}")
	}
	return w.String(), nil
}

type meteredWriter struct{ strings.Builder }

func (w *meteredWriter) write(parts ...string) {
	for _, part := range parts {
		w.WriteString(part)
	}
}

// text writes literal text as an action. That also makes it a step.
func (w *meteredWriter) text(text string) { w.write("{{output ", strconv.Quote(text), "}}") }

func (w *meteredWriter) list(list *parse.ListNode) {
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.TextNode:
			w.text(string(n.Text))
		case *parse.ActionNode:
			w.write("{{")
			w.pipe(n.Pipe)
			if len(n.Pipe.Decl) == 0 {
				w.write("|output")
			}
			w.write("}}")
		case *parse.IfNode:
			w.branch("if", &n.BranchNode)
		case *parse.WithNode:
			w.branch("with", &n.BranchNode)
		case *parse.RangeNode:
			w.branch("range", &n.BranchNode)
		case *parse.TemplateNode:
			w.write("{{enter}}{{template ", strconv.Quote(n.Name), " ")
			if n.Pipe != nil {
				w.pipe(n.Pipe)
			}
			w.write("}}{{leave}}")
		default: // break or continue
			w.write(n.String())
		}
	}
}

func (w *meteredWriter) branch(keyword string, n *parse.BranchNode) {
	w.write("{{", keyword, " ")
	w.pipe(n.Pipe)
	w.write("}}")
	if keyword == "range" {
		w.text("") // The body may be empty.
	}
	w.list(n.List)
	if n.ElseList != nil {
		w.write("{{else}}")
		w.list(n.ElseList)
	}
	w.write("{{end}}")
}

func (w *meteredWriter) pipe(p *parse.PipeNode) {
	for i, variable := range p.Decl {
		w.write(variable.String())
		switch {
		case i < len(p.Decl)-1:
			w.write(",")
		case p.IsAssign:
			w.write(" = ")
		default:
			w.write(" := ")
		}
	}
	for i, command := range p.Cmds {
		if i > 0 {
			w.write("|")
		}
		for _, arg := range command.Args {
			w.operand(arg)
			w.write(" ")
		}
		w.write("|limit")
	}
}

func (w *meteredWriter) operand(node parse.Node) {
	switch n := node.(type) {
	case *parse.PipeNode:
		w.write("(")
		w.pipe(n)
		w.write(")")
	case *parse.ChainNode:
		w.operand(n.Node)
		w.write(".", strings.Join(n.Field, "."))
	default:
		w.write(n.String())
	}
}
