package custommetrics

import (
	"net/url"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// duplicates describes the targets that scrape the same URL of a pod, as through a Service and its headless variant. The
// zero value has none.
type duplicates struct {
	// labels distinguish those targets.
	labels []string
	// endpoints has the port and the path of each such target, by the text of its distinguishing labels.
	endpoints map[string]string
}

// duplicatesIn returns the duplicates among the targets of some workloads.
func (r *request) duplicatesIn(workloads workloadSet) (d duplicates) {
	var repeated []*targets.Target
	for _, all := range r.podsOf(workloads) {
		for i, t := range all {
			for _, earlier := range all[:i] {
				if earlier.URL == t.URL {
					d.distinguish(earlier.Labels, t.Labels)
					repeated = append(repeated, earlier, t)
				}
			}
		}
	}
	d.endpoints = map[string]string{}
	for _, t := range repeated {
		if u, err := url.Parse(t.URL); err == nil {
			d.endpoints[d.keyOf(t.Labels)] = u.Port() + u.RequestURI()
		}
	}
	return d
}

// distinguish adds a label in which two targets differ. It prefers job, because the others may also be labels of the application.
func (d *duplicates) distinguish(a, b labels.Labels) {
	for _, name := range []string{targets.JobLabel, "service", "endpoint", model.ContainerLabel} {
		if a.Get(name) == b.Get(name) {
			continue
		}
		if !slices.Contains(d.labels, name) {
			d.labels = append(d.labels, name)
		}
		return
	}
}

func (d *duplicates) keyOf(series labels.Labels) string {
	return series.MatchLabels(true, d.labels...).String()
}

// grouping returns the labels by which a query must sum, given the label of the objects.
func (d *duplicates) grouping(label string) []string {
	if len(d.labels) == 0 {
		return []string{label}
	}
	all := append([]string{label, model.PodLabel}, d.labels...)
	slices.Sort(all)
	return slices.Compact(all)
}

// A total adds up the sums of such a query for each object. Of the duplicates of a pod, it counts the greatest.
type total struct {
	*duplicates
	sums     map[string]float64
	repeated map[scrapedEndpoint]float64
}

type scrapedEndpoint struct{ object, pod, endpoint string }

func (d *duplicates) newTotal() *total {
	return &total{duplicates: d, sums: map[string]float64{}, repeated: map[scrapedEndpoint]float64{}}
}

func (t *total) add(object string, group labels.Labels, sum float64) {
	if len(t.labels) == 0 {
		t.sums[object] += sum
		return
	}
	endpoint, isRepeated := t.endpoints[t.keyOf(group)]
	if !isRepeated {
		t.sums[object] += sum
		return
	}
	key := scrapedEndpoint{object, group.Get(model.PodLabel), endpoint}
	if other, ok := t.repeated[key]; ok {
		sum = max(sum, other)
	}
	t.repeated[key] = sum
}

// result must be called only once.
func (t *total) result() map[string]float64 {
	for key, sum := range t.repeated {
		t.sums[key.object] += sum
	}
	return t.sums
}
