package workload

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxTime bounds the period of an operation, in Unix seconds, so that no arithmetic on it overflows.
const maxTime = 1 << 40

// minThrottledLife is the shortest life of a pod whose throttling can be known, in seconds. That takes
// two readings of cAdvisor, which agents read once a minute.
const minThrottledLife = 60

// Usage is the operation that summarizes the pods of a period by workload and revision. The query's
// filter may end later than the period, to find the owners of pods that were first seen afterwards.
type Usage struct {
	period.Period
	// NoSamples summarizes only the states.
	NoSamples bool `json:"noSamples,omitempty"`
	// Packed requests the records in binary. Older agents ignore it, and return JSON.
	Packed bool `json:"packed,omitempty"`
}

// Samples returns the query for the samples of the period.
func (u *Usage) Samples(f *state.Filter) model.Query {
	q := usage.Query(f.Namespace, u.From, u.To-1)
	q.Where = f.Where.Without(model.NodeLabel)
	return q
}

// Run yields each [Record]. If some samples are unreadable, it yields the records and then
// returns the error.
func (u *Usage) Run(s *state.Source, f *state.Filter, yield func([]byte) error) error {
	if u.From > u.To || u.From < -maxTime || u.To > maxTime {
		return errors.New("the period of the workloads is invalid")
	}
	j := join{source: s, period: u.Period, query: u.Samples(f), records: map[Key]*Record{}, names: map[PodName]*namesakes{}}
	for i := range s.Log.Histories {
		if l, ok := LifeOf(&s.Log.Histories[i], u.Period); ok {
			j.addPod(&l)
		}
	}
	var unreadable error
	if s.Node != "" && !u.NoSamples && !u.Empty() {
		blocks := usage.Blocks(j.query)
		blocks.OnPod = j.notePod
		_, unreadable = blocks.Read(s.Chunks(j.query), j.addSeries)
	}
	for _, r := range j.records {
		b, err := u.encode(r)
		if err == nil {
			err = yield(b)
		}
		if err != nil {
			return err
		}
	}
	return unreadable
}

func (u *Usage) encode(r *Record) ([]byte, error) {
	if u.Packed {
		return r.pack(nil), nil
	}
	return json.Marshal(r)
}

// A join assigns the pods and samples of one log to records.
type join struct {
	source  *state.Source
	period  period.Period
	query   model.Query
	records map[Key]*Record
	names   map[PodName]*namesakes
}

// namesakes are the pods of one name, such as those that a StatefulSet creates in turn. Their samples
// form one series.
type namesakes struct {
	pods []*pod // oldest first
	// others holds the UIDs that have samples and are not in the log. The value is set once the pod
	// has been counted.
	others map[string]bool
}

// A pod is a life with the record that it belongs to. That is nil until the pod has been counted.
type pod struct {
	*Life
	record *Record
}

func (j *join) named(name PodName) *namesakes {
	n := j.names[name]
	if n == nil {
		n = new(namesakes)
		j.names[name] = n
	}
	return n
}

func (j *join) record(k Key) *Record {
	r := j.records[k]
	if r == nil {
		r = &Record{Key: k}
		j.records[k] = r
	}
	return r
}

func (j *join) addPod(l *Life) {
	if l.End != 0 && j.source.Node == "" {
		return // It was scheduled and counts on its node, or it never ran.
	}
	p, n := &pod{Life: l}, j.named(PodName{l.Namespace, l.Name})
	n.pods = append(n.pods, p)
	slices.SortStableFunc(n.pods, func(a, b *pod) int { return cmp.Compare(a.Created, b.Created) })
	// The pod of an earlier run shows that a CronJob exists.
	if l.Overlaps() || l.End != 0 && l.Workload(l.Name).Kind == state.KindCronJob {
		j.count(p)
	}
}

