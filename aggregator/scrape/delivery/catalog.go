package delivery

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// A metric stays in the catalog for keepFor after an agent last had it. Each distinct catalog of a target is
	// fetched again after refetchAfter, which renews its metrics.
	keepFor, refetchAfter = 26 * time.Hour, time.Hour
	// maxFetches limits the catalogs that are fetched after one update.
	maxFetches = 16
	// maxBytes limits the memory of the catalog, and maxNamespaceBytes that of each namespace. metricOverhead is the
	// memory of a metric without its texts.
	maxBytes, maxNamespaceBytes, metricOverhead = 32 << 20, 2 << 20, 160
	// maxFetched limits the hashes that are remembered.
	maxFetched = 50_000
	// fillsWithin is how long after the first agent's report the others may take. It allows for one retry.
	fillsWithin = 2*requestTimeout + retryAfter
)

// A Catalog describes the metrics that targets have had in the last day, since this aggregator's start. It supplies
// metadata and hints. It is safe for concurrent use.
type Catalog struct {
	served *Jobs

	mu         sync.RWMutex
	namespaces map[string]*namespaceCatalog
	// names counts the namespaces that have each metric.
	names map[string]int
	bytes int
	// jobs has the time at which each job of [Catalog.HasJob] was last reported.
	jobs      map[string]time.Time
	exporters exporters
	// fetched has the time at which each catalog was fetched.
	fetched map[targets.Catalog]time.Time
	expired time.Time
	// failing has the time at which each job last had a target without metrics that may be a machine.
	failing map[jobName]time.Time
	// firstReport is zero until an agent has reported.
	firstReport time.Time
}

type namespaceCatalog struct {
	metrics map[string]entry
	bytes   int
}

type entry struct {
	targets.Metric
	seen    time.Time
	trusted bool
}

func (e *entry) bytes() int {
	return metricOverhead + len(e.Name) + len(e.Family) + len(e.Type) + len(e.Help)
}

func newCatalog() *Catalog {
	return &Catalog{
		namespaces: map[string]*namespaceCatalog{}, names: map[string]int{}, jobs: map[string]time.Time{},
		served: newJobs(), fetched: map[targets.Catalog]time.Time{}, expired: time.Now(), failing: map[jobName]time.Time{},
	}
}

// Has reports whether a target has had a metric. Unless namespace is empty, only the targets that may have series of that
// namespace count: its own, and the trusted ones.
func (c *Catalog) Has(namespace, metric string) bool {
	if namespace != "" {
		return c.HasFrom(metric, func(name string, trusted bool) bool { return trusted || name == namespace })
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.names[metric] > 0
}

// HasFrom reports whether an accepted target has had a metric. accepts must not use the catalog.
func (c *Catalog) HasFrom(metric string, accepts func(namespace string, trusted bool) bool) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.names[metric] == 0 {
		return false
	}
	for name, ns := range c.namespaces {
		if e, ok := ns.metrics[metric]; ok && accepts(name, e.trusted) {
			return true
		}
	}
	return false
}

// MachinesMayHave reports whether a target without a pod may have a metric that Rollcall has for the cluster's nodes.
// job is empty, or [targets.NodeExporter] to consider only that job.
// It also returns true until agents have reported, and while a job of such targets has not served any metric.
func (c *Catalog) MachinesMayHave(job, metric string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	isFilling := c.firstReport.IsZero() || time.Since(c.firstReport) < fillsWithin
	switch {
	case isFilling:
		return true
	case job != "" && c.jobs[job].IsZero():
		return false
	case c.names[metric] > 0: // Agents refuse these names from other targets.
		return true
	}
	for name := range c.failing {
		if c.served.IsEmpty(name.namespace, name.job, "") {
			return true
		}
	}
	return false
}

// HasJob reports whether [targets.NodeExporter] or one of [targets.BuiltinJobs] has had a target that was scraped.
func (c *Catalog) HasJob(job string) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return !c.jobs[job].IsZero()
}

// Metrics returns the metrics of the visible namespaces, by name. The namespace of targets without that label is "".
func (c *Catalog) Metrics(visible func(namespace string) bool) map[string]targets.Metric {
	c.mu.RLock()
	defer c.mu.RUnlock()
	all := map[string]targets.Metric{}
	for _, namespace := range slices.Sorted(maps.Keys(c.namespaces)) {
		if !visible(namespace) {
			continue
		}
		for name, e := range c.namespaces[namespace].metrics {
			if all[name].Help == "" {
				all[name] = e.Metric
			}
		}
	}
	return all
}

