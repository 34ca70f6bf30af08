package exposition

import (
	"cmp"
	"slices"

	dto "github.com/prometheus/client_model/go"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Gather implements [prometheus.Gatherer]. It never fails.
func (n *Newest) Gather() ([]*dto.MetricFamily, error) {
	entities := n.current()
	labels := map[Style][][]*dto.LabelPair{}
	for _, style := range []Style{Kubelet, Cadvisor, Resource} {
		labels[style] = make([][]*dto.LabelPair, len(entities))
	}
	labelsOf := func(i int, style Style) []*dto.LabelPair {
		if e := entities[i]; labels[style][i] == nil {
			labels[style][i] = pairs(n.target.AppendLabels(nil, e.kind(), e.pod, e.container, style))
		}
		return labels[style][i]
	}
	var all []*dto.MetricFamily
	add := func(name, help string, points []point, counter bool) {
		if len(points) > 0 {
			all = append(all, newFamily(name, help, points, counter))
		}
	}
	var points []point
	for _, f := range Agent.Families() {
		points = points[:0]
		per := float64(f.Metric.Describe().Unit.PerBase)
		for i, e := range entities {
			v := e.values[f.Metric]
			if v.at == 0 || e.kind()&f.Of == 0 {
				continue
			}
			points = append(points, point{labels: labelsOf(i, f.Style), x: float64(v.x) / per, at: v.at * 1000})
		}
		add(f.Name, f.Help, points, f.Metric.Counter())
	}
	points = points[:0]
	for i, e := range entities {
		if e.kind() == model.Containers && e.start > 0 {
			points = append(points, point{labels: labelsOf(i, Cadvisor), x: float64(e.start)})
		}
	}
	add(StartTime, StartTimeHelp, points, false)
	failing := point{labels: pairs(n.target.AppendLabels(nil, model.Nodes, model.PodRef{}, "", Resource))}
	if n.Failing {
		failing.x = 1
	}
	add("resource_scrape_error", "1 if the kubelet gave nothing when the agent asked it last, otherwise 0.", []point{failing}, false)
	slices.SortFunc(all, func(a, b *dto.MetricFamily) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return all, nil
}

// pairs converts labels to the type of the Prometheus client library.
func pairs(labels []Label) []*dto.LabelPair {
	all := make([]*dto.LabelPair, len(labels))
	for i, l := range labels {
		all[i] = &dto.LabelPair{Name: &l.Name, Value: &l.Value}
	}
	return all
}

// A point is one sample of a family. x is in base units. at is in Unix milliseconds, or 0 for the
// time of the scrape.
type point struct {
	labels []*dto.LabelPair
	x      float64
	at     int64
}

// newFamily returns a family. It allocates all points at once, because a full node has thousands.
func newFamily(name, help string, points []point, counter bool) *dto.MetricFamily {
	family := &dto.MetricFamily{Name: &name, Help: &help, Type: dto.MetricType_GAUGE.Enum(), Metric: make([]*dto.Metric, len(points))}
	if counter {
		family.Type = dto.MetricType_COUNTER.Enum()
	}
	cells := make([]struct {
		metric  dto.Metric
		counter dto.Counter
		gauge   dto.Gauge
		x       float64
		ms      int64
	}, len(points))
	for i, p := range points {
		c := &cells[i]
		c.metric.Label, c.x = p.labels, p.x
		if counter {
			c.counter.Value = &c.x
			c.metric.Counter = &c.counter
		} else {
			c.gauge.Value = &c.x
			c.metric.Gauge = &c.gauge
		}
		if p.at != 0 {
			c.ms = p.at
			c.metric.TimestampMs = &c.ms
		}
		family.Metric[i] = &c.metric
	}
	return family
}
