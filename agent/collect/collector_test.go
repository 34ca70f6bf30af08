package collect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// epoch is the time at which synctest starts, in Unix seconds.
const epoch = 946684800

// A fake is a source that is read 4 s into each interval of 15 s.
type fake struct {
	name labelled.Source
	read func(context.Context, *Samples) error
}

func (f fake) Spec() Spec {
	return Spec{Name: f.name, Interval: 15 * time.Second, Phase: 4 * time.Second, Timeout: 5 * time.Second}
}

func (f fake) Read(ctx context.Context, out *Samples) error { return f.read(ctx, out) }

func load(_ context.Context, out *Samples) error {
	out.Add("node_load1", 1)
	return nil
}

// A recorder describes each batch as its period, and its error or the times of its samples.
type recorder struct {
	mu      sync.Mutex
	batches map[labelled.Source][]string
}

func (r *recorder) Append(b labelled.Batch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	text := fmt.Sprintf("%d-%d", b.Period.From-epoch, b.Period.To-epoch)
	for _, s := range b.Samples {
		text += fmt.Sprintf(" at %v", float64(s.T-epoch*1000)/1000)
	}
	if b.Err != nil {
		text += " " + b.Err.Error()
	}
	r.batches[b.Source] = append(r.batches[b.Source], text)
}

func (r *recorder) expect(t *testing.T, source labelled.Source, want ...string) {
	t.Helper()
	if got := r.batches[source]; !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", source, got, want)
	}
}

func newCollector(cfg Config, sources ...Source) (*Collector, *recorder, *prometheus.Registry) {
	r, reg := &recorder{batches: map[labelled.Source][]string{}}, prometheus.NewRegistry()
	return New(cfg, sources, r, slog.New(slog.DiscardHandler), reg), r, reg
}

func runFor(t *testing.T, c *Collector, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	c.Run(ctx)
}

func TestSchedule(t *testing.T) {
	for start, first := range map[time.Duration]string{0: "4", 10 * time.Second: "11", 14 * time.Second: "14.5"} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(start)
			c, r, _ := newCollector(Config{}, fake{labelled.Proc, load})
			runFor(t, c, 40*time.Second-start)
			r.expect(t, labelled.Proc, "0-15 at "+first, "15-30 at 19", "30-45 at 34")
		})
	}
}

func TestCollectReadsEachIntervalOnce(t *testing.T) {
	c, r, _ := newCollector(Config{}, fake{labelled.Proc, load})
	for _, second := range []int64{1, 6, 16} {
		c.Collect(t.Context(), time.Unix(epoch+second, 0))
	}
	r.expect(t, labelled.Proc, "0-15 at 1", "15-30 at 16")
}

func TestFailures(t *testing.T) {
	tests := map[string]func(context.Context) error{
		"refused":                   func(context.Context) error { return errors.New("refused") },
		"panic: malformed":          func(context.Context) error { panic("malformed") },
		"context deadline exceeded": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	}
	for want, fail := range tests {
		synctest.Test(t, func(t *testing.T) {
			c, r, _ := newCollector(Config{}, fake{labelled.Proc, func(ctx context.Context, out *Samples) error {
				if out.Add("node_load1", 1); out.Time().Unix() < epoch+15 {
					return fail(ctx)
				}
				return nil
			}})
			runFor(t, c, 29*time.Second)
			r.expect(t, labelled.Proc, "0-15 "+want, "15-30 at 19")
		})
	}
}

func TestHungSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		release := make(chan struct{})
		c, r, _ := newCollector(Config{}, fake{labelled.Proc, load}, fake{labelled.Host, func(_ context.Context, out *Samples) error {
			calls.Add(1)
			<-release
			out.Add("node_network_up", 1)
			return nil
		}})
		runFor(t, c, 44*time.Second) // returns although the source does not
		if calls.Load() != 1 {
			t.Errorf("the source was called %d times", calls.Load())
		}
		close(release)
		runFor(t, c, 10*time.Second)
		r.expect(t, labelled.Proc, "0-15 at 4", "15-30 at 19", "30-45 at 34", "45-60 at 49")
		r.expect(t, labelled.Host, "0-15 no result within 5s", "15-30 "+errHung.Error(), "30-45 "+errHung.Error(), "45-60 at 49")
	})
}

func TestStopIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, r, _ := newCollector(Config{}, fake{labelled.Proc, func(ctx context.Context, _ *Samples) error { <-ctx.Done(); return ctx.Err() }})
		runFor(t, c, 5*time.Second)
		r.expect(t, labelled.Proc)
	})
}

func TestStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, reg := newCollector(Config{MaxSeries: 1},
			fake{labelled.Proc, func(_ context.Context, out *Samples) error {
				time.Sleep(2 * time.Second)
				out.Add("node_load1", 1)
				out.Add("node_load5", 1)
				out.Omit(errors.New("vmstat: malformed"))
				return nil
			}},
			fake{labelled.Host, func(context.Context, *Samples) error { return errors.New("not mounted") }})
		c.Collect(t.Context(), time.Now())
		want := []string{
			"A part of the source proc is missing: vmstat: malformed.",
			"The source proc exceeds its budget, so it lacks node_load5. Raise --max-series.",
			"The source host cannot be read: not mounted.",
		}
		if got := c.Page().Data().(page).Problems; !slices.Equal(got, want) {
			t.Errorf("got problems %q, want %q", got, want)
		}
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, f := range families {
			host, proc := f.Metric[0].GetGauge().GetValue(), f.Metric[1].GetGauge().GetValue()
			got = append(got, fmt.Sprintln(strings.TrimPrefix(f.GetName(), "rollcall_source_"), host, proc))
		}
		if want := "dropped_metrics 0 1\nduration_seconds 0 2\nseries 0 1\nsuccess 0 1\n"; strings.Join(got, "") != want {
			t.Errorf("got metrics %q, want %q", got, want)
		}
	})
}

// A stopwatch records when the batch of each source is stored.
type stopwatch map[labelled.Source]time.Duration

func (s stopwatch) Append(b labelled.Batch) { s[b.Source] = time.Since(time.Unix(epoch+4, 0)) }

func TestBatchesAreStoredTogetherUnlessOneIsSlow(t *testing.T) {
	for takes, want := range map[time.Duration]time.Duration{time.Millisecond: time.Millisecond, time.Second: gatherFor} {
		synctest.Test(t, func(t *testing.T) {
			slower := fake{labelled.Host, func(context.Context, *Samples) error {
				time.Sleep(takes)
				return nil
			}}
			stored := stopwatch{}
			c := New(Config{}, []Source{fake{labelled.Proc, load}, slower}, stored, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
			runFor(t, c, 10*time.Second)
			if stored[labelled.Proc] != want || stored[labelled.Host] != takes {
				t.Errorf("beside a reading of %v, the batches were stored after %v", takes, stored)
			}
		})
	}
}
