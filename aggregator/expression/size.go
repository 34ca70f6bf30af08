// Package expression limits the text of PromQL before it is parsed. The limits are the same for queries and
// rules. It also caches the expressions that recur.
package expression

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/util/strutil"
)

// Parsing and compiling cannot be interrupted, and some of it takes quadratic time, so the
// text of a request has limits. docs/reference/limits.md lists them.
const (
	// MaxLength limits the text of a request, in bytes. Dashboards send lists of thousands of names.
	MaxLength = 512 << 10
	maxTokens = 10_000
	// MaxDepth limits the levels of an expression.
	MaxDepth = 128
	// maxChained limits the estimate of a [nesting]. It rejects long chains of operators before the parser
	// checks their types, which takes quadratic time. It is above MaxDepth, because operators of different
	// precedence share a level.
	maxChained = 5 * MaxDepth
	// MaxSelectors bounds the fan-outs of a request.
	MaxSelectors = 256
	// maxBrackets bounds the groups and character classes of all regular expressions. One
	// class can take milliseconds and kilobytes to compile.
	maxBrackets = 256
	// maxRepeated bounds the characters that counted repetitions, such as {100}, add to all
	// regular expressions. Agents compile them too.
	maxRepeated = 10_000
	// MaxMatching limits the size of regular expressions times the length of the names and labels of
	// recording rules that they are matched with. It also applies to all recording rules of a namespace together,
	// and to all that have none.
	MaxMatching = 64 << 20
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
	// wideClassBytes is the share of a [wideClass] in [Size.Compilation].
	wideClassBytes = 256 << 10
)

// A Size adds up the text of one request. Its methods fail when a limit is exceeded.
type Size struct {
	length, tokens, selectors, brackets, repeated int
	matching                                      int64
	// Memory is the estimated size of the parsed text, in bytes.
	Memory int64
	// Compilation estimates the work of compiling the regular expressions. Its unit is the work for one
	// byte of a compiled expression.
	Compilation int64
}

// AddLength adds n bytes of text.
func (s *Size) AddLength(n int) error {
	s.length += n
	if s.length > MaxLength {
		return fmt.Errorf("longer than %d bytes", MaxLength)
	}
	s.Memory += int64(n) * textBytes
	return nil
}

// AddText adds PromQL that is not parsed yet. It leaves syntax errors to the parser.
func (s *Size) AddText(text string) error {
	if err := s.AddLength(len(text)); err != nil {
		return err
	}
	var item parser.Item
	replaces := strings.Contains(text, "label_replace")
	var nested nesting
	for lexer := parser.Lex(text); ; {
		previous := item.Typ
		lexer.NextItem(&item)
		if !nested.add(item.Typ) {
			return ErrTooDeep
		}
		switch item.Typ {
		case parser.EOF, parser.ERROR:
			return nil
		case parser.COMMENT:
			item.Typ = previous
		case parser.STRING:
			if previous == parser.EQL_REGEX || previous == parser.NEQ_REGEX {
				pattern, _ := strutil.Unquote(item.Val)
				if err := s.AddPattern(pattern); err != nil {
					return err
				}
			} else if replaces { // Only the parser can determine which string is the pattern.
				pattern, _ := strutil.Unquote(item.Val)
				s.Compilation += int64(countWideClasses(pattern)) * wideClassBytes
			}
		}
		s.tokens++
		if s.tokens > maxTokens {
			return fmt.Errorf("more than %d tokens", maxTokens)
		}
		s.Memory += tokenBytes
	}
}

// A nesting estimates the depth of an expression from its tokens.
type nesting struct {
	open     []parenthesis
	current  parenthesis
	chained  int // the sum of the depths of open and current
	inBraces bool
}

// A parenthesis counts its own operators, and has the greatest depth of the closed ones in it.
type parenthesis struct{ operators, deepest int }

