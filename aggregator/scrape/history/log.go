package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxRecords limits the current records of the targets of a namespace. One record stands for all others.
	maxRecords = 1000
	whyTooMany = "the namespace has too many targets that are not scraped to list them; see kubectl rollcall targets"
	whyLoading = "this aggregator has not loaded the monitors and their targets yet"
	// maxChanges limits the changes of a namespace's targets that are logged in an hour, so that they displace no other records.
	maxChanges = 500
	// maxMoves is the further room for moves. It suffices for two full nodes.
	maxMoves = 2 * targets.MaxTargets
	// shortBreak is the longest time between two aggregators' records that counts as recorded, in seconds.
	shortBreak = 60
)

// A Log stores the objects of the kind [state.KindUnscraped]. It must be safe for concurrent use.
type Log interface {
	// Begin sets the first objects of this process. They replace those that it has inherited.
	Begin(map[state.Ref]*state.Object)
	// Set adds an object, or ends it if o is nil.
	Set(ref state.Ref, o *state.Object)
	Read(*state.Filter) state.Log
}

// A record refers to a current object of the log. The zero record refers to none.
type record struct {
	ref state.Ref
	why string
	// counted is set if it counts towards [maxRecords].
	counted bool
}

func (r *record) exists() bool { return r.ref.Name != "" }

// A logger writes records. It is not safe for concurrent use.
type logger struct {
	log Log
	// process and serial make the names of records unique.
	process int64
	serial  int
	// first has the records until the first commit, and is nil afterwards.
	first map[state.Ref]*state.Object
	// counts and overflows are by namespace. overflowing lists those that have exceeded the limit since the last commit.
	counts      map[string]int
	overflows   map[string]*record
	overflowing map[string]bool
	// changes counts, by namespace, those of the current hour since the Unix epoch.
	changes map[string]int
	hour    int64
}

func newLogger(log Log) *logger {
	return &logger{
		log: log, process: time.Now().UnixNano(), first: map[state.Ref]*state.Object{},
		counts: map[string]int{}, overflows: map[string]*record{}, overflowing: map[string]bool{}, changes: map[string]int{},
	}
}

func (l *logger) begin(r *record, namespace string, of labels.Labels, u *state.Unscraped) {
	l.serial++
	*r = record{ref: state.Ref{Kind: state.KindUnscraped, Namespace: namespace, Name: fmt.Sprintf("%x-%d", l.process, l.serial)}, why: u.Why}
	o := &state.Object{Labels: state.LabelsOf(of.Map()), Resource: &state.Resource{}, Unscraped: u}
	if l.first != nil {
		l.first[r.ref] = o
	} else {
		l.log.Set(r.ref, o)
	}
}

// beginDown records that a node is down.
func (l *logger) beginDown(r *record, node string, since int64) {
	l.begin(r, "", labels.EmptyLabels(), &state.Unscraped{Node: node, Since: since, Down: true})
}

// beginChange records that a target was added to a node, or removed. It must follow the first commit.
func (l *logger) beginChange(r *record, node string, c change) {
	limit := maxChanges
	if c.Moved {
		limit += maxMoves
	}
	if l.changes[c.namespace] >= limit {
		return
	}
	l.changes[c.namespace]++
	u := &state.Unscraped{Node: node, Since: c.At, Instance: uint64(c.Instance), Removed: c.Removed, Moved: c.Moved, Interval: seconds(c.Interval)}
	l.begin(r, c.namespace, labels.EmptyLabels(), u)
}

// keepTarget records that a target of a pod in a namespace is not scraped, unless r already says so.
func (l *logger) keepTarget(r *record, node, namespace string, t Target) {
	if r.exists() && (r.why == t.Why || t.Why == "") {
		return
	}
	l.end(r)
	if l.counts[namespace] == maxRecords {
		l.overflowing[namespace] = l.overflowing[namespace] || !t.Guessed
		return
	}
	l.begin(r, namespace, t.Labels, unscrapedOf(node, t))
	r.counted = true
	l.counts[namespace]++
}

// addPast records that a target of a pod in a namespace was not scraped in a period that has ended. It must follow the first commit.
func (l *logger) addPast(namespace string, t Target) {
	if l.changes[namespace] >= maxChanges {
		return
	}
	l.changes[namespace]++
	u := unscrapedOf(AnyNode, t)
	u.Until = t.To
	var r record
	l.begin(&r, namespace, t.Labels, u)
	l.end(&r)
}

func unscrapedOf(node string, t Target) *state.Unscraped {
	return &state.Unscraped{
		Node: node, Since: t.From, FirstScrape: t.FirstScrape, Interval: seconds(t.Interval),
		Fixed: string(t.Fixed), Refused: t.Refused, Remote: t.Remote, Guessed: t.Guessed, Why: t.Why,
	}
}

// end ends a record, if there is one.
func (l *logger) end(r *record) {
	if !r.exists() {
		return
	}
	l.log.Set(r.ref, nil)
	if namespace := r.ref.Namespace; r.counted {
		l.counts[namespace]--
		if l.counts[namespace] == 0 {
			delete(l.counts, namespace)
		}
	}
	*r = record{}
}

// commit ends an update of all nodes.
func (l *logger) commit(now int64) {
	for namespace, r := range l.overflows {
		if !l.overflowing[namespace] {
			l.end(r)
			delete(l.overflows, namespace)
		}
	}
	for namespace, overflows := range l.overflowing {
		if overflows && l.overflows[namespace] == nil {
			all := targets.OutlineOfPod(namespace, "")
			l.overflows[namespace] = new(record)
			l.begin(l.overflows[namespace], namespace, all.Labels, &state.Unscraped{Since: now, Fixed: string(all.Fixed), Refused: true, Why: whyTooMany})
		}
	}
	clear(l.overflowing)
	if hour := now / 3600; hour != l.hour {
		l.hour = hour
		clear(l.changes)
	}
	if l.first != nil {
		l.log.Begin(l.first)
		l.first = nil
	}
}

