package sampler

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// fullEvery is the interval of the full form, in slots. Storage and network values change
	// slowly, and cost the kubelet as much as all other values together. All nodes use the same
	// slots, so that their values can be summed.
	fullEvery = 4
	// maxFailures caps the backoff. Each consecutive failure doubles the wait for the next full
	// form, up to 32 slots (8 min at 15 s).
	maxFailures = 4
)

// ErrLightOnly is wrapped in [Status.Err] while the full form fails and the light form works.
var ErrLightOnly = errors.New("the full form fails, the light one is used")

// A fullSchedule decides in which slots the full form is requested.
type fullSchedule struct {
	requested bool
	failures  int   // consecutive, while the light form worked; at most maxFailures
	skip      int   // turns to skip before the next request
	err       error // the latest of these failures
}

// due reports whether the slot with this number requests the full form. It must be called once per
// slot.
func (f *fullSchedule) due(number int64) bool {
	if f.requested && number%fullEvery != 0 {
		return false
	}
	if f.skip > 0 {
		f.skip--
		return false
	}
	return true
}

// record updates the backoff with the result of a request for the full form.
func (f *fullSchedule) record(err error) {
	if err == nil {
		*f = fullSchedule{requested: true}
		return
	}
	f.requested, f.err = true, err
	f.failures = min(f.failures+1, maxFailures)
	f.skip = 1<<(f.failures-1) - 1
}

// scrape fetches the slot's summary. It requests the full form if that is due, and the light form
// otherwise or as a fallback.
//
// Some kubelets omit all containers from the light form (feature gate PodAndContainerStatsFromCRI,
// before Kubernetes 1.36). For these, scrape requests the full form in every slot.
func (s *Sampler) scrape(ctx context.Context, slot int64) (kubelet.Response, error) {
	due := s.full.due(slot / int64(s.cfg.Resolution/time.Second))
	if due {
		if resp, err := s.fetchFull(ctx); err == nil || ctx.Err() != nil {
			return resp, err
		}
	}
	resp, err := s.fetch(ctx, kubelet.Light)
	switch {
	case err != nil && due:
		s.full.err = nil // the form may not be the cause
	case err != nil:
		s.full = fullSchedule{requested: true} // the kubelet fails for either form
	case !due && s.full.skip == 0 && lacksContainers(&resp.Scrape):
		if full, err := s.fetchFull(ctx); err == nil {
			return full, nil
		}
	}
	return resp, err
}

// fetchFull requests the full form, which hangs if one of the measured file systems hangs. Its
// timeout leaves about a third of the slot for the light form.
func (s *Sampler) fetchFull(ctx context.Context) (kubelet.Response, error) {
	limited, cancel := context.WithTimeout(ctx, s.cfg.Resolution*6/10)
	defer cancel()
	resp, err := s.fetch(limited, kubelet.Full)
	if !errors.Is(ctx.Err(), context.Canceled) {
		s.full.record(err)
	}
	return resp, err
}

// lacksContainers reports whether there are pods, and none of them has a container.
func lacksContainers(s *model.Scrape) bool {
	pods := false
	for i := range s.Groups {
		g := &s.Groups[i]
		if g.Pod == (model.PodRef{}) {
			continue
		}
		pods = true
		if g.Samples[len(g.Samples)-1].Name != "" {
			return false
		}
	}
	return pods
}