// add adds a token, and reports whether the expression may still be within [MaxDepth].
func (n *nesting) add(token parser.ItemType) bool {
	switch {
	case token == parser.LEFT_BRACE, token == parser.RIGHT_BRACE:
		n.inBraces = token == parser.LEFT_BRACE
	case token == parser.LEFT_PAREN:
		n.open = append(n.open, n.current)
		n.current = parenthesis{}
	case token == parser.RIGHT_PAREN && len(n.open) > 0:
		depth := n.current.operators + n.current.deepest
		last := len(n.open) - 1
		n.current = n.open[last]
		n.open = n.open[:last]
		n.chained -= min(depth, n.current.deepest)
		n.current.deepest = max(depth, n.current.deepest)
	case token.IsOperator() && !n.inBraces:
		n.current.operators++
		n.chained++
	}
	return len(n.open) <= MaxDepth && n.chained <= maxChained
}

// ErrTooDeep is the error of an expression with more than MaxDepth levels.
var ErrTooDeep = fmt.Errorf("nested more than %d levels deep, where each operator of a chain is a level", MaxDepth)

// wideClass matches what makes a class of many thousand characters: a negation, a Unicode property, or a
// range beyond ASCII. Compiling visits each of them to fold its case, which takes milliseconds.
var wideClass = regexp.MustCompile(`\[:?\^|\\[SDWpP]|-(?:[^\x00-\x7f]|\\x\{)`)

// countWideClasses stops counting beyond maxBrackets.
func countWideClasses(pattern string) int {
	return len(wideClass.FindAllStringIndex(pattern, maxBrackets+1))
}

// AddPattern adds a regular expression that is not compiled yet.
func (s *Size) AddPattern(pattern string) error {
	if !strings.ContainsAny(pattern, `\.+*?()[]{}^$`) {
		return nil // A plain list of names is not compiled.
	}
	groups := strings.Count(pattern, "(")
	wide := countWideClasses(pattern)
	s.brackets += groups + strings.Count(pattern, "[") - strings.Count(pattern, "[^") + wide
	if s.brackets > maxBrackets {
		return fmt.Errorf("more than %d groups and character classes in regular expressions", maxBrackets)
	}
	s.Compilation += int64(wide) * wideClassBytes
	repeated := RepeatedIn(pattern)
	s.repeated += repeated
	if s.repeated > maxRepeated {
		return fmt.Errorf("repetitions such as {100} add more than %d characters to regular expressions", maxRepeated)
	}
	wildcards := -strings.Count(pattern, `\.`)
	for _, wildcard := range []string{".", "*", "+", "?"} {
		wildcards += strings.Count(pattern, wildcard)
	}
	const wildcardWeight = 3 // in characters
	compiled := int64(len(pattern)+wildcardWeight*wildcards+repeated) * int64(patternBytes+groups*groupBytes)
	s.Memory += compiled
	s.Compilation += compiled
	return nil
}

// RepeatedIn returns how many characters the counted repetitions of a pattern add to it.
func RepeatedIn(pattern string) int {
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

// AddSelector adds a selector.
func (s *Size) AddSelector() error {
	s.selectors++
	if s.selectors > MaxSelectors {
		return fmt.Errorf("more than %d selectors", MaxSelectors)
	}
	return nil
}

// AddMatching adds the work of finding the recording rules of a selector; see [MaxMatching].
func (s *Size) AddMatching(work int64) error {
	s.matching += work
	if s.matching > MaxMatching {
		return ErrMatching
	}
	return nil
}

// ErrMatching is the error of work beyond [MaxMatching].
var ErrMatching = errors.New("matching the regular expressions with the names and labels of recording rules takes too long")

// AddMatcher adds a label matcher, which need not be compiled yet.
func (s *Size) AddMatcher(kind labels.MatchType, name, value string) error {
	s.tokens++
	if s.tokens > maxTokens {
		return fmt.Errorf("more than %d label matchers", maxTokens)
	}
	s.Memory += tokenBytes
	if err := s.AddLength(len(name) + len(value)); err != nil {
		return err
	}
	if kind == labels.MatchRegexp || kind == labels.MatchNotRegexp {
		return s.AddPattern(value)
	}
	return nil
}

// NewParser returns a parser of the language that Rollcall accepts. It has no limits.
func NewParser() parser.Parser {
	return parser.NewParser(parser.Options{ExperimentalDurationExpr: true})
}

// Parse parses an expression that is within the limits.
func Parse(text string) (parser.Expr, error) {
	if err := new(Size).AddText(text); err != nil {
		return nil, err
	}
	return NewParser().ParseExpr(text)
}
