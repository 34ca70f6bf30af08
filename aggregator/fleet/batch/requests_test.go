package batch

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A server responds to gathered requests after a second, and logs when it has received which.
type server struct {
	began time.Time

	mu  sync.Mutex
	log []string
}

type request struct {
	name string
	done chan struct{}
}

func (s *server) send(_ context.Context, all []request) {
	var names string
	for _, r := range all {
		names += r.name
	}
	s.mu.Lock()
	s.log = append(s.log, fmt.Sprintf("%s at %v", names, time.Since(s.began)))
	s.mu.Unlock()
	time.Sleep(time.Second)
	for _, r := range all {
		close(r.done)
	}
}

// A step is one action of a query.
type step func(context.Context, *server)

func gathers(name string, bytes int) step {
	return func(ctx context.Context, s *server) {
		r := request{name, make(chan struct{})}
		resume := Gather(ctx, r, bytes, s.send)
		<-r.done
		resume()
	}
}

func leaves(d time.Duration) step {
	return func(ctx context.Context, _ *server) {
		resume := Leave(ctx, 0)
		time.Sleep(d)
		resume()
	}
}

func computes(d time.Duration) step { return func(context.Context, *server) { time.Sleep(d) } }

func concurrently(steps ...step) step {
	return func(ctx context.Context, s *server) {
		g := NewGroup(ctx, 1)
		for _, run := range steps {
			g.Go(func() { run(ctx, s) })
		}
		g.Wait()
	}
}

func oncePerBatch(run step) step {
	return func(ctx context.Context, s *server) {
		_, _ = Share(ctx, "key", func() (bool, error) {
			run(ctx, s)
			return true, nil
		})
	}
}

func TestGather(t *testing.T) {
	a, b, c := gathers("a", 0), gathers("b", 0), gathers("c", 0)
	busy := [][]step{{computes(time.Second / 2)}}
	for name, tt := range map[string]struct {
		queries [][]step
		want    string
	}{
		"requests of all queries":       {[][]step{{a}, {b}, {c}}, "abc at 0s"},
		"a dependent request":           {[][]step{{a, c}, {b}}, "ab at 0s, c at 1s"},
		"concurrent requests":           {[][]step{{concurrently(a, b)}, {c}}, "abc at 0s"},
		"a query that computes":         {[][]step{{a}, {computes(time.Second / 2), b}}, "ab at 500ms"},
		"a slow query":                  {[][]step{{a}, {computes(3 * time.Second), b}}, "a at 1s, b at 3s"},
		"a query that awaits a request": {[][]step{{a}, {leaves(2 * time.Second), b}}, "ab at 2s"},
		"a request that takes long":     {[][]step{{a}, {leaves(time.Minute), b}}, "a at 5s, b at 1m0s"},
		"no room for more requests":     {[][]step{{gathers("a", maxPendingBytes)}, {b}, {c}}, "a at 0s, bc at 1s"},
		"shared work":                   {[][]step{{oncePerBatch(a), b}, {oncePerBatch(a), c}}, "a at 0s, bc at 1s"},
		"many queries that compute": {
			slices.Concat([][]step{{a}}, slices.Repeat(busy, 14), [][]step{{b}}), "ab at 7s",
		},
		"too many queries that compute": {
			slices.Concat([][]step{{computes(time.Second / 4), a}, {computes(time.Second / 4)}}, slices.Repeat(busy, 40), [][]step{{b}}),
			"a at 15.25s, b at 20.5s",
		},
		"too many requests": {
			slices.Repeat([][]step{{a}}, maxPending+1), strings.Repeat("a", maxPending) + " at 0s, a at 1s",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &server{began: time.Now()}
				var queries []Query
				for _, steps := range tt.queries {
					queries = append(queries, Query{Run: func(ctx context.Context) {
						for _, run := range steps {
							run(ctx, s)
						}
					}})
				}
				ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
				defer cancel()
				Run(ctx, queries)
				if got := strings.Join(s.log, ", "); got != tt.want {
					t.Errorf("sent %s; want %s", got, tt.want)
				}
			})
		})
	}
}
