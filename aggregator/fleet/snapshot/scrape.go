package snapshot

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/index"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// relistAfter is the maximum age of a node's pod list, in seconds. Incremental updates are
// not enough, because an agent that gets its old disk back has more pods than it reported.
// An agent lists a day of pods in milliseconds.
const relistAfter = 3600

// relistFailed is the delay, in seconds, before a node that could not read its whole pod
// list is queried for it again.
const relistFailed = 300

const (
	// maxPods limits the pods in one scrape. Kubernetes is tested with 110 per node, and
	// large nodes run 500.
	maxPods = 4096
	// maxEnded limits the ended pods that the index holds by name, which take 7 MB. Each node has an
	// equal share, and its further pods go into its [index.Overflow].
	maxEnded = 100_000
	// maxIndexed limits the periods that are recorded for one node. A month has fewer blocks.
	maxIndexed = 4096
)

// A scrape is a node's newest scrape. It is immutable.
type scrape struct {
	slot  int64         // in Unix seconds; 0 if the node has no sample
	own   [][]byte      // the chunk of the node itself, empty if there is none
	pods  [][]byte      // the pods' chunks, sorted by namespace, name and UID
	size  int           // bytes of all chunks
	torn  bool          // some chunks have unreadable rows
	local bool          // see [agents.Latest.Local]
	keep  time.Duration // the node's retention
	// resolution is the node's sampling interval, which is usually that of the snapshot.
	resolution time.Duration
	// kubeletFailure is the kubelet's error, if the scrape is old or missing for that reason. It
	// is empty if the agent reports none.
	kubeletFailure string
	// responded is the slot of the last round with a complete response, and listed that of the
	// last round with a complete pod list. 0 means never.
	responded, listed int64
	// tried is the slot of the last round that requested the pod list.
	tried int64
	// indexed is the recent time of which the node has listed its pods, if hasIndexed is set. It includes
	// history that the agent has lost since. Older agents do not report their periods.
	indexed    period.Set
	hasIndexed bool
	overflow   index.Overflow
	// stored is the time in which the node may have had samples at its last complete response.
	stored period.Set
	// periods are those that the response has listed, if hasPeriods is set.
	periods    period.Set
	hasPeriods bool
}

// wantsList reports whether the round for slot should request the node's full pod list.
func (a *scrape) wantsList(slot int64, node int32) bool {
	switch {
	case a == nil, a.responded == 0:
		return true
	case a.listed == 0:
		return slot-a.tried >= relistFailed
	}
	return slot >= a.expires(node)
}

// expires returns the slot in which a listed node must list its pods again. The node's
// number staggers it, so that not all nodes list in the same slot.
func (a *scrape) expires(node int32) int64 { return a.listed + relistAfter + int64(node%relistFailed) }

// shown reports whether the scrape is recent enough to serve when the node's slot due
// should have been sampled.
func (a *scrape) shown(due int64) bool {
	return a != nil && a.slot != 0 && due-a.slot <= model.StaleSlots*int64(a.resolution/time.Second)
}

// whole reports whether the scrape is complete.
func (a *scrape) whole() bool { return a.responded >= a.slot }

// decoders is a pool, because all nodes respond within a second.
var decoders = sync.Pool{New: func() any { return new(chunk.Decoder) }}

// A request is the part of a round that concerns one node.
type request struct {
	node   int32   // the node's number
	before *scrape // from an earlier round, or nil
	to     int64   // the round's slot
	list   bool    // request the full pod list
	// resolution is the snapshot's sampling interval.
	resolution time.Duration
	room       int // for ended pods in the index
}

// since returns the slot after which the node must list its pods. That is the slot that
// was due at its last complete response, or the start of the recent history for the full list.
func (q *request) since() int64 {
	if q.list {
		return max(0, q.to-recentSeconds)
	}
	return due(q.before.responded, q.resolution, q.before.resolution)
}

