package register

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

const (
	// block is the length of a ring's block, in seconds. Entries expire, and are counted, by blocks.
	block = 15 * 60
	// margin is how long entries outlast the retention, in seconds. Agents delete whole blocks, so
	// they have samples for a little longer.
	margin = 60 * 60
)

// A Register holds the entries of all nodes. It is safe for concurrent use.
type Register struct {
	store   sharedstate.Store
	log     *slog.Logger
	writes  *prometheus.CounterVec
	notify  func()
	dirty   chan struct{} // receives when an entry may differ from the stored one
	loaded  chan struct{}
	maxSize int // of the stored form, in bytes

	mu sync.Mutex
	state
	retention int64               // the longest of any entry, in seconds
	nodes     map[string]*Node    // of each entry
	machines  map[string]*Machine // by their JSON
	view      *View               // nil if it must be rebuilt
	status    Status
}

// A state is the content of the register.
type state struct {
	entries map[string]entry
	since   int64
	// Closed entries that end at or before dropped are replaced by unnamed, which counts them for
	// the start of each block.
	dropped int64
	unnamed map[int64]int
}

// New returns an empty Register. If store is nil, the register is only in memory. notify is called
// when [Register.Run] has changed the view or loaded the register, and must not block.
func New(store sharedstate.Store, notify func(), log *slog.Logger, reg prometheus.Registerer) *Register {
	r := &Register{
		store: store, log: log, notify: notify, dirty: make(chan struct{}, 1), loaded: make(chan struct{}), maxSize: sharedstate.MaxContent,
		state: state{entries: map[string]entry{}, since: time.Now().Unix(), unnamed: map[int64]int{}},
		nodes: map[string]*Node{}, machines: map[string]*Machine{}, retention: DefaultRetention,
	}
	r.register(reg)
	return r
}

// View returns the current view.
func (r *Register) View() *View {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.view == nil {
		var counts []Count
		for _, from := range slices.Sorted(maps.Keys(r.unnamed)) {
			counts = append(counts, Count{Period: span(from, from+block)[0], Nodes: r.unnamed[from]})
		}
		nodes := slices.AppendSeq(make([]*Node, 0, len(r.nodes)), maps.Values(r.nodes))
		extendDeparted(nodes)
		r.view = NewView(r.since, nodes, counts...)
	}
	return r.view
}

// extendDeparted gives departed nodes at least the retention of most running agents. After the retention is
// raised, they would otherwise vanish from periods for which results still have all other nodes. It lowers none,
// because that would delete the copies of a node that is only down.
func extendDeparted(nodes []*Node) {
	var running []int64
	var expiredBefore int64
	for _, n := range nodes {
		if n.Open && !n.Unreported {
			running = append(running, n.Retention)
		}
		expiredBefore = max(expiredBefore, n.ExpiredBefore)
	}
	if len(running) == 0 {
		return
	}
	slices.Sort(running)
	median := running[(len(running)-1)/2]
	for i, n := range nodes {
		if !n.Open && n.Retention < median {
			extended := *n // Earlier views share n.
			extended.Retention = median
			extended.ExpiredBefore = max(expiredBefore, n.Periods.Bounds().To-n.Retention)
			nodes[i] = &extended
		}
	}
}

