package peer

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A cacheTest runs one operation repeatedly.
type cacheTest struct {
	*testing.T
	source
	input
	samples period.Set
	// size is that of the result, in bytes. during is called while it is computed.
	size   int
	during func() error
}

func newCacheTest(t *testing.T) *cacheTest {
	const week = 7 * 24 * time.Hour
	now := time.Now()
	past := period.Period{From: now.Add(-week).Unix(), To: now.Add(-time.Hour).Unix()}
	c := &cacheTest{T: t, samples: period.Set{past}, size: 100_000, during: func() error { return nil }}
	c.source = source{node: "node-1", cache: newCache(week), queue: new(queue), stored: func() period.Set { return c.samples }}
	c.input = input{period: past, sources: new(eval.Memory), request: func() ([]byte, error) { return []byte("first"), nil }}
	c.log.Histories = []state.History{{Versions: []state.Version{{At: past.From}}}}
	return c
}

// respond returns the response, and reports whether the result was computed.
func (c *cacheTest) respond() (response []byte, computed bool) {
	var body bytes.Buffer
	out, _ := wire.NewWriter(&body, new(wire.Header))
	known, failed := c.cached(context.Background(), out, c.input, func() (bool, error) {
		computed = true
		return true, errors.Join(out.Chunk([]byte{1}), out.Binned([]byte{2}, []byte{3}), out.Group(make([]byte, c.size)), c.during())
	})
	if err := out.End(known, failed); err != nil {
		c.Fatal(err)
	}
	return body.Bytes(), computed
}

func (c *cacheTest) loseBlock() {
	c.samples = c.samples.Subtract(period.Set{{From: c.period.From + 900, To: c.period.From + 1800}})
}

func (c *cacheTest) restore() { c.samples = period.Set{c.period} }

func TestCached(t *testing.T) {
	nothing := func(*cacheTest) {}
	for name, tt := range map[string]struct {
		before, between func(*cacheTest)
		cached          bool
	}{
		"unchanged":        {nothing, nothing, true},
		"with a lost part": {(*cacheTest).loseBlock, nothing, true},
		"newer samples":    {nothing, func(c *cacheTest) { c.samples = period.Set{{From: c.period.From, To: time.Now().Unix()}} }, true},
		"lost":             {nothing, (*cacheTest).loseBlock, false},
		"restored":         {(*cacheTest).loseBlock, (*cacheTest).restore, false},
		"lost meanwhile":   {func(c *cacheTest) { c.during = func() error { c.loseBlock(); return nil } }, (*cacheTest).restore, false},
		"corrected log":    {nothing, func(c *cacheTest) { c.log.Histories[0].Versions[0].At++ }, false},
		"restored series": {nothing, func(c *cacheTest) {
			c.sources.(*eval.Memory).AddCollection(labelled.Collection{Source: labelled.Proc, Enabled: c.samples, Stored: c.samples})
		}, false},
		"another node":    {nothing, func(c *cacheTest) { c.node = "node-2" }, false},
		"another request": {nothing, func(c *cacheTest) { c.request = func() ([]byte, error) { return []byte("second"), nil } }, false},
		"open period":     {func(c *cacheTest) { c.period.To = time.Now().Unix() - 60 }, nothing, false},
		"short period":    {func(c *cacheTest) { c.period.From = c.period.To - 3600 }, nothing, false},
		"short retention": {func(c *cacheTest) { c.cache = newCache(24 * time.Hour) }, nothing, false},
		"failed":          {func(c *cacheTest) { c.during = func() error { return errors.New("damaged") } }, nothing, false},
		"too large":       {func(c *cacheTest) { c.size = maxCachedBytes }, nothing, false},
		"expired":         {nothing, func(*cacheTest) { time.Sleep(cacheLifetime + time.Second) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCacheTest(t)
				tt.before(c)
				first, _ := c.respond()
				tt.between(c)
				second, computed := c.respond()
				if computed == tt.cached {
					t.Errorf("computed again: %t", computed)
				}
				if !bytes.Equal(first, second) {
					t.Errorf("the responses differ; they have %d and %d bytes", len(first), len(second))
				}
			})
		})
	}
}

func TestCacheEvictsLeastRecentlyUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCacheTest(t)
		c.size = cacheBytes / 8
		computes := func(node rune) bool {
			c.node = string(node)
			_, computed := c.respond()
			return computed
		}
		computes('a')
		for _, node := range "bcdefghijk" {
			computes(node)
			if computes('a') || c.cache.bytes > cacheBytes {
				t.Fatalf("after %c, a was evicted, or %d bytes exceed the limit", node, c.cache.bytes)
			}
		}
		if !computes('b') {
			t.Error("b is still cached")
		}
	})
}
