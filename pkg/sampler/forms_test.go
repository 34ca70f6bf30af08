package sampler

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// formKubelet answers each form after so long, with that error if it is not nil.
type formKubelet struct {
	took   map[kubelet.Form]time.Duration
	fail   map[kubelet.Form]error
	groups func(kubelet.Form) []model.PodSamples
	asked  []string // of each slot: "full", "light", "full light"
}

func (*formKubelet) Reuse([]byte) {}

func (k *formKubelet) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	k.asked[len(k.asked)-1] += " " + form.String()
	answer := kubelet.Response{Form: form}
	select {
	case <-time.After(k.took[form]):
	case <-ctx.Done():
		return answer, &kubelet.Error{Kind: kubelet.Timeout, Err: ctx.Err()}
	}
	if err := k.fail[form]; err != nil {
		return answer, err
	}
	answer.Status, answer.Scrape.Groups = 200, k.groups(form)
	return answer, nil
}

// sampleSlots samples the slots from number first to last, and returns how many failed.
func (k *formKubelet) sampleSlots(t *testing.T, s *Sampler, first, last int64) (failed int) {
	t.Helper()
	for number := first; number <= last; number++ {
		k.asked = append(k.asked, fmt.Sprint(number, ":"))
		began := time.Now()
		if s.Sample(t.Context(), number*15) != nil {
			failed++
		}
		if took := time.Since(began); took >= 15*time.Second {
			t.Errorf("slot %d took %v", number, took)
		}
		time.Sleep(15*time.Second - time.Since(began))
	}
	return failed
}

// Whatever is wrong with the full form, each slot has CPU and memory, and it is asked
// for less and less often.
func TestLightFormWhenFullFails(t *testing.T) {
	for name, c := range map[string]struct {
		took time.Duration
		kind kubelet.Kind
	}{
		"an HTTP error":     {0, kubelet.Failed},
		"it hangs":          {time.Hour, ""},
		"too large":         {0, kubelet.TooLarge},
		"truncated":         {0, kubelet.Truncated},
		"malformed":         {0, kubelet.Malformed},
		"closed connection": {0, kubelet.Unreachable},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				k := &formKubelet{
					took:   map[kubelet.Form]time.Duration{kubelet.Full: c.took, kubelet.Light: 4 * time.Second},
					fail:   map[kubelet.Form]error{kubelet.Full: &kubelet.Error{Kind: c.kind, Err: errors.New("the cause")}},
					groups: func(kubelet.Form) []model.PodSamples { return now() },
				}
				r := &fakeRing{missed: map[int64]string{}}
				s := newTest(&fakeKubelet{}, r, slog.New(slog.NewTextHandler(&log, nil)))
				s.kubelet = k
				first := time.Now().Unix() / 15 // a multiple of 4
				if failed := k.sampleSlots(t, s, first, first+100); failed > 0 || len(r.slots) != 101 {
					t.Errorf("%d slots failed, %d are stored: %v", failed, len(r.slots), r.missed)
				}
				var full []int64
				for i, asked := range k.asked {
					if strings.Contains(asked, "full") {
						full = append(full, int64(i))
					}
				}
				if got := fmt.Sprint(full); got != "[0 4 12 28 60 92]" {
					t.Errorf("the full form was asked for in slots %v", got)
				}
				if err := s.Status().Err; !errors.Is(err, ErrLightOnly) {
					t.Errorf("status says %v", err)
				}

				k.took[kubelet.Full], k.fail = 0, nil
				k.sampleSlots(t, s, first+101, first+130)
				if k.asked[124] != fmt.Sprint(first+124, ": full") || k.asked[128] != fmt.Sprint(first+128, ": full") || s.Status().Err != nil {
					t.Errorf("after it was mended: asked %q, status %v", k.asked[101:], s.Status().Err)
				}
				if n := strings.Count(log.String(), "\n"); n != 2 {
					t.Errorf("%d log lines, want one for the failure and one for the recovery:\n%s", n, &log)
				}
			})
		})
	}
}