// update changes the entry of a node. change is called with r.mu held.
func (r *Register) update(node string, change func(e *entry, now int64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[node]
	change(&e, time.Now().Unix())
	if r.put(node, e) {
		select {
		case r.dirty <- struct{}{}:
		default:
		}
	}
}

// horizon returns the time before which periods are forgotten.
func (r *Register) horizon() int64 {
	return (time.Now().Unix() - r.retention - margin) / block * block
}

// put stores an entry, or deletes it if nothing of it remains. It reports whether the view changed.
func (r *Register) put(name string, e entry) (changed bool) {
	r.retention = max(r.retention, e.retention)
	old := r.nodes[name]
	e = e.trimmed(r.horizon())
	if e.last() == 0 || !e.open() && e.last() <= r.dropped {
		if old != nil {
			delete(r.entries, name)
			delete(r.nodes, name)
			r.view = nil
		}
		return old != nil
	}
	r.entries[name] = e
	n := Node{
		Name: name, Periods: e.periods(), Open: e.open(), Unreported: e.unreported, Retention: cmp.Or(e.retention, DefaultRetention),
		Copied: e.copied, EvictedBefore: e.evicted, ExpiredBefore: e.expired, Machine: r.machine(e.machine), Address: e.address,
		Unsampled: e.unsampled(), Skewed: e.skewed, Ahead: time.Duration(e.ahead) * time.Second, sources: e.sources,
		Listed: e.listed.where(func(value string) bool { return value == isListed }), PowerLosses: e.powerLosses(),
	}
	for during, text := range e.machines.all() {
		n.Machines = append(n.Machines, MachineEra{during, r.machine(text)})
	}
	if old != nil && slices.Equal(old.Periods, n.Periods) && old.Unreported == n.Unreported && old.Retention == n.Retention &&
		old.Copied == n.Copied && old.EvictedBefore == n.EvictedBefore && old.Machine == n.Machine && old.Address == n.Address &&
		slices.Equal(old.Unsampled, n.Unsampled) && slices.Equal(old.Skewed, n.Skewed) && slices.Equal(old.sources, n.sources) && slices.Equal(old.Machines, n.Machines) &&
		slices.Equal(old.Listed, n.Listed) && old.ExpiredBefore == n.ExpiredBefore && slices.Equal(old.PowerLosses, n.PowerLosses) {
		return false
	}
	r.nodes[name], r.view = new(n), nil
	return true
}

// machine returns the shared form of a Machine, or nil if text is not one.
func (r *Register) machine(text string) *Machine {
	m, ok := r.machines[text]
	if !ok {
		m = new(Machine)
		if json.Unmarshal([]byte(text), m) != nil {
			m = nil
		}
		r.machines[text] = m
	}
	return m
}

// expire forgets what precedes the horizon.
func (r *Register) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	used := map[string]bool{}
	r.retention = DefaultRetention
	for _, e := range r.entries {
		r.retention, used[e.machine] = max(r.retention, e.retention), true
		for _, earlier := range e.machines {
			used[earlier.value] = true
		}
	}
	for name, e := range r.entries {
		r.put(name, e)
	}
	maps.DeleteFunc(r.machines, func(text string, _ *Machine) bool { return !used[text] })
	maps.DeleteFunc(r.unnamed, func(from int64, _ int) bool { return from < r.horizon() })
	r.view = nil
}

// absorb merges a stored state into the register. If the register then has more than that state,
// absorb returns a copy of the register's, and otherwise nil.
func (r *Register) absorb(stored *state) *state {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.adopt(stored)
	for _, e := range stored.entries {
		r.retention = max(r.retention, e.retention) // first, because it moves the horizon
	}
	for name, e := range stored.entries {
		if own, ok := r.entries[name]; ok {
			e = merge(own, e)
		}
		r.put(name, e)
	}
	horizon := r.horizon()
	more := len(r.entries) > 0 && (stored.since == 0 || max(r.since, horizon) < stored.since)
	for name, own := range r.entries {
		if more {
			break
		}
		e := stored.entries[name]
		more = !equivalent(&own, &e, horizon)
	}
	if !more {
		return nil
	}
	return &state{entries: maps.Clone(r.entries), since: r.since, dropped: r.dropped, unnamed: maps.Clone(r.unnamed)}
}

// adopt merges everything of a stored state but its entries. r.mu must be held.
func (r *Register) adopt(stored *state) {
	if stored.since != 0 && stored.since < r.since {
		r.since, r.view = stored.since, nil
	}
	for from, nodes := range stored.unnamed {
		if from >= r.horizon() && nodes > r.unnamed[from] {
			r.unnamed[from], r.view = nodes, nil
		}
	}
	if stored.dropped > r.dropped {
		r.dropped = stored.dropped
		for name, e := range r.entries {
			r.put(name, e)
		}
	}
}
