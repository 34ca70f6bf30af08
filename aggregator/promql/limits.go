package promql

import (
	"context"
	"fmt"
	"regexp/syntax"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/strutil"
)

// Parsing and compiling cannot be interrupted, and some of it takes quadratic time, so the
// text of a request has limits. docs/prometheus.md lists them.
const (
	// MaxLength limits the text of a request, in bytes. Dashboards send lists of thousands of names.
	MaxLength = 512 << 10
	// maxFormatLength is lower because formatting copies the text for each pair of levels.
	maxFormatLength = 64 << 10
	maxTokens       = 10_000
	maxDepth        = 128
	// maxSelectors bounds the fan-outs of a request.
	maxSelectors = 256
	// maxBrackets bounds the groups and character classes of all regular expressions. One
	// class can take milliseconds and kilobytes to compile.
	maxBrackets = 256
	// maxRepeated bounds the characters that counted repetitions, such as {100}, add to all
	// regular expressions. Agents compile them too.
	maxRepeated = 10_000
)

// The memory of parsed text, in bytes. A query is parsed twice, and its regular expressions are
// compiled once more for the nodes.
const (
	tokenBytes = 512
	// textBytes is per byte of text, and patternBytes per instruction of a regular expression.
	textBytes    = 16
	patternBytes = 256
	// groupBytes is per instruction and group: each thread of a match has room for all groups.
	groupBytes = 16
)

// A textSize adds up the text of one request. Its methods fail when a limit is exceeded.
type textSize struct {
	length, tokens, selectors, brackets, repeated int
	// memory is the estimated size of the parsed text, in bytes.
	memory int64
}

func (s *textSize) addLength(n int) error {
	if s.length += n; s.length > MaxLength {
		return fmt.Errorf("longer than %d bytes", MaxLength)
	}
	s.memory += int64(n) * textBytes
	return nil
}

// addText adds PromQL that is not parsed yet. It leaves syntax errors to the parser.
func (s *textSize) addText(text string) error {
	if err := s.addLength(len(text)); err != nil {
		return err
	}
	var item parser.Item
	for lexer, depth := parser.Lex(text), 0; ; {
		previous := item.Typ
		switch lexer.NextItem(&item); item.Typ {
		case parser.EOF, parser.ERROR:
			return nil
		case parser.COMMENT:
			item.Typ = previous
		case parser.LEFT_PAREN:
			if depth++; depth > maxDepth {
				return errTooDeep
			}
		case parser.RIGHT_PAREN:
			depth--
		case parser.STRING:
			if previous == parser.EQL_REGEX || previous == parser.NEQ_REGEX {
				pattern, _ := strutil.Unquote(item.Val)
				if err := s.addPattern(pattern); err != nil {
					return err
				}
			}
		}
		if s.tokens++; s.tokens > maxTokens {
			return fmt.Errorf("more than %d tokens", maxTokens)
		}
		s.memory += tokenBytes
	}
}

var errTooDeep = fmt.Errorf("nested more than %d levels deep, where each operator of a chain is a level", maxDepth)

// addPattern adds a regular expression that is not compiled yet.
func (s *textSize) addPattern(pattern string) error {
	if !strings.ContainsAny(pattern, `\.+*?()[]{}^$`) {
		return nil // A plain list of names is not compiled.
	}
	groups := strings.Count(pattern, "(")
	s.brackets += groups + strings.Count(pattern, "[") + strings.Count(pattern, `\p`) + strings.Count(pattern, `\P`)
	if s.brackets > maxBrackets {
		return fmt.Errorf("more than %d groups and character classes in regular expressions", maxBrackets)
	}
	repeated := repeatedIn(pattern)
	if s.repeated += repeated; s.repeated > maxRepeated {
		return fmt.Errorf("repetitions such as {100} add more than %d characters to regular expressions", maxRepeated)
	}
	wildcards := -strings.Count(pattern, `\.`)
	for _, wildcard := range []string{".", "*", "+", "?"} {
		wildcards += strings.Count(pattern, wildcard)
	}
	const wildcardWeight = 3 // in characters
	s.memory += int64(len(pattern)+wildcardWeight*wildcards+repeated) * int64(patternBytes+groups*groupBytes)
	return nil
}

