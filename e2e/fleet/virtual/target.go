package virtual

import (
	"math"
	"net/netip"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// MetricsPort and MetricsPortName describe the port of an [Endpoint], which belongs to a pod's first container.
	MetricsPort, MetricsPortName = 9090, "metrics"
	// scrapeInterval is the default of aggregators.
	scrapeInterval = 30 * time.Second
	// scrapeDuration is made up.
	scrapeDuration = 4 * time.Millisecond
)

// An Endpoint describes the metrics of a Deployment's pods. Their series follow from it and not from the lists of
// targets, so that the past is the same before and after an aggregator has sent its first list.
type Endpoint struct {
	// Job and Service are the values of those labels. Service is empty for a PodMonitor.
	Job, Service string
	Series       []Exposed
}

// An Exposed is a series of an [Endpoint]. Its value is Base + PerSecond × the seconds since the pod's first scrape.
type Exposed struct {
	Metric targets.Metric
	// Labels has neither the metric name nor the target's labels.
	Labels          labels.Labels
	Base, PerSecond float64
}

// A target is a present or former pod with an endpoint.
type target struct {
	pod      Resident
	endpoint *Endpoint
	endMs    int64 // when the pod was replaced, in Unix milliseconds
}

// targetsOf returns the targets of a node, from the start of its history until the end of a block.
func targetsOf(r *ring, block int64) (all []target) {
	deployments := r.cast.cfg.Deployments
	if len(deployments) == 0 {
		return nil
	}
	oldest := r.oldest(block - r.seconds()) // The newest sample may still be in the previous block.
	for place, p := range r.cast.parts[r.node] {
		endpoint := deployments[p.deployment].Endpoint
		if endpoint == nil {
			continue
		}
		endMs := int64(math.MaxInt64)
		for slot := block + model.BlockSeconds; slot >= oldest; {
			pod := r.cast.resident(r.node, place, slot)
			all = append(all, target{pod: pod, endpoint: endpoint, endMs: endMs})
			slot = model.SlotOf(time.Unix(pod.Start-1, 0), r.cast.cfg.Resolution)
			endMs = 1000 * (slot + r.seconds())
		}
	}
	return all
}

// labels returns the labels that a monitor without relabelling gives the target.
func (t *target) labels() labels.Labels {
	return labels.FromStrings(
		model.NamespaceLabel, t.pod.Namespace, model.PodLabel, t.pod.Name, model.ContainerLabel, t.pod.Containers[0],
		targets.JobLabel, t.endpoint.Job, "service", t.endpoint.Service, "endpoint", MetricsPortName,
		"instance", netip.AddrPortFrom(t.pod.IP, MetricsPort).String(),
	).WithoutEmpty()
}

// exposed returns the series that a scrape of the target finds.
func (t *target) exposed() []Exposed {
	if t.pod.Unhealthy {
		return nil
	}
	return t.endpoint.Series
}

// formulas returns the target's series, including those that describe each scrape.
func (t *target) formulas() (all []formula) {
	own := t.labels()
	// The delay lets the pod reach the agent's list first.
	first := targets.NextScrape(t.pod.UID, scrapeInterval, time.Unix(t.pod.Start, 0).Add(scrapeInterval))
	b := labels.NewBuilder(own)
	add := func(e Exposed) {
		b.Reset(own)
		b.Set(model.NameLabel, e.Metric.Name)
		e.Labels.Range(func(l labels.Label) { b.Set(l.Name, l.Value) })
		all = append(all, formula{
			labels: b.Labels(), source: labelled.Scrape, base: e.Base, perSecond: e.PerSecond,
			firstMs: first.UnixMilli(), endMs: t.endMs, stepMs: scrapeInterval.Milliseconds(),
		})
	}
	for _, e := range t.exposed() {
		add(e)
	}
	samples := float64(len(t.exposed()))
	values := map[string]float64{targets.ScrapeDuration: scrapeDuration.Seconds(), targets.SamplesScraped: samples, targets.SamplesKept: samples}
	if !t.pod.Unhealthy {
		values[targets.Up] = 1
	}
	for _, m := range targets.ScrapeMetrics() {
		add(Exposed{Metric: m, Base: values[m.Name]})
	}
	return all
}
