package virtual

import (
	"context"
	"errors"
	"io"
	"math"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Each fault does what its name says, and ends.
func TestFaults_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	f := startFleet(t, 20, 3, 15*time.Second)
	now := model.BlockOf(time.Now().Unix()) - 1 // nothing is added to a block that is over
	pods := chunksPath(model.Query{Pods: true, From: now - 600, To: now})
	steps := chunksPath(model.Query{Pods: true, From: now - 600, To: now, Step: 60, Agg: model.Mean})
	latest := latestPath(math.MaxInt32)
	// The node of the fault is node-2; healthy is what it says without.
	cases := map[string]func(t *testing.T, c *client, healthy answered){
		"slow:200ms": func(t *testing.T, c *client, _ answered) {
			began := time.Now()
			if a := c.must(pods); len(a.chunks) == 0 || time.Since(began) < 200*time.Millisecond {
				t.Errorf("%d chunks after %v", len(a.chunks), time.Since(began))
			}
		},
		"trickle": func(t *testing.T, c *client, _ answered) {
			began := time.Now()
			resp, err := c.get(t.Context(), pods)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			// The header's frame: the first byte is its length.
			var b [12]byte
			if _, err := io.ReadFull(resp.Body, b[:]); err != nil || time.Since(began) < 9*trickleEvery {
				t.Errorf("12 bytes after %v, %v", time.Since(began), err)
			}
		},
		"endless": func(t *testing.T, c *client, _ answered) {
			resp, err := c.get(t.Context(), pods)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			r, err := wire.NewReader(resp.Body, -1)
			for n := 0; n < 8<<20 && err == nil; {
				var item wire.Item
				item, err = r.Next()
				n += len(item.Chunk)
			}
			if err != nil {
				t.Errorf("it ends, with %v", err)
			}
		},
		"garbage": func(t *testing.T, c *client, _ answered) {
			if _, err := c.ask(t.Context(), pods); !errors.Is(err, wire.ErrMalformed) && !errors.Is(err, wire.ErrTruncated) {
				t.Errorf("got %v", err)
			}
		},
		"wrongnode": func(t *testing.T, c *client, _ answered) {
			if a := c.must(pods); a.node != "node-3" || len(a.chunks) == 0 {
				t.Errorf("it answers as %s", a.node)
			}
		},
		"version": func(t *testing.T, c *client, _ answered) {
			if _, err := c.ask(t.Context(), pods); err == nil || err.Error() != "status 404" {
				t.Errorf("got %v", err)
			}
		},
		"type": func(t *testing.T, c *client, _ answered) {
			if _, err := c.ask(t.Context(), pods); err == nil || err.Error() != "an answer of type text/html" {
				t.Errorf("got %v", err)
			}
		},
		"duplicate": func(t *testing.T, c *client, healthy answered) {
			if a := c.must(pods); len(a.chunks) != 2*len(healthy.chunks) || a.chunks[0].Header != a.chunks[1].Header {
				t.Errorf("%d chunks of %d", len(a.chunks), len(healthy.chunks))
			}
		},
		"shift:-5h0m0s": func(t *testing.T, c *client, healthy answered) {
			a := c.must(pods)
			for i := range a.chunks {
				if a.chunks[i].Block != healthy.chunks[i].Block-5*3600 || a.chunks[i].Pod != healthy.chunks[i].Pod {
					t.Fatalf("%+v, not five hours from %+v", a.chunks[i].Header, healthy.chunks[i].Header)
				}
			}
			for slot := range c.must(latest).slots {
				if slot > now-4*3600 {
					t.Errorf("newest slot %d", slot)
				}
			}
		},
		"size:10": func(t *testing.T, c *client, healthy answered) {
			names := map[model.PodRef]bool{}
			a := c.must(pods)
			for i := range a.chunks {
				names[a.chunks[i].Pod] = true
			}
			if len(a.chunks) != 10*len(healthy.chunks) || len(names) < 300 || a.bytes < 10*healthy.bytes {
				t.Errorf("%d chunks of %d pods, %d bytes", len(a.chunks), len(names), a.bytes)
			}
			// Steps, too: those of a mean come in two parts.
			resp, err := c.get(t.Context(), steps)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			r, err := wire.NewReader(resp.Body, -1)
			binned := 0
			for err == nil {
				var item wire.Item
				if item, err = r.Next(); item.Values != nil && item.Weights != nil {
					binned++
				}
			}
			if !errors.Is(err, io.EOF) || binned != len(a.chunks) {
				t.Errorf("%d of %d binned, %v", binned, len(a.chunks), err)
			}
		},
		"blackhole": func(t *testing.T, c *client, _ answered) {
			// The connection that was there, and a new one.
			for _, c := range []*client{c, f.client(t, 1)} {
				ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
				if _, err := c.ask(ctx, pods); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("got %v", err)
				}
				cancel()
			}
		},
	}
	for name, check := range cases {
		t.Run(name, func(t *testing.T) {
			c := f.client(t, 1)
			healthy := c.must(pods)
			fault, err := ParseFault(name)
			if err != nil || fault.String() != name {
				t.Fatalf("fault %v, %v", fault, err)
			}
			if err := f.SetFault([]string{"node-2"}, fault); err != nil {
				t.Fatal(err)
			}
			if s, _ := f.Status("node-2"); s.Fault != name {
				t.Errorf("status %+v", s)
			}
			check(t, c, healthy)
			if a := f.client(t, 0).must(latest); a.node != "node-1" {
				t.Errorf("the node beside it answers as %s", a.node)
			}
			if err := f.SetFault([]string{"node-2"}, Fault{Kind: None}); err != nil {
				t.Fatal(err)
			}
			if a := f.client(t, 1).must(pods); a.node != "node-2" || len(a.chunks) != len(healthy.chunks) {
				t.Errorf("afterwards %s has %d chunks of %d", a.node, len(a.chunks), len(healthy.chunks))
			}
		})
	}
}
