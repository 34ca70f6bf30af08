package expression

import (
	"strings"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/bounded"
)

const (
	// maxCachedBytes limits the estimated memory of a [CachingParser], and maxCachedText the length of one text.
	maxCachedBytes, maxCachedText = 16 << 20, 4 << 10
	// cachedFor is how long an unused expression is kept.
	cachedFor = 6 * time.Minute
)

// A CachingParser is like [NewParser], but parses a recurring expression only once. It is safe for concurrent use.
type CachingParser struct {
	parser.Parser
	parsed *bounded.Map[string, parser.Expr]
}

// NewCachingParser returns a parser with an empty cache.
func NewCachingParser() *CachingParser {
	return &CachingParser{Parser: NewParser(), parsed: bounded.NewMap[string, parser.Expr](maxCachedBytes, cachedFor)}
}

// ParseExpr returns a tree that the caller may modify. It must replace a label matcher instead of changing it.
func (p *CachingParser) ParseExpr(text string) (parser.Expr, error) {
	if expr, ok := p.parsed.Get(text); ok {
		return clone(expr), nil
	}
	if len(text) > maxCachedText {
		return p.Parser.ParseExpr(text)
	}
	text = strings.Clone(text) // It may be a part of a large request.
	expr, err := p.Parser.ParseExpr(text)
	var size Size
	if err != nil || size.AddText(text) != nil {
		return expr, err
	}
	bytes := tokenBytes + size.Memory/2 // The estimate is for a query, which has two trees.
	if p.parsed.Put(text, expr, int(bytes)) {
		return clone(expr), nil
	}
	return expr, nil
}
