package expression

import (
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// erase overwrites each node of a tree, and its lists.
func erase(expr parser.Node) {
	for child := range parser.ChildrenIter(expr) {
		erase(child)
	}
	switch e := expr.(type) {
	case *parser.VectorSelector:
		clear(e.LabelMatchers)
	case *parser.AggregateExpr:
		clear(e.Grouping)
	case *parser.BinaryExpr:
		clear(e.VectorMatching.MatchingLabels)
	case *parser.Call:
		clear(e.Args)
	}
	reflect.ValueOf(expr).Elem().SetZero()
}

func TestCachedExpressionsAreIndependent(t *testing.T) {
	const text = `topk by (a) (3, -rate(x{a="b"}[2m * 2] @ 5)) / on (a) group_left (b) (label_join(max_over_time(y[1h:1m] offset 1m), "a", "b"))`
	want, err := NewParser().ParseExpr(text)
	if err != nil {
		t.Fatal(err)
	}
	p := NewCachingParser()
	for range 3 {
		got, err := p.ParseExpr(text)
		if err != nil || !reflect.DeepEqual(got, want) || !p.has(text) {
			t.Fatalf("got %v, %v; cached: %v", got, err, p.has(text))
		}
		erase(got)
	}
}

func (p *CachingParser) has(text string) bool {
	_, ok := p.parsed.Get(text)
	return ok
}

func TestFullCacheKeepsRecurringExpressions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewCachingParser()
		isCached := func(text string) bool {
			_, err := p.ParseExpr(text)
			return err == nil && p.has(text)
		}
		for i := 0; isCached(fmt.Sprintf("x%01000d", i)); i++ {
			if i > maxCachedBytes/1000 {
				t.Fatal("the cache has no limit")
			}
		}
		if !isCached(fmt.Sprintf("x%01000d", 0)) {
			t.Error("the first expression was evicted")
		}
		time.Sleep(cachedFor + time.Second)
		if !isCached(fmt.Sprintf("y%01000d", 0)) {
			t.Error("unused expressions have not made room")
		}
	})
}