// listedSeconds returns the part of a retention for which the index keeps the pods that rounds list.
func listedSeconds(retention time.Duration) int64 {
	return min(int64(retention/time.Second), recentSeconds)
}

// gained reports whether the node's history has gained time that an incremental list omits. That
// happens when its agent restores a copy.
func (q *request) gained(resp *agents.Latest) bool {
	if q.list || !resp.HasPeriods || q.before.listed == 0 {
		return false
	}
	return !q.before.indexed.Contains(resp.Periods.Within(period.Period{From: q.to - listedSeconds(resp.Retention), To: q.since()}))
}

// index adds the time that a whole response has listed to a.indexed.
func (q *request) index(a *scrape, resp *agents.Latest) {
	kept := period.Period{From: q.to - listedSeconds(resp.Retention), To: q.to + int64(resp.Resolution/time.Second)}
	a.indexed, a.hasIndexed = a.indexed.Union(resp.Periods).Within(kept), resp.HasPeriods
	a.indexed = a.indexed[max(0, len(a.indexed)-maxIndexed):]
}

// parse validates a node's response for slots up to to. It returns the scrape and the
// changes to the index. If the response is not whole, absent pods do not count as ended.
func (q *request) parse(resp *agents.Latest, to int64, whole bool) (*scrape, []index.Change, error) {
	a := &scrape{keep: resp.Retention, pods: resp.Chunks, resolution: resp.Resolution, kubeletFailure: resp.KubeletFailure, local: resp.Local}
	a.periods, a.hasPeriods = resp.Periods, resp.HasPeriods
	var before [][]byte
	if q.before != nil {
		before, a.responded, a.listed, a.tried = q.before.pods, q.before.responded, q.before.listed, q.before.tried
		a.indexed, a.hasIndexed, a.overflow = q.before.indexed, q.before.hasIndexed, q.before.overflow
		a.stored = q.before.stored
	}
	if q.list {
		a.tried = q.to
	}
	if whole {
		a.responded, a.stored = q.to, storedPeriods(resp, q.to)
		if q.list {
			a.listed = q.to
		}
	}
	named := resp.Pods
	if len(named) > wire.MaxListedPods { // Older agents send any number. The node may then have any pod.
		named, a.listed = nil, 0
	}
	if resp.Unlisted != "" {
		a.listed = 0
	}
	if whole && a.listed != 0 {
		q.index(a, resp)
	}
	if len(resp.Chunks) > maxPods {
		return nil, nil, fmt.Errorf("%d pods exceed the limit of one node", len(resp.Chunks))
	}
	if err := a.read(to); err != nil {
		return nil, nil, err
	}
	return a, q.changes(a, before, named, whole), nil
}

// read validates the chunks in a.pods, which must be of one slot no later than to. It sorts
// them, and moves the node's own chunk to a.own.
func (a *scrape) read(to int64) error {
	rows := decoders.Get().(*chunk.Decoder)
	defer decoders.Put(rows)
	for i, b := range a.pods {
		slot, whole, err := rows.Check(b)
		switch {
		case err != nil:
			return err
		case slot <= 0:
			return errors.New("chunk without rows")
		case slot > to:
			return fmt.Errorf("requested slots up to %d, but received slot %d", to, slot)
		case i > 0 && slot != a.slot:
			return fmt.Errorf("a scrape of the slots %d and %d", a.slot, slot)
		}
		a.slot = slot
		a.size += len(b)
		a.torn = a.torn || !whole
	}
	a.pods = tidy(a.pods)
	if len(a.pods) > 0 && compareName(a.pods[0], "", "") == 0 { // it sorts first
		a.own, a.pods = a.pods[:1:1], a.pods[1:]
	}
	return nil
}

// namesOf returns the names of a validated chunk.
func namesOf(b []byte) chunk.Names {
	n, _ := chunk.NamesOf(b)
	return n
}

