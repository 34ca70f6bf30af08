package api

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// rareSlots is how many slots back to search for metrics that are read only in every
	// fourth slot. It covers two such reads, because one may fail.
	rareSlots = 8
	// resourceTimeout limits the time to read the ring. Prometheus' default scrape timeout
	// is 10 s.
	resourceTimeout = 5 * time.Second
)

// A ResourceConfig configures [Resource].
type ResourceConfig struct {
	Node       string
	Resolution time.Duration
	// KubePrometheus is [exposition.Target.KubePrometheus].
	KubePrometheus bool
	// KubeletFailure reports kubelet failures. It may be nil.
	KubeletFailure peer.KubeletFailure
}

// Resource returns the handler of /metrics/resource. It serves the node's newest samples
// in the format of the kubelet's route of the same name. If no sample is recent enough,
// it responds with 503 and the reason.
func Resource(cfg ResourceConfig, r peer.Ring, log *slog.Logger) http.Handler {
	reading := obs.NewTransitionLog(log, "ring for Prometheus")
	return obs.LimitScrapes(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		ctx, cancel := context.WithTimeout(req.Context(), resourceTimeout)
		defer cancel()
		now := time.Now()
		n := exposition.NewNewest(exposition.Target{Node: cfg.Node, KubePrometheus: cfg.KubePrometheus})
		failed := cfg.read(ctx, r, now, n)
		if req.Context().Err() != nil {
			return // the client has disconnected
		}
		reading.Set(failed)
		newest, why := cfg.KubeletFailure.Until(now.Unix())
		if n.Slot() < cfg.oldest(now) {
			http.Error(w, absent(newest, cmp.Or(why, failed)), http.StatusServiceUnavailable)
			return
		}
		n.Failing = why != nil
		promhttp.HandlerFor(n, promhttp.HandlerOpts{EnableOpenMetrics: true}).ServeHTTP(w, req)
	}))
}

// oldest returns the oldest slot that is still visible, by the same rule as in
// aggregators.
func (cfg *ResourceConfig) oldest(now time.Time) int64 {
	return model.NewestVisibleSlot(now, cfg.Resolution) - model.StaleSlots*int64(cfg.Resolution/time.Second)
}

// read adds the recent slots to n. It continues after an error, and returns the first
// one.
func (cfg *ResourceConfig) read(ctx context.Context, r peer.Ring, now time.Time, n *exposition.Newest) (failed error) {
	from, to := cfg.oldest(now)-rareSlots*int64(cfg.Resolution/time.Second), now.Unix()
	var d chunk.Decoder
	for _, q := range []model.Query{{}, {Pods: true}, {Pods: true, Volumes: true}} {
		q.From, q.To, q.Metrics = from, to, model.AllMetrics
		add := n.Add
		if q.Volumes {
			add = n.AddVolume
		}
		for b, err := range r.Chunks(ctx, q) {
			var c chunk.Chunk
			if err == nil {
				c, err = chunk.Parse(b)
			}
			if err != nil {
				failed = cmp.Or(failed, err)
				continue
			}
			for d.Reset(c); d.Next(); {
				if row := d.Row(); row.Slot >= from && row.Slot <= to {
					add(c.Pod, row.Slot, &row.Sample)
				}
			}
			failed = cmp.Or(failed, d.Err())
		}
	}
	return failed
}

// absent explains why no samples are served. newest is the slot of the newest sample in
// Unix seconds, or 0 if there is none.
func absent(newest int64, why error) string {
	text := "There is no sample yet"
	if newest != 0 {
		text = fmt.Sprintf("The newest sample, of %s, is too old to be shown as new", time.Unix(newest, 0).UTC().Format(time.RFC3339))
	}
	if why == nil {
		return text + "; see /debug/summary of this agent."
	}
	return text + ": " + sentence(why.Error())
}