// While nothing works, nothing is learnt about the full form: it is asked for as soon
// as the kubelet is back.
func TestFullFormAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gone := &kubelet.Error{Kind: kubelet.Unreachable, Err: errors.New("connection refused")}
		k := &formKubelet{
			fail:   map[kubelet.Form]error{kubelet.Full: gone, kubelet.Light: gone},
			groups: func(kubelet.Form) []model.PodSamples { return now() },
		}
		r := &fakeRing{}
		s := newTest(&fakeKubelet{}, r, nil)
		s.kubelet = k
		first := time.Now().Unix() / 15
		if failed := k.sampleSlots(t, s, first, first+41); failed != 42 || !strings.Contains(r.missed[first*15], "refused") || errors.Is(s.Status().Err, ErrLightOnly) {
			t.Errorf("%d slots failed, the first for %q; status %v", failed, r.missed[first*15], s.Status().Err)
		}
		k.fail = nil
		if failed := k.sampleSlots(t, s, first+42, first+44); failed != 0 || k.asked[44] != fmt.Sprint(first+44, ": full") || s.Status().Err != nil {
			t.Errorf("%d slots failed, asked %q; status %v", failed, k.asked[42:], s.Status().Err)
		}
	})
}

// A slot in which both forms failed says nothing about the full one.
func TestOneFailureIsNotTheForms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := &kubelet.Error{Kind: kubelet.Truncated, Err: errors.New("restarting")}
		k := &formKubelet{
			fail:   map[kubelet.Form]error{kubelet.Full: busy, kubelet.Light: busy},
			groups: func(kubelet.Form) []model.PodSamples { return now() },
		}
		s := newTest(&fakeKubelet{}, &fakeRing{}, nil)
		s.kubelet = k
		first := time.Now().Unix() / 15
		k.sampleSlots(t, s, first, first)
		k.fail = nil
		if failed := k.sampleSlots(t, s, first+1, first+1); failed != 0 || s.Status().Err != nil {
			t.Errorf("%d slots failed; status %v", failed, s.Status().Err)
		}
	})
}

// A light answer that has pods but no containers is not used if there is a full one.
func TestLightFormWithoutContainers(t *testing.T) {
	sample := func(name string) (s model.Sample) {
		s = now()[0].Samples[0]
		s.Name = name
		return s
	}
	pod := model.PodRef{Namespace: "shop", Name: "cart", UID: "u"}
	both := []model.Sample{sample(""), sample("app")}
	for name, c := range map[string]struct {
		light, full []model.Sample // of the pod
		fails       bool           // the full form
		containers  int
		asked       string // in slots 0 to 4
	}{
		"no containers":                {both[:1], both, false, 5, "full, light full, light full, light full, full"},
		"containers":                   {both, both, false, 5, "full, light, light, light, full"},
		"no pods at all":               {nil, nil, false, 0, "full, light, light, light, full"},
		"none, and the full one fails": {both[:1], both, true, 0, "full light, light full, light, light, light full"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := &formKubelet{groups: func(form kubelet.Form) []model.PodSamples {
					groups, samples := now(), c.light
					if form == kubelet.Full {
						samples = c.full
					}
					if samples != nil {
						g := model.PodSamples{Pod: pod}
						for _, s := range samples {
							s.Set(model.Measured, uint64(time.Now().Unix()))
							g.Samples = append(g.Samples, s)
						}
						groups = append(groups, g)
					}
					return groups
				}}
				if c.fails {
					k.fail = map[kubelet.Form]error{kubelet.Full: &kubelet.Error{Kind: kubelet.Failed, Err: errors.New("no")}}
				}
				s := newTest(&fakeKubelet{}, &fakeRing{}, nil)
				s.kubelet = k
				r := &containerCounter{fakeRing: fakeRing{missed: map[int64]string{}}}
				s.ring = r
				first := time.Now().Unix() / 15
				if failed := k.sampleSlots(t, s, first, first+4); failed > 0 || r.containers != c.containers {
					t.Errorf("%d slots failed, %d containers stored, want %d", failed, r.containers, c.containers)
				}
				asked := make([]string, len(k.asked))
				for i, a := range k.asked {
					_, asked[i], _ = strings.Cut(a, ": ")
				}
				if got := strings.Join(asked, ", "); got != c.asked {
					t.Errorf("asked %q, want %q", got, c.asked)
				}
			})
		})
	}
}

// containerCounter is a ring that counts the containers it gets.
type containerCounter struct {
	fakeRing
	containers int
}

func (r *containerCounter) Append(slot int64, s *model.Scrape) error {
	for _, g := range s.Groups {
		for i := range g.Samples {
			if g.Samples[i].Name != "" {
				r.containers++
			}
		}
	}
	return r.fakeRing.Append(slot, s)
}
