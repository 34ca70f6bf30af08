package objects

import (
	"encoding/json"
	"reflect"
	"sync"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxTable limits the keys of one [table], in bytes. It holds the names of 5000 nodes several times
// over, or the specs of 2000 workloads. A list is sorted, so it needs one workload at a time.
const maxTable = 1 << 20

// entrySize is the approximate overhead of an entry in a [table], in bytes.
const entrySize = 48

// A table deduplicates immutable values. It is emptied when it is full: objects keep the values that
// they have, and sharing starts again. It is safe for concurrent use.
type table[T any] struct {
	mu     sync.Mutex
	values map[string]T
	size   int
}

// share returns the value that is stored for a key. If there is none, it stores and returns v.
func (t *table[T]) share(key string, v T) T {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.values[key]; ok {
		return known
	}
	t.size += len(key) + entrySize
	if t.values == nil || t.size > maxTable {
		t.values, t.size = map[string]T{}, len(key)+entrySize
	}
	t.values[key] = v
	return v
}

// equal returns a stored value that equals v, or else stores and returns v.
func (t *table[T]) equal(v T) T {
	key, err := json.Marshal(v)
	if err != nil {
		return v
	}
	return t.share(string(key), v)
}

// A converter converts objects, which share equal parts. It is safe for concurrent use.
type converter struct {
	strings    table[string]
	labelSets  table[state.Labels]
	owners     table[[]state.Owner]
	specs      table[*state.PodSpec]
	containers table[[]state.Container]
	templates  table[*serving.Template]
}

// str returns the shared copy of s.
func (c *converter) str(s string) string {
	if s == "" {
		return ""
	}
	return c.strings.share(s, s)
}

func (c *converter) labels(set map[string]string) state.Labels {
	if len(set) == 0 {
		return nil
	}
	return c.labelSets.equal(c.pairs(state.LabelsOf(set)))
}

// pairs replaces the strings of l with their shared copies.
func (c *converter) pairs(l state.Labels) state.Labels {
	for i, pair := range l {
		l[i] = [2]string{c.str(pair[0]), c.str(pair[1])}
	}
	return l
}

// reuse returns old if it equals o. Otherwise it returns a copy of o that shares its unchanged parts
// with old, which the tables may have dropped since.
func reuse(old, o *state.Object) *state.Object {
	if old == nil {
		return o
	}
	if old == o || reflect.DeepEqual(old, o) {
		return old
	}
	next := *o
	next.Labels, next.Owners = ifEqual(old.Labels, o.Labels), ifEqual(old.Owners, o.Owners)
	if old.Pod != nil && o.Pod != nil {
		pod := *o.Pod
		pod.Spec, pod.Conditions = ifEqual(old.Pod.Spec, pod.Spec), ifEqual(old.Pod.Conditions, pod.Conditions)
		next.Pod = &pod
	}
	return &next
}

// ifEqual returns old if it equals v, and otherwise v.
func ifEqual[T any](old, v T) T {
	if reflect.DeepEqual(old, v) {
		return old
	}
	return v
}
