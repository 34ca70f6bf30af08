package sampler

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeKubelet answers with what answer says, after delay.
type fakeKubelet struct {
	delay  time.Duration
	answer func(form kubelet.Form) ([]model.PodSamples, error)
	asked  []time.Time
	forms  []kubelet.Form
}

func (*fakeKubelet) Reuse([]byte) {}

func (f *fakeKubelet) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	f.asked, f.forms = append(f.asked, time.Now()), append(f.forms, form)
	select {
	case <-time.After(f.delay):
	case <-ctx.Done():
		kind := kubelet.Timeout
		if errors.Is(ctx.Err(), context.Canceled) {
			kind = kubelet.Canceled
		}
		return kubelet.Response{Form: form}, &kubelet.Error{Kind: kind, Err: ctx.Err()}
	}
	groups, err := f.answer(form)
	return kubelet.Response{Form: form, Status: 200, Scrape: model.Scrape{Groups: groups}}, err
}

// fakeRing keeps what it is given.
type fakeRing struct {
	slots  []int64
	last   model.Scrape
	missed map[int64]string
	err    error
}

func (f *fakeRing) Append(slot int64, s *model.Scrape) error {
	f.slots, f.last = append(f.slots, slot), *s
	return f.err
}
func (f *fakeRing) Miss(slot int64, why string) { f.missed[slot] = why }

func (f *fakeRing) Chunks(_ context.Context, q model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if len(f.slots) == 0 || q.Pods {
			return
		}
		slot := f.slots[len(f.slots)-1]
		b := chunk.NewBuilder(chunk.Header{Block: model.BlockOf(slot), Resolution: 15 * time.Second})
		err := b.Append(slot, f.last.Groups[0].Samples)
		yield(b.AppendChunk(nil), err)
	}
}

func (f *fakeRing) Latest() (int64, model.Scrape, bool) {
	if len(f.slots) == 0 {
		return 0, model.Scrape{}, false
	}
	return f.slots[len(f.slots)-1], f.last, true
}

// now is a sample that was measured this moment.
func now() []model.PodSamples { return group(time.Now().Unix(), 5e6, 1e9) }

func group(measured int64, cpu, total uint64) []model.PodSamples {
	s := model.Sample{Start: 1000}
	s.Set(model.Measured, uint64(measured))
	s.Set(model.CPU, cpu)
	s.Set(model.CPUTotal, total)
	return []model.PodSamples{{Samples: []model.Sample{s}}}
}

func good(kubelet.Form) ([]model.PodSamples, error) { return now(), nil }

func newTest(k *fakeKubelet, r *fakeRing, log *slog.Logger) *Sampler {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if r.missed == nil {
		r.missed = map[int64]string{}
	}
	return New(Config{Node: "node-1", Resolution: 15 * time.Second}, k, r, log, prometheus.NewRegistry())
}

// runFor runs the sampler for so long.
func runFor(t *testing.T, s *Sampler, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	s.Run(ctx)
}

func TestRunSamplesEverySlotOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, r := &fakeKubelet{answer: good}, &fakeRing{}
		s := newTest(k, r, nil)
		runFor(t, s, 10*time.Minute)
		if n := len(r.slots); n < 40 || n > 41 {
			t.Fatalf("%d slots in ten minutes", n)
		}
		phase := Phase("node-1", 15*time.Second)
		for i, slot := range r.slots[1:] {
			if slot != r.slots[i]+15 {
				t.Errorf("slot %d after %d", slot, r.slots[i])
			}
			if got := k.asked[i+1].Sub(time.Unix(slot, 0)); got != phase {
				t.Errorf("slot %d was asked at phase %v, want %v", slot, got, phase)
			}
		}
		full := 0
		for _, f := range k.forms {
			if f == kubelet.Full {
				full++
			}
		}
		if k.forms[0] != kubelet.Full || full < 10 || full > 12 {
			t.Errorf("%d of %d were full: %v", full, len(k.forms), k.forms)
		}
	})
}

// A kubelet that lately was slow is asked earlier, but not by more than a fifth of the slot.
func TestSlowKubelet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := map[kubelet.Form]time.Duration{}
		k, r := &fakeKubelet{answer: func(f kubelet.Form) ([]model.PodSamples, error) {
			time.Sleep(takes[f])
			return now(), nil
		}}, &fakeRing{}
		s := newTest(k, r, nil)
		phase := Phase("node-1", 15*time.Second)
		for _, c := range []struct{ full, light, earlier time.Duration }{
			{0, 0, 0},
			{2 * time.Second, 200 * time.Millisecond, 2 * time.Second},
			{2 * time.Second, 8 * time.Second, 3 * time.Second},
			{0, 0, 0},
		} {
			takes[kubelet.Full], takes[kubelet.Light] = c.full, c.light
			runFor(t, s, 3*time.Minute)
			last := k.asked[len(k.asked)-1]
			if got, want := last.Sub(time.Unix(r.slots[len(r.slots)-1], 0)), phase-c.earlier; got != want {
				t.Errorf("%+v: asked %v after the slot's start, want %v", c, got, want)
			}
		}
	})
}

