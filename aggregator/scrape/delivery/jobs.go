package delivery

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
	"unique"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxJobNames limits the names of all jobs together. Each takes about 16 bytes, because jobs share the texts.
	maxJobNames = 1 << 20
	// maxNamespaceJobNames limits the names of the jobs of one namespace.
	maxNamespaceJobNames = 1 << 16
	// jobWeight is the number of names that a job itself counts as.
	jobWeight = 32
	// maxMetricName limits a name that is kept, in bytes.
	maxMetricName = 256
)

// Jobs has the names and types of the metrics that the targets of each job have served in the last day, since this aggregator's
// start. Each workload of a job counts as a job of its own. It is safe for concurrent use.
type Jobs struct {
	mu   sync.RWMutex
	jobs map[jobName]*job
	// weights has the names of each namespace, and total their sum.
	weights map[string]int
	total   int
}

type jobName struct{ namespace, job, workload string }

type job struct {
	// metrics is nil if they are too many to keep. The job is then forgotten after a day, and tried again.
	metrics map[unique.Handle[string]]targets.ValueType
	seen    time.Time
}

func newJobs() *Jobs { return &Jobs{jobs: map[jobName]*job{}, weights: map[string]int{}} }

// lookup returns the job of a pod's target, or nil. The caller holds the lock.
func (all *Jobs) lookup(namespace, name, pod string) *job {
	return cmp.Or(all.jobs[jobName{namespace, name, targets.WorkloadOf(pod)}], all.jobs[jobName{namespace, name, ""}])
}

// MayServe reports whether the job of a pod's target has served a metric whose name a selector matches, or has not been scraped.
func (all *Jobs) MayServe(namespace, name, pod string, selector model.Matchers) bool {
	all.mu.RLock()
	defer all.mu.RUnlock()
	j := all.lookup(namespace, name, pod)
	if j == nil || name == "" {
		return true
	}
	ofOlderAgents := all.jobs[jobName{namespace, name, ""}] // Those of ddd9cfb report no workload.
	return j.mayServe(selector) || ofOlderAgents != nil && ofOlderAgents.mayServe(selector)
}

func (j *job) mayServe(selector model.Matchers) bool {
	if j.metrics == nil {
		return true
	}
	if required := selector.Required(model.NameLabel); required != "" {
		_, hasServed := j.metrics[unique.Make(required)]
		return hasServed
	}
	for metric := range j.metrics {
		if selector.Match(model.NameLabel, metric.Value()) {
			return true
		}
	}
	return false
}

// IsEmpty reports whether the job of a pod's target has been scraped, but has not served any metric.
func (all *Jobs) IsEmpty(namespace, name, pod string) bool {
	all.mu.RLock()
	defer all.mu.RUnlock()
	j := all.lookup(namespace, name, pod)
	return j != nil && j.metrics != nil && len(j.metrics) == 0
}

// IsKnown reports whether the job of a pod's target has been scraped.
func (all *Jobs) IsKnown(namespace, name, pod string) bool {
	all.mu.RLock()
	defer all.mu.RUnlock()
	return all.lookup(namespace, name, pod) != nil
}

// TypeOf returns the type that the targets of a job in a workload have last declared for a metric, and whether it is known
// that they have served the metric.
func (all *Jobs) TypeOf(namespace, name, workload, metric string) (_ targets.ValueType, hasServed bool) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	j := cmp.Or(all.jobs[jobName{namespace, name, workload}], all.jobs[jobName{namespace, name, ""}])
	if j == nil {
		return targets.Untyped, false
	}
	declared, hasServed := j.metrics[unique.Make(metric)]
	return declared, hasServed
}

// JobsWith returns the sorted jobs that have served a metric, by namespace.
func (c *Catalog) JobsWith(metric string) map[string][]string {
	all := c.served
	all.mu.RLock()
	defer all.mu.RUnlock()
	wanted := unique.Make(metric)
	found := map[string][]string{}
	for name, j := range all.jobs {
		if _, hasServed := j.metrics[wanted]; hasServed {
			found[name.namespace] = append(found[name.namespace], name.job)
		}
	}
	for namespace, jobs := range found {
		slices.Sort(jobs)
		found[namespace] = slices.Compact(jobs)
	}
	return found
}

// add records the metrics of a target. There are none if its scrapes fail.
func (all *Jobs) add(of targets.Catalog, metrics []targets.Metric) {
	all.mu.Lock()
	defer all.mu.Unlock()
	key := jobName{of.Namespace, of.Job, of.Workload}
	j := all.jobs[key]
	if j == nil {
		if !all.reserve(of.Namespace, jobWeight) {
			return
		}
		j = &job{metrics: map[unique.Handle[string]]targets.ValueType{}}
		all.jobs[key] = j
	}
	if j.metrics == nil {
		return
	}
	j.seen = time.Now()
	for _, m := range metrics {
		name := unique.Make(m.Name)
		_, isKnown := j.metrics[name]
		fits := isKnown || (len(m.Name) <= maxMetricName && all.reserve(of.Namespace, 1))
		if !fits {
			all.release(of.Namespace, len(j.metrics))
			j.metrics = nil
			return
		}
		j.metrics[name] = m.ValueType()
	}
}

// reserve reports whether a namespace has room for more names, and counts them. The caller holds the lock.
func (all *Jobs) reserve(namespace string, names int) bool {
	if all.total+names > maxJobNames || all.weights[namespace]+names > maxNamespaceJobNames {
		return false
	}
	all.total += names
	all.weights[namespace] += names
	return true
}

func (all *Jobs) release(namespace string, names int) {
	all.total -= names
	all.weights[namespace] -= names
	if all.weights[namespace] == 0 {
		delete(all.weights, namespace)
	}
}

// expire forgets the jobs that have not been reported for [keepFor].
func (all *Jobs) expire() {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.jobs, func(name jobName, j *job) bool {
		expired := time.Since(j.seen) >= keepFor
		if expired {
			all.release(name.namespace, jobWeight+len(j.metrics))
		}
		return expired
	})
}