// compareChunks orders chunks by namespace, name and UID.
func compareChunks(a, b []byte) int {
	x, y := namesOf(a), namesOf(b)
	return x.Compare(&y)
}

// tidy sorts chunks by pod. Of several chunks of one pod, it keeps the last.
func tidy(pods [][]byte) [][]byte {
	if isTidy(pods) {
		return pods
	}
	slices.SortStableFunc(pods, compareChunks)
	kept := pods[:0]
	for i := range pods {
		if i+1 == len(pods) || compareChunks(pods[i+1], pods[i]) != 0 {
			kept = append(kept, pods[i])
		}
	}
	return kept
}

// isTidy reports whether chunks are sorted and of distinct pods, as agents send them.
func isTidy(pods [][]byte) bool {
	var previous chunk.Names
	for i, b := range pods {
		names := namesOf(b)
		if i > 0 && previous.Compare(&names) >= 0 {
			return false
		}
		previous = names
	}
	return true
}

// changes returns the index changes for pods that have started, pods that have ended, and
// pods that are only in the node's list. It adds the ended pods that exceed q.room to a.overflow.
func (q *request) changes(a *scrape, before [][]byte, named []agents.PodName, whole bool) []index.Change {
	var all, overflow []index.Change
	change := func(namespace, pod string, gone int64) index.Change {
		return index.Change{Namespace: namespace, Location: index.Location{Pod: pod, Node: q.node, Gone: gone}}
	}
	room := q.room
	addEnded := func(namespace, pod string) (fits bool) {
		into := &all
		room--
		if room < 0 {
			into = &overflow
		}
		*into = append(*into, change(namespace, pod, q.to))
		return room >= 0
	}
	// A pod whose UID has changed occurs twice, once in each list.
	for now := a.pods; len(before) > 0 || len(now) > 0; {
		switch {
		case len(before) > 0 && len(now) > 0 && compareChunks(before[0], now[0]) == 0:
			before, now = before[1:], now[1:]
		case len(before) == 0 || len(now) > 0 && compareChunks(before[0], now[0]) > 0:
			is := namesOf(now[0])
			all = append(all, change(string(is.Namespace), string(is.Name), 0))
			now = now[1:]
		default:
			was := namesOf(before[0])
			if namespace, pod := string(was.Namespace), string(was.Name); whole && len(a.find(namespace, pod)) == 0 && !addEnded(namespace, pod) {
				all = append(all, change(namespace, pod, index.Removed))
			}
			before = before[1:]
		}
	}
	for _, n := range named {
		if len(a.find(n.Namespace, n.Name)) == 0 {
			addEnded(n.Namespace, n.Name)
		}
	}
	a.overflow = a.overflow.With(overflow, q.to, listedSeconds(a.keep)+model.BlockSeconds)
	return all
}

// compareName compares a chunk's pod with a namespace and name. It ignores the UID.
func compareName(b []byte, namespace, pod string) int {
	n := namesOf(b)
	if string(n.Namespace) != namespace {
		return compareText(n.Namespace, namespace)
	}
	return compareText(n.Name, pod)
}

// compareText compares bytes with a string. Unlike a call of strings.Compare, the operators copy neither.
func compareText(b []byte, s string) int {
	switch {
	case string(b) == s:
		return 0
	case string(b) < s:
		return -1
	}
	return 1
}

// find returns the chunks of a pod, one for each UID, or of a whole namespace if pod is empty.
// The scrape may be nil.
func (a *scrape) find(namespace, pod string) [][]byte {
	if a == nil {
		return nil
	}
	from, _ := slices.BinarySearchFunc(a.pods, pod, func(b []byte, pod string) int { return compareName(b, namespace, pod) })
	to := from
	for ; to < len(a.pods); to++ {
		if n := namesOf(a.pods[to]); string(n.Namespace) != namespace || pod != "" && string(n.Name) != pod {
			break
		}
	}
	return a.pods[from:to]
}