// Nodes are sampled in the half second before aggregators ask.
func TestPhaseIsLate(t *testing.T) {
	const slot = 15 * time.Second
	var buckets [10]int
	for i := range 5000 {
		p := Phase(strings.Repeat("n", i%50)+string(rune('a'+i%26))+strings.Repeat("x", i/50), slot)
		if left := time.Duration(model.Due(0, slot).UnixNano()) - p; left <= 0 || left > time.Second/2 {
			t.Fatalf("phase %v, %v before aggregators ask", p, left)
		}
		buckets[(p-slot*57/100)*10/(slot/50)]++
	}
	for i, n := range buckets {
		if n < 250 {
			t.Errorf("only %d of 5000 nodes in part %d: %v", n, i, buckets)
		}
	}
}

// The reason for missing samples is reported only for slots that should have some.
func TestKubeletFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer := good
		k := &fakeKubelet{answer: func(f kubelet.Form) ([]model.PodSamples, error) { return answer(f) }}
		s := newTest(k, &fakeRing{}, nil)
		begin := time.Now().Unix()
		expect := func(when string, to, newest int64, silent bool) {
			t.Helper()
			if got, why := s.KubeletFailure(begin + to); got != newest || (why != nil) != silent {
				t.Errorf("%s, up to second %d: newest %d, %v", when, to, got, why)
			}
		}
		expect("at the start", 0, 0, true)
		_ = s.Sample(t.Context(), begin)
		expect("with a sample", 100, begin, false)
		time.Sleep(15 * time.Second)
		answer = func(kubelet.Form) ([]model.PodSamples, error) { return nil, errors.New("down") }
		_ = s.Sample(t.Context(), begin+15)
		expect("without the next one", 14, begin, false)
		expect("without the next one", 15, begin, true)
		time.Sleep(15 * time.Second)
		answer = good
		_ = s.Sample(t.Context(), begin+30)
		expect("with the one after", 30, begin+30, false)
	})
}

// A kubelet that hangs costs its slots and nothing else, and is asked again.
func TestRunGoesOnAfterFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		k, r := &fakeKubelet{answer: good, delay: time.Hour}, &fakeRing{}
		s := newTest(k, r, slog.New(slog.NewTextHandler(&lines, nil)))
		runFor(t, s, 5*time.Minute)
		if s.Ready() == nil || len(r.missed) < 18 || len(r.slots) != 0 {
			t.Errorf("ready %v, %d missed, %d stored", s.Ready(), len(r.missed), len(r.slots))
		}
		k.delay = 0
		runFor(t, s, time.Minute)
		if s.Ready() != nil || len(r.slots) < 3 {
			t.Errorf("after recovery: ready %v, %d stored", s.Ready(), len(r.slots))
		}
		if n := strings.Count(lines.String(), "\n"); n != 2 {
			t.Errorf("%d log lines, want one for the failure and one for the recovery:\n%s", n, &lines)
		}
	})
}

func TestStoppingIsNoFailure(t *testing.T) {
	k, r := &fakeKubelet{answer: good, delay: time.Hour}, &fakeRing{}
	s := newTest(k, r, nil)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Sample(ctx, 1500); !errors.Is(err, context.Canceled) || len(r.missed) != 0 || s.Status().Err != nil {
		t.Errorf("error %v, missed %v, status %v", err, r.missed, s.Status().Err)
	}
}

// A kubelet that answers, but has stopped measuring, is said to be failing.
func TestOldAnswersAreAFailure(t *testing.T) {
	k := &fakeKubelet{answer: func(kubelet.Form) ([]model.PodSamples, error) { return group(1000, 1, 1), nil }}
	r := &fakeRing{}
	s := newTest(k, r, nil)
	err := s.Sample(t.Context(), 1500)
	if err == nil || s.Status().Err == nil || s.Ready() == nil || r.missed[1500] == "" || len(r.slots) != 0 {
		t.Errorf("error %v, status %v, ready %v, missed %v", err, s.Status().Err, s.Ready(), r.missed)
	}
}

func TestSaysWhatWasNotStored(t *testing.T) {
	k, r := &fakeKubelet{answer: func(kubelet.Form) ([]model.PodSamples, error) { return group(1500, 1, 1), nil }}, &fakeRing{err: errors.New("disk full")}
	if err := newTest(k, r, nil).Sample(t.Context(), 1500); err == nil || !strings.Contains(err.Error(), "disk full") {
		t.Errorf("error %v", err)
	}
}

// After a restart of the agent the ring's last slot is what it compares with.
func TestGoesOnFromTheRing(t *testing.T) {
	r := &fakeRing{slots: []int64{2985}, last: model.Scrape{Groups: group(2980, 7e6, 1e9)}}
	k := &fakeKubelet{answer: func(kubelet.Form) ([]model.PodSamples, error) { return group(2995, 0, 1e9+15e6), nil }}
	if err := newTest(k, r, nil).Sample(t.Context(), 3000); err != nil {
		t.Fatal(err)
	}
	if cpu, _ := r.last.Groups[0].Samples[0].Get(model.CPU); cpu != 1e6 {
		t.Errorf("cpu is %d, and by the ring's last slot 1000000", cpu)
	}
}
