package story

import (
	"cmp"
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// The metrics of an [Application].
const (
	RequestsMetric = "http_requests_total"
	DurationMetric = "http_request_duration_seconds"
)

// A handler describes the HTTP requests that each pod of a revision serves at one path.
type handler struct {
	path string
	// perSecond is the usual rate of requests, and failing the share of them that fail.
	perSecond, failing float64
	// median is that of the durations of the successful requests, in seconds. Their distribution is log-normal.
	median float64
	// From the time outage on, the share failingInOutage of the other requests fails too. outage is 0 without one.
	outage          int64
	failingInOutage float64
}

// A bucket is one of the histogram of durations. label is its bound as Prometheus stores it.
type bucket struct {
	bound float64 // seconds
	label string
}

func buckets() []bucket {
	return []bucket{{0.025, "0.025"}, {0.05, "0.05"}, {0.1, "0.1"}, {0.25, "0.25"}, {0.5, "0.5"}, {1, "1.0"}, {2.5, "2.5"}}
}

// shareWithin returns the share of the successful requests that take at most some seconds.
func (h handler) shareWithin(seconds float64) float64 {
	const sigma = 0.6 // The 99th percentile is four times the median.
	return math.Erfc(-math.Log(seconds/h.median)/sigma/math.Sqrt2) / 2
}

// An Application is a pod that serves metrics. It is immutable.
type Application struct {
	model.PodRef
	// Workload is also the value of the pod's label app.
	Workload, Container, IP string
	// From and To are the period in which the pod is an endpoint of its Service.
	From, To int64

	container *container
	handlers  []handlerLoad
}

// A handlerLoad has the requests of one handler in one pod.
type handlerLoad struct {
	path string
	// succeeded has the successful requests of each bucket alone. A load's cores are requests per second here.
	succeeded []load
	failed    load
	// outage and failingInOutage are as in [handler].
	outage          int64
	failingInOutage float64
}

// Applications returns the pods with metrics that the node ever has.
func (n *Node) Applications() (all []*Application) {
	for _, p := range n.pods {
		if len(p.revision.handlers) > 0 {
			all = append(all, p.application())
		}
	}
	return all
}

func (p *pod) application() *Application {
	c := p.containers[0]
	a := &Application{
		PodRef: p.podRef(), Workload: p.workload.Name, Container: c.name, IP: p.ip(),
		From: c.runs[0].start, To: min(p.stopped, p.evicted, p.deleted), container: c,
	}
	for _, h := range p.revision.handlers {
		a.handlers = append(a.handlers, p.loadOf(h))
	}
	return a
}

func (p *pod) loadOf(h handler) handlerLoad {
	own := p.containers[0].load
	requests := func(share float64, name string) load {
		return load{cores: share * h.perSecond, daily: own.daily, peak: own.peak, seed: hash(p.UID, h.path, name)}
	}
	l := handlerLoad{path: h.path, failed: requests(h.failing, "failed"), outage: cmp.Or(h.outage, never), failingInOutage: h.failingInOutage}
	below := 0.0
	for _, b := range buckets() {
		within := h.shareWithin(b.bound)
		l.succeeded = append(l.succeeded, requests((1-h.failing)*(within-below), b.label))
		below = within
	}
	return l
}

// Listens reports whether the application accepts connections at t. A run that soon fails never does.
func (a *Application) Listens(t int64) bool {
	i := a.container.runAt(t)
	return i >= 0 && t < a.container.runs[i].end && a.container.runs[i].becomesReady()
}

// Metrics reports the application's series at a time at which it listens. They are always the same, in the same order.
func (a *Application) Metrics(t int64, add AddFunc) {
	start := a.container.runs[a.container.runAt(t)].start
	all := make([]tally, len(a.handlers))
	for i, h := range a.handlers {
		all[i] = h.tally(start, t)
		all[i].addDurations(h.path, add)
	}
	for i, h := range a.handlers {
		add(RequestsMetric, all[i].total()-all[i].failed, "code", "200", "handler", h.path)
		add(RequestsMetric, all[i].failed, "code", "500", "handler", h.path)
	}
}

// A tally counts the requests of a handler. Each series is a sum of these counts, so that none ever falls.
type tally struct {
	// succeeded has those of each bucket alone.
	succeeded []float64
	failed    float64
}

// tally counts the requests between two times.
func (h *handlerLoad) tally(from, to int64) tally {
	between := func(l *load, from, to int64) float64 { return l.cpuSeconds(to) - l.cpuSeconds(from) }
	t := tally{failed: math.Floor(between(&h.failed, from, to))}
	for i := range h.succeeded {
		var lost float64
		if to > h.outage {
			lost = h.failingInOutage * between(&h.succeeded[i], max(from, h.outage), to)
		}
		t.succeeded = append(t.succeeded, math.Floor(between(&h.succeeded[i], from, to)-lost))
		t.failed += math.Floor(lost)
	}
	return t
}

func (t tally) total() float64 {
	total := t.failed
	for _, n := range t.succeeded {
		total += n
	}
	return total
}

// addDurations reports the histogram.
func (t tally) addDurations(path string, add AddFunc) {
	var total, seconds, below float64
	for i, b := range buckets() {
		n := t.succeeded[i]
		if i == len(t.succeeded)-1 { // A request fails by a timeout.
			n += t.failed
		}
		total += n
		seconds += n * (below + b.bound) / 2
		below = b.bound
		add(DurationMetric+"_bucket", total, "handler", path, "le", b.label)
	}
	add(DurationMetric+"_bucket", total, "handler", path, "le", "+Inf")
	add(DurationMetric+"_sum", seconds, "handler", path)
	add(DurationMetric+"_count", total, "handler", path)
}