// AnyNode is the node of a record that stands for the targets of a whole namespace, or for one that no agent was assigned.
const AnyNode = discovery.NoNode

// Records holds the part of the log that concerns a period.
type Records struct {
	// Targets has the targets that were not scraped, and Down the time in which a node was down. Both are by node.
	Targets map[string][]Target
	Down    map[string]period.Set
	// Changes has the additions and removals of targets near a pause of their agent, by node and in order.
	Changes map[string][]eval.TargetChange
	// Unlogged has the later changes, which are logged only if a pause follows. An agent may have died without being missed yet.
	// The caller must not modify it.
	Unlogged map[string][]eval.TargetChange
	// Complete is the time for which aggregators have kept the records.
	Complete period.Set
	// Breaks has the time since the start of the period in which they have not, however short.
	Breaks period.Set
}

// readLog returns the log since the start of a period, because a record may describe time before its own beginning.
func (h *History) readLog(p period.Period) state.Log {
	return h.cfg.Log.Read(&state.Filter{Period: period.Period{From: p.From, To: math.MaxInt64}, Kinds: []state.Kind{state.KindUnscraped}})
}

// Read returns the records that overlap a period. Until the history is loaded, a guessed target stands for all others.
func (h *History) Read(p period.Period) Records {
	log := h.readLog(p)
	all := Records{
		Targets: map[string][]Target{}, Down: map[string]period.Set{}, Changes: map[string][]eval.TargetChange{},
		Complete: withoutBreaks(log.Watched),
		Breaks:   period.Of(period.Period{From: p.From, To: log.Watched.Bounds().To}).Subtract(log.Watched),
	}
	var b labels.ScratchBuilder
	first := beginnings{}
	for i := range log.Histories {
		o := log.Histories[i].Last()
		u := o.Unscraped
		if u == nil { // An aggregator of ddd9cfb drops the field.
			continue
		}
		interval := time.Duration(u.Interval) * time.Second
		if u.Instance != 0 {
			if u.Since < p.To+seconds(labelled.ScrapedLifetime) { // A later addition shows that the period lacks nothing.
				c := eval.TargetChange{Instance: targets.Instance(u.Instance), At: u.Since, Removed: u.Removed, Moved: u.Moved, Interval: interval}
				if c.Moved {
					c.Until = cmp.Or(log.Histories[i].Ended(), forever)
				}
				all.Changes[u.Node] = append(all.Changes[u.Node], c)
			}
			continue
		}
		during := period.Period{From: u.Since, To: forever}
		if end := log.Histories[i].Ended(); end != 0 {
			during.To = cmp.Or(u.Until, end)
		}
		if u.Down && u.Since < p.To+targets.NoticeSeconds { // It applies from the node's last scrape on.
			all.Down[u.Node] = all.Down[u.Node].Union(period.Of(during))
		}
		if u.Down {
			continue
		}
		b.Reset()
		for _, pair := range o.Labels {
			b.Add(pair[0], pair[1])
		}
		outline := targets.Outline{Labels: b.Labels(), Fixed: targets.Fixed(u.Fixed)}
		t := Target{Period: during, Outline: outline, Interval: interval, FirstScrape: u.FirstScrape, Refused: u.Refused, Remote: u.Remote, Guessed: u.Guessed, Why: u.Why}
		first.note(u.Node, t, log.Histories[i].Versions[0].At)
		if t.From < p.To {
			all.Targets[u.Node] = append(all.Targets[u.Node], t)
		}
	}
	first.apply(all.Targets)
	h.mu.RLock()
	defer h.mu.RUnlock()
	all.Unlogged = h.unlogged
	if h.since == 0 {
		loading := Target{Period: period.Period{From: h.created, To: forever}, Refused: true, Guessed: true, Why: whyLoading}
		all.Targets[AnyNode] = append(all.Targets[AnyNode], loading)
	}
	for _, changes := range all.Changes {
		slices.SortStableFunc(changes, func(a, b eval.TargetChange) int { return cmp.Compare(a.At, b.At) })
	}
	return all
}

// beginnings has the beginning of each target, according to its first record. An aggregator that has just started assumes
// that each target is overdue, and must not add to a past that another has seen.
type beginnings map[targetOfNode]beginning

type targetOfNode struct {
	node   string
	labels labels.Labels
}

type beginning struct{ written, from int64 }

// note adds a record.
func (b beginnings) note(node string, t Target, written int64) {
	key := targetOfNode{node, t.Labels}
	if other, ok := b[key]; !ok || written < other.written {
		b[key] = beginning{written, t.From}
	}
}

// apply corrects the records of each node.
func (b beginnings) apply(byNode map[string][]Target) {
	for node, all := range byNode {
		for i := range all {
			t := &all[i]
			t.From = max(t.From, b[targetOfNode{node, t.Labels}].from)
		}
	}
}

// withoutBreaks joins the periods with a short break between them, and leaves a current one open.
func withoutBreaks(watched period.Set) period.Set {
	all := watched.Bridge(shortBreak)
	if end := all.Bounds().To; end >= time.Now().Unix() {
		all = all.Union(period.Set{{From: end, To: forever}})
	}
	return all
}
