package peer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A jobRing has a new pod at a fixed interval. It counts the pods that it has listed.
type jobRing struct {
	Ring
	from, to, every int64
	listed          int
}

func (r *jobRing) Pods(_ context.Context, q model.Query) (pods []model.PodRef, _ error) {
	for at := max(q.From, r.from); at <= min(q.To, r.to); at++ {
		if at%r.every == 0 {
			pods = append(pods, model.PodRef{Namespace: "batch", Name: fmt.Sprintf("job-%050d", at)})
		}
	}
	r.listed += len(pods)
	return pods, nil
}

func TestListOfAllPodsIsBounded(t *testing.T) {
	const day, now = 86400, 100 * 86400
	for name, tt := range map[string]struct {
		every           int64
		pods, maxListed int
		stop, err       error
	}{
		"fits":      {every: 600, pods: 14*144 + 2, maxListed: 14*144 + 2},
		"too long":  {every: 1, maxListed: 60_000, err: errLongList},
		"no memory": {every: 1, maxListed: listStep, stop: errMemory, err: errMemory},
	} {
		t.Run(name, func(t *testing.T) {
			r := &jobRing{from: now - 14*day - 600, to: now, every: tt.every}
			p := server{cfg: Config{Retention: 14 * day * time.Second}, ring: r}
			pods, err := p.allPods(t.Context(), now, func() error { return tt.stop })
			if len(pods) != tt.pods || r.listed > tt.maxListed || !errors.Is(err, tt.err) {
				t.Errorf("got %d pods after reading %d, %v; want %+v", len(pods), r.listed, err, tt)
			}
		})
	}
}