// NamesByNamespace returns the names of the accepted metrics that each namespace has. accepts must not use the catalog.
func (c *Catalog) NamesByNamespace(accepts func(metric string) bool) map[string][]string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	accepted := map[string]bool{}
	for name := range c.names {
		if accepts(name) {
			accepted[name] = true
		}
	}
	all := map[string][]string{}
	for namespace, ns := range c.namespaces {
		for name := range ns.metrics {
			if accepted[name] {
				all[namespace] = append(all[namespace], name)
			}
		}
	}
	return all
}

// add records the catalogs of an agent, and fetches those that are new. It reports whether it now has them all.
func (c *Catalog) add(catalogs []targets.Catalog, fetch func(hash string) ([]targets.Metric, error)) (complete bool) {
	c.addFailing(catalogs)
	for _, wanted := range c.unknown(catalogs) {
		metrics, err := fetch(wanted.Hash)
		if err != nil {
			return false // The next update tries again.
		}
		if len(metrics) > 0 {
			c.served.add(wanted, metrics)
			c.addMetrics(wanted, metrics)
		}
	}
	return len(c.unknown(catalogs)) == 0
}

// addFailing records the jobs of which no target in a list has metrics.
func (c *Catalog) addFailing(catalogs []targets.Catalog) {
	for _, one := range catalogs {
		serves := func(other targets.Catalog) bool {
			return other.Hash != "" && other.Namespace == one.Namespace && other.Job == one.Job && other.Workload == one.Workload
		}
		if one.Hash == "" && !slices.ContainsFunc(catalogs, serves) {
			c.served.add(one, nil)
		}
	}
}

// unknown records the jobs of some catalogs, and returns those to fetch.
func (c *Catalog) unknown(catalogs []targets.Catalog) (wanted []targets.Catalog) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.firstReport.IsZero() {
		c.firstReport = time.Now()
	}
	for _, one := range catalogs {
		c.exporters.add(one, nil)
		mayBeMachine := one.Trusted && one.Workload == ""
		isBuiltin := slices.Contains(targets.BuiltinJobs(), one.Job)
		if isBuiltin || one.Job == targets.NodeExporter {
			c.jobs[one.Job] = time.Now()
		}
		if !isBuiltin && mayBeMachine && one.Hash == "" {
			c.failing[jobName{namespace: one.Namespace, job: one.Job}] = time.Now()
		}
		if _, known := c.fetched[one]; !known && one.Hash != "" && len(wanted) < maxFetches && !slices.Contains(wanted, one) {
			wanted = append(wanted, one)
		}
	}
	return wanted
}

func (c *Catalog) addMetrics(of targets.Catalog, metrics []targets.Metric) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.fetched) >= maxFetched {
		clear(c.fetched)
	}
	c.fetched[of] = time.Now()
	c.exporters.add(of, metrics)
	ns := c.namespaces[of.Namespace]
	if ns == nil {
		ns = &namespaceCatalog{metrics: map[string]entry{}}
		c.namespaces[of.Namespace] = ns
	}
	for _, m := range metrics {
		e := entry{m, time.Now(), of.Trusted || ns.metrics[m.Name].trusted}
		c.remove(ns, m.Name)
		if ns.bytes+e.bytes() > maxNamespaceBytes || c.bytes+e.bytes() > maxBytes {
			continue
		}
		ns.metrics[m.Name] = e
		ns.bytes += e.bytes()
		c.bytes += e.bytes()
		c.names[m.Name]++
	}
}

// remove removes a metric from a namespace, if it is there. The caller holds c.mu.
func (c *Catalog) remove(ns *namespaceCatalog, name string) {
	e, ok := ns.metrics[name]
	if !ok {
		return
	}
	delete(ns.metrics, name)
	ns.bytes -= e.bytes()
	c.bytes -= e.bytes()
	c.names[name]--
	if c.names[name] == 0 {
		delete(c.names, name)
	}
}

// expire forgets what is old. It does so at most once a minute.
func (c *Catalog) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.expired) < time.Minute {
		return
	}
	c.expired = time.Now()
	c.served.expire()
	maps.DeleteFunc(c.fetched, func(_ targets.Catalog, at time.Time) bool { return time.Since(at) >= refetchAfter })
	maps.DeleteFunc(c.failing, func(_ jobName, at time.Time) bool { return time.Since(at) >= refetchAfter })
	maps.DeleteFunc(c.jobs, func(_ string, at time.Time) bool { return time.Since(at) >= keepFor })
	for namespace, ns := range c.namespaces {
		for name, e := range ns.metrics {
			if time.Since(e.seen) >= keepFor {
				c.remove(ns, name)
			}
		}
		if len(ns.metrics) == 0 {
			delete(c.namespaces, namespace)
		}
	}
}
