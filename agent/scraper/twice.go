package scraper

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// repeatedTenths is the part of a target's metrics that another must have for them to count as collected twice. The two
// were scraped at different times.
const repeatedTenths = 9

// repeats reports whether two targets collect the same metrics of a pod. A service mesh, for example, serves those of
// its proxy and of the application again at a port of its own.
func (l *loop) repeats(other *loop) bool {
	a := l.settings.Load().target
	b := other.settings.Load().target
	if l == other || a.Pod != b.Pod || !mayRepeat(a, b) {
		return false
	}
	ofA := l.distinctiveMetrics(a.URL == b.URL)
	ofB := other.distinctiveMetrics(a.URL == b.URL)
	shared := 0
	for _, name := range ofA {
		if _, found := slices.BinarySearch(ofB, name); found {
			shared++
		}
	}
	return shared > 0 && 10*shared >= repeatedTenths*min(len(ofA), len(ofB))
}

// mayRepeat reports whether equal metrics of two targets of a pod are a mistake. They are not if one monitor lists several
// ports, or if parameters make an exporter report on different things.
func mayRepeat(a, b *targets.Target) bool {
	switch {
	case a.Labels == b.Labels: // Their series are the same.
		return false
	case a.URL == b.URL:
		return a.HasPod() || a.Pool != b.Pool
	}
	_, queryOfA, _ := strings.Cut(a.URL, "?")
	_, queryOfB, _ := strings.Cut(b.URL, "?")
	return a.HasPod() && queryOfA == queryOfB && monitorOf(a.Pool) != monitorOf(b.Pool)
}

// monitorOf returns the name of a pool without the number of its endpoint.
func monitorOf(pool string) string { return strings.TrimRight(pool, "0123456789") }

// distinctiveMetrics returns the sorted names of the metrics of a target that is up. Unless withRuntime is set, it omits
// those that any two processes of a pod may have.
func (l *loop) distinctiveMetrics(withRuntime bool) (names []string) {
	c := l.catalog.Load()
	if c == nil || l.status.Load().Health != targets.HealthUp {
		return nil
	}
	for _, m := range c.metrics {
		prefix, _, _ := strings.Cut(m.Name, "_")
		if withRuntime || !slices.Contains([]string{"go", "jvm", "nodejs", "process", "promhttp", "python"}, prefix) {
			names = append(names, m.Name)
		}
	}
	return names
}

// noteOnRepeating returns the note of a target that repeats another.
func (l *loop) noteOnRepeating(repeated *loop) string {
	own := l.settings.Load().target
	other := repeated.settings.Load().target
	switch {
	case own.Pool == other.Pool:
		return "its metrics are collected twice, because the monitor selects it through several Services or ports; narrow the selector"
	case own.IsAnnotated() || other.IsAnnotated():
		return fmt.Sprintf("its metrics are collected twice, also by %s; remove one of the two, or set scrape.annotations=false", other.Pool)
	}
	return fmt.Sprintf("its metrics are collected twice, also by %s; remove one of the two", other.Pool)
}
