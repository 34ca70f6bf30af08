package workload

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Key identifies the pods of a [Record]: a revision of a workload or, for pods that are not in the
// log, the pattern of their names.
type Key struct {
	Namespace string      `json:"namespace"`
	Workload  state.Owner `json:"workload,omitzero"`
	Revision  string      `json:"revision,omitempty"`
	Unseen    Pattern     `json:"unseen,omitzero"`
}

// A Record summarizes some pods over a period.
type Record struct {
	Key
	// Pods counts the pods that were pending or running at the end of the period, and Ended those that
	// ended in it. Completed counts those of the latter that succeeded. Guessed counts the pods that are
	// not in the log.
	Pods      int `json:"pods,omitempty"`
	Ended     int `json:"ended,omitempty"`
	Completed int `json:"completed,omitempty"`
	Guessed   int `json:"guessed,omitempty"`
	// Existed spans the lives of the pods within the period.
	Existed period.Period `json:"existed,omitzero"`
	// Spec is that of the newest pod. It is nil if no pod is in the log.
	Spec       *Spec        `json:"spec,omitempty"`
	Containers []*Container `json:"containers,omitempty"`
	// Limited names the pods that have a CPU limit, and so may be throttled. Merge ignores it.
	Limited []string `json:"limited,omitempty"`
	// SeenLater is set if the pods may be in a later part of the log, because no aggregator watched the end
	// of the period.
	SeenLater bool `json:"seenLater,omitempty"`
}

// A Spec holds the containers and the pod-level resources of one pod.
type Spec struct {
	Containers []state.Container `json:"containers"`
	state.Resources
	Pod     string `json:"pod"`
	Created int64  `json:"created,omitempty"`
	Ended   bool   `json:"ended,omitempty"`
}

// Container returns the specification of a container, which is zero if there is none. s may be nil.
func (s *Spec) Container(name string) state.Container {
	if s != nil {
		for _, c := range s.Containers {
			if c.Name == name {
				return c
			}
		}
	}
	return state.Container{}
}

// Newer reports whether s describes its workload better than o. Either may be nil. A pod that has ended
// ranks below all others, because it may belong to a rollout that was undone.
func (s *Spec) Newer(o *Spec) bool {
	switch {
	case s == nil || o == nil:
		return s != nil
	case s.Ended != o.Ended:
		return o.Ended
	default:
		return cmp.Or(cmp.Compare(s.Created, o.Created), cmp.Compare(s.Pod, o.Pod)) > 0
	}
}

// A Container summarizes the containers of one name.
type Container struct {
	Name string    `json:"name"`
	Use  usage.Use `json:"use"`
	// CPUSum and MemorySum are the sums of the samples in Use, in millicores and bytes.
	CPUSum    float64 `json:"cpuSum,omitempty"`
	MemorySum float64 `json:"memorySum,omitempty"`
	// Sampled spans the slots that have samples.
	Sampled  period.Period `json:"sampled,omitzero"`
	Restarts int           `json:"restarts,omitempty"`
	OOMKills int           `json:"oomKills,omitempty"`
	// KilledAt is the highest memory limit that was in force at an OOM kill, in bytes.
	KilledAt uint64 `json:"killedAt,omitempty"`
}

// Merge adds another summary to c.
func (c *Container) Merge(o *Container) {
	c.Use.Merge(&o.Use)
	c.CPUSum += o.CPUSum
	c.MemorySum += o.MemorySum
	c.Sampled = span(c.Sampled, o.Sampled)
	c.Restarts += o.Restarts
	c.OOMKills += o.OOMKills
	c.KilledAt = max(c.KilledAt, o.KilledAt)
}

// span returns the shortest period that contains two others.
func span(a, b period.Period) period.Period {
	switch {
	case b.Empty():
		return a
	case a.Empty():
		return b
	default:
		return period.Period{From: min(a.From, b.From), To: max(a.To, b.To)}
	}
}

// container returns the summary of a container, and adds it if necessary.
func (r *Record) container(name string) *Container {
	if i := slices.IndexFunc(r.Containers, func(c *Container) bool { return c.Name == name }); i >= 0 {
		return r.Containers[i]
	}
	c := &Container{Name: name}
	r.Containers = append(r.Containers, c)
	return c
}

// Merge adds the pods of another record to r.
func (r *Record) Merge(o *Record) {
	r.Pods += o.Pods
	r.Ended += o.Ended
	r.Completed += o.Completed
	r.Guessed += o.Guessed
	r.Existed = span(r.Existed, o.Existed)
	if o.Spec.Newer(r.Spec) {
		r.Spec = o.Spec
	}
	for _, c := range o.Containers {
		r.container(c.Name).Merge(c)
	}
}

// ReadRecord decodes a record of [Usage], in binary or in JSON. The result does not refer to b.
func ReadRecord(b []byte) (*Record, error) {
	r := new(Record)
	if err := r.decode(b); err != nil {
		return nil, fmt.Errorf("decode the summary of a workload: %w", err)
	}
	if slices.Contains(r.Containers, nil) || min(r.Pods, r.Ended, r.Completed, r.Guessed) < 0 || (r.Spec == nil) != (r.Unseen != Pattern{}) {
		return nil, errors.New("the summary of a workload is inconsistent")
	}
	return r, nil
}

func (r *Record) decode(b []byte) error {
	if len(b) > 0 && b[0] == packedMark {
		return r.unpack(b[1:])
	}
	return json.Unmarshal(b, r)
}
