package expression

import (
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

const (
	// maxCachedBytes limits the estimated memory of a [CachingParser], and maxCachedText the length of one text.
	maxCachedBytes, maxCachedText = 16 << 20, 4 << 10
	// cachedFor is how long an unused expression is kept. Rules run in turn, so evicting the least recently used would keep
	// none that is needed next.
	cachedFor = 6 * time.Minute
)

// A CachingParser is like [NewParser], but parses a recurring expression only once. It is safe for concurrent use.
type CachingParser struct {
	parser.Parser

	mu      sync.Mutex
	parsed  map[string]*parsed
	bytes   int64
	expired time.Time
}

type parsed struct {
	expr  parser.Expr
	bytes int64
	used  time.Time
}

// NewCachingParser returns a parser with an empty cache.
func NewCachingParser() *CachingParser {
	return &CachingParser{Parser: NewParser(), parsed: map[string]*parsed{}}
}

// ParseExpr returns a tree that the caller may modify. It must replace a label matcher instead of changing it.
func (p *CachingParser) ParseExpr(text string) (parser.Expr, error) {
	if expr := p.get(text); expr != nil {
		return clone(expr), nil
	}
	if len(text) > maxCachedText {
		return p.Parser.ParseExpr(text)
	}
	text = strings.Clone(text) // It may be a part of a large request.
	expr, err := p.Parser.ParseExpr(text)
	var size Size
	if err == nil && size.AddText(text) == nil {
		// The estimate is that of a query, which has two trees.
		p.put(text, expr, tokenBytes+size.Memory/2)
	}
	return expr, err
}

func (p *CachingParser) get(text string) parser.Expr {
	p.mu.Lock()
	defer p.mu.Unlock()
	found := p.parsed[text]
	if found == nil {
		return nil
	}
	found.used = time.Now()
	return found.expr
}

// put keeps a copy of an expression, unless there is no room.
func (p *CachingParser) put(text string, expr parser.Expr, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.expired) > time.Minute {
		p.expired = time.Now()
		for text, old := range p.parsed {
			if time.Since(old.used) > cachedFor {
				p.bytes -= old.bytes
				delete(p.parsed, text)
			}
		}
	}
	if p.parsed[text] == nil && p.bytes+bytes <= maxCachedBytes {
		p.bytes += bytes
		p.parsed[text] = &parsed{clone(expr), bytes, time.Now()}
	}
}