// repeatedIn returns how many characters the counted repetitions of a pattern add to it.
func repeatedIn(pattern string) int {
	if !strings.Contains(pattern, "{") {
		return 0
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return 0 // Compiling it reports the error.
	}
	var added func(re *syntax.Regexp, copies int) int
	added = func(re *syntax.Regexp, copies int) int {
		size := 1 + len(re.Rune)/16 // A large class counts for more than one character.
		if re.Op == syntax.OpLiteral {
			size = len(re.Rune)
		}
		n := (copies - 1) * size
		if re.Op == syntax.OpRepeat {
			copies *= max(1, re.Min, re.Max)
		}
		for _, sub := range re.Sub {
			n += added(sub, copies)
		}
		return n
	}
	return added(parsed, 1)
}

func (s *textSize) addSelector() error {
	if s.selectors++; s.selectors > maxSelectors {
		return fmt.Errorf("more than %d selectors", maxSelectors)
	}
	return nil
}

// addMatcher adds a label matcher, which need not be compiled yet.
func (s *textSize) addMatcher(kind labels.MatchType, name, value string) error {
	if s.tokens++; s.tokens > maxTokens {
		return fmt.Errorf("more than %d label matchers", maxTokens)
	}
	s.memory += tokenBytes
	if err := s.addLength(len(name) + len(value)); err != nil {
		return err
	}
	if kind == labels.MatchRegexp || kind == labels.MatchNotRegexp {
		return s.addPattern(value)
	}
	return nil
}

// addExpanded adds a parsed expression at the given depth, with each recorded name replaced
// by its definition, which repeats the name's matchers in each of its selectors.
func (e *Evaluator) addExpanded(ctx context.Context, s *textSize, n parser.Node, depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	switch n := n.(type) {
	case *parser.VectorSelector:
		if err := e.addRecorded(ctx, s, n, depth); err != nil {
			return err
		}
		if found := e.onlyRules(ctx, n.LabelMatchers); found != nil {
			for _, r := range found {
				if err := e.addExpanded(ctx, s, e.definition(r, n.LabelMatchers), depth); err != nil {
					return err
				}
			}
			return nil
		}
		for _, m := range n.LabelMatchers {
			if err := s.addMatcher(m.Type, m.Name, m.Value); err != nil {
				return err
			}
		}
		return s.addSelector()
	case *parser.Call:
		if n.Func.Name == "label_replace" {
			if err := s.addPattern(stringOf(n.Args[4])); err != nil {
				return err
			}
		}
	}
	for child := range parser.ChildrenIter(n) {
		if err := e.addExpanded(ctx, s, child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// stringOf returns the value of an argument of type string.
func stringOf(e parser.Expr) string {
	if literal, ok := unwrap(e).(*parser.StringLiteral); ok {
		return literal.Val
	}
	return ""
}

// admit adds the text of a parameter to size, and takes the memory for parsing it.
func (s *Session) admit(size *textSize, parameter, text string) error {
	before := size.memory
	if err := size.addText(text); err != nil {
		return Invalidf("invalid parameter %q: %w", parameter, err)
	}
	return s.opts.Account.Take(size.memory - before)
}

// parse parses a query that is within the limits.
func (s *Session) parse(ctx context.Context, text string) (parser.Expr, error) {
	var written, expanded textSize
	if err := s.admit(&written, "query", text); err != nil {
		return nil, err
	}
	expr, err := s.evaluator.parser.ParseExpr(text)
	if err != nil {
		return nil, Invalidf(`invalid parameter "query": %w`, err)
	}
	// Any imitation may be needed, so its definition counts.
	if err := s.evaluator.withView(view{imitations: true}).addExpanded(ctx, &expanded, expr, 0); err != nil {
		return nil, Invalidf(`invalid parameter "query": %w (recorded names count as their definitions)`, err)
	}
	if err := s.opts.Account.Take(max(0, expanded.memory-written.memory)); err != nil {
		return nil, err
	}
	return expr, ctx.Err()
}