// count adds the state of a pod to its record.
func (j *join) count(p *pod) {
	r := j.record(Key{Namespace: p.Namespace, Workload: p.Workload(p.Name), Revision: revision(p.Object)})
	p.record = r
	spec := &Spec{Containers: p.Pod.Spec.Containers, Resources: p.Pod.Spec.Resources, Pod: p.Name, Created: p.Created, Ended: p.End != 0}
	if spec.Newer(r.Spec) {
		r.Spec = spec
	}
	limited := spec.Limits.Of("cpu") > 0 || slices.ContainsFunc(spec.Containers, func(c state.Container) bool { return c.Limits.Of("cpu") > 0 })
	if limited && p.Overlaps() && (p.End == 0 || p.End-p.Began >= minThrottledLife) {
		r.Limited = append(r.Limited, p.Name)
	}
	for _, of := range spec.Containers {
		c := r.container(of.Name)
		c.Restarts += p.Restarts(of.Name)
		for _, t := range p.Terminations(of.Name) {
			if t.Reason == state.OOMKilled {
				c.OOMKills++
				c.KilledAt = max(c.KilledAt, p.memoryLimit(of.Name, t.Finished))
			}
		}
	}
	if !p.Overlaps() {
		return
	}
	existed := period.Period{From: max(p.Began, j.period.From), To: j.period.To}
	if p.End == 0 {
		r.Pods++
	} else {
		r.Ended++
		existed.To = p.End + 1
	}
	if p.Reason == Completed {
		r.Completed++
	}
	r.Existed = span(r.Existed, existed)
}

// revision identifies the template of a pod. Without a controller's hash, as for a Job, it is a hash
// of the containers' names, images and resources.
func revision(o *state.Object) string {
	for _, label := range []string{"pod-template-hash", "controller-revision-hash", "rollouts-pod-template-hash"} {
		if hash, _ := o.Labels.Get(label); hash != "" {
			return hash
		}
	}
	hash := fnv.New32a()
	_ = json.NewEncoder(hash).Encode(Spec{Containers: o.Pod.Spec.Containers, Resources: o.Pod.Spec.Resources}) // cannot fail for decoded values
	return fmt.Sprintf("%08x", hash.Sum32())
}

// notePod records a pod that has samples, if it is not in the log.
func (j *join) notePod(sampled model.PodRef) {
	n := j.named(PodName{sampled.Namespace, sampled.Name})
	uid := sampled.UID
	if n.others[uid] || slices.ContainsFunc(n.pods, func(p *pod) bool { return uid == p.UID || uid == p.Pod.KubeletUID }) {
		return
	}
	if n.others == nil {
		n.others = map[string]bool{}
	}
	n.others[uid] = false
}

// startedAt returns the pod of a container that started at a time, or nil if it is not in the log.
func (n *namesakes) startedAt(start int64) *pod {
	for _, p := range slices.Backward(n.pods) {
		if p.Created <= start {
			return p
		}
	}
	if len(n.pods) > 0 && len(n.others) == 0 { // A mirror pod is younger than its containers, and clocks differ.
		return n.pods[0]
	}
	return nil
}

// addSeries adds the samples of one container in one block.
func (j *join) addSeries(s *query.RunSeries) {
	n := j.named(PodName{s.Namespace, s.Pod})
	for _, rest := range s.Runs {
		for rest.Len > 0 {
			run := rest.Slice(0, n.slotsOfOnePod(&rest))
			rest = rest.Slice(run.Len, rest.Len)
			r := j.recordOf(n.startedAt(cmp.Or(run.Start, run.From)), n, &s.Entity)
			j.addRun(r, s.Container, &run)
		}
	}
}

// slotsOfOnePod returns how many of the first slots of a run belong to the same pod. Without the start of the container, a slot
// belongs to the pod that existed then.
func (n *namesakes) slotsOfOnePod(run *chunk.Run) int {
	if run.Start != 0 {
		return run.Len
	}
	for _, p := range n.pods {
		if p.Created > run.From {
			return run.SlotsBefore(p.Created)
		}
	}
	return run.Len
}

// addRun adds samples of a container to a record.
func (j *join) addRun(r *Record, container string, run *chunk.Run) {
	c := r.container(container)
	cpu, memory := c.Use.Add(&j.query, run)
	c.CPUSum += cpu
	c.MemorySum += memory
	sampled := period.Period{From: run.From, To: run.Last() + 1}
	c.Sampled = span(c.Sampled, sampled)
	r.Existed = span(r.Existed, sampled)
}

// recordOf returns the record of a pod that has samples. p is nil if the pod is not in the log.
func (j *join) recordOf(p *pod, n *namesakes, s *query.Entity) *Record {
	if p != nil {
		if p.record == nil {
			j.count(p)
		}
		return p.record
	}
	r := j.record(Key{Namespace: s.Namespace, Unseen: PatternOf(s.Pod, j.source.Node)})
	r.SeenLater = !j.source.Log.Watched.Contains(period.Set{{From: j.period.To - 1, To: j.period.To}})
	for uid, counted := range n.others {
		if !counted {
			n.others[uid] = true
			r.Guessed++
		}
	}
	return r
}
