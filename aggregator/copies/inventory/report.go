package inventory

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
	"unique"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// fetchTimeout limits a poll or an order. An agent responds from memory.
	fetchTimeout = 3 * time.Second
	// grantMargin is how long a grant is accepted beyond the retention, and how far it may have been
	// issued in the future by another aggregator's clock.
	grantMargin = time.Hour
	// firstSampleWithin is how long an agent without samples is polled more often.
	firstSampleWithin = 2 * time.Minute
	// lastSlotWithin is how long after a node's departure its last slot may still reach a holder.
	lastSlotWithin = 5 * time.Second

	// These limit the memory and the CPU time that one report takes.
	maxRejected   = 64  // grants that fail verification; the remaining new ones wait for the next poll
	maxPeriods    = 512 // of a ring or a copy; the newest are kept
	maxName       = 253 // bytes, as in Kubernetes
	maxError      = 200 // bytes
	maxBytes      = 1 << 50
	maxSources    = 32
	maxSourceName = 32 // bytes
)

// A report is a validated [copies.Report]. It is immutable once it is recorded.
type report struct {
	from    roster.Member
	at      time.Time
	ring    period.Set
	losses  period.Set // see [copies.Report.PowerLosses]
	kinds   Kinds
	cluster []copies.ClusterFile
	sources []string
	clock   clock
	space   copies.Space

	ringBytes, budget, used int64
	resolution, retention   int64
	stopping, ringFull      bool
	copies                  []*Copy // Periods equals Reported
	// grants holds a digest of the grant of each copy. A grant is verified only once, so it stays
	// valid after its CA is withdrawn, which gives placement the time to replace it.
	grants   [][16]byte
	rejected []string
	// hash is the [copies.Report.Hash] if all copies are accepted, and otherwise empty.
	hash string
}

// A request describes an agent when its report was requested.
type request struct {
	from     roster.Member
	previous *report // may be nil
	at       time.Time
}

// fetch sends orders to an agent, or polls it if orders is nil, and records the result.
func (inv *Inventory) fetch(ctx context.Context, name string, orders *copies.Orders) error {
	inv.mu.Lock()
	a := inv.agents[name]
	ok := a != nil && a.alive && a.canHold()
	inv.mu.Unlock()
	if !ok {
		return fmt.Errorf("%s has no running agent that can hold copies", name)
	}
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	inv.mu.Lock()
	asked := request{from: a.member, previous: a.report, at: time.Now()}
	inv.mu.Unlock()

	bounded, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var raw copies.Report
	var err error
	if orders != nil {
		raw, err = inv.cfg.Agents.Order(bounded, name, *orders)
	} else {
		raw, err = inv.cfg.Agents.Report(bounded, name)
	}
	if err != nil && ctx.Err() != nil {
		return err // the agent is not at fault
	}
	var r *report
	if err == nil {
		r = inv.accept(name, &raw, asked)
	}
	inv.countPoll(err)
	inv.record(a, r, err)
	return err
}

// accept returns the validated form of a report that has just arrived.
func (inv *Inventory) accept(holder string, raw *copies.Report, asked request) *report {
	var hash string
	switch {
	case !raw.Abridged:
		hash = raw.Hash()
	case asked.previous != nil:
		hash = asked.previous.hash
	}
	r := inv.validate(holder, raw, asked.previous)
	r.from, r.at = asked.from, asked.at
	if len(r.copies) == len(raw.Copies) {
		r.hash = hash
	}
	if raw.Time != 0 {
		ahead := query.ClockOffset(time.UnixMilli(raw.Time), asked.at, time.Now())
		r.clock = clock{known: true, ahead: ahead, off: query.ClockIsOff(ahead, time.Duration(r.resolution)*time.Second)}
	}
	return r
}

// validate bounds a report, and separates the copies with a valid grant from the others.
func (inv *Inventory) validate(holder string, raw *copies.Report, previous *report) *report {
	r := &report{
		ringBytes: size(raw.Ring.Bytes), budget: size(raw.Budget), space: spaceOf(raw.Space),
		resolution: min(max(raw.Resolution, 1), 3600), retention: raw.Retention, stopping: raw.Stopping, ringFull: raw.RingFull,
	}
	// The blocks from before a clock was set back lie ahead. They would hide the period that is growing.
	present := time.Now().Unix() + model.StaleSlots*r.resolution
	r.ring, r.kinds = periodsOf(raw.Ring.Periods, present), kindsOf(raw.Ring.Kinds, present)
	r.losses = periodsOf(raw.PowerLosses[:min(len(raw.PowerLosses), copies.MaxPowerLosses)], present)
	r.cluster = slices.DeleteFunc(slices.Clone(raw.Cluster[:min(len(raw.Cluster), copies.MaxClusterFiles)]), func(f copies.ClusterFile) bool {
		return !copies.ValidClusterFile(f.Name)
	})
	for _, source := range raw.Sources[:min(len(raw.Sources), maxSources)] {
		if len(source) <= maxSourceName && utf8.ValidString(source) { // Any other would change in the stored register.
			r.sources = append(r.sources, source)
		}
	}
	all := slices.SortedStableFunc(slices.Values(raw.Copies), func(a, b copies.Copy) int { return strings.Compare(a.Node, b.Node) })
	all = slices.CompactFunc(all, func(a, b copies.Copy) bool { return a.Node == b.Node })
	oldest := time.Now().Add(-time.Duration(inv.View().Register.Retention())*time.Second - grantMargin)
	for _, c := range all {
		r.used += size(c.Bytes)
		if len(c.Node) > maxName {
			continue
		}
		sum := sha256.Sum256([]byte(c.Grant))
		digest := [16]byte(sum[:16])
		if i, ok := previous.find(c.Node); ok && raw.Abridged {
			digest = previous.grants[i]
			c.Namespaces = slices.Clone(previous.copies[i].Namespaces)
		}
		issued, valid := previous.verified(c.Node, digest)
		if !valid {
			if len(r.rejected) >= maxRejected {
				continue
			}
			var err error
			issued, err = c.Grant.Verify(inv.cfg.Identity, c.Node, holder)
			valid = err == nil
		}
		if !valid || issued.Before(oldest) || time.Until(issued) > grantMargin {
			r.rejected = append(r.rejected, c.Node)
			continue
		}
		for i, name := range c.Namespaces {
			c.Namespaces[i] = unique.Make(name).Value()
		}
		slices.Sort(c.Namespaces)
		periods := periodsOf(c.Periods, present)
		r.grants, r.copies = append(r.grants, digest), append(r.copies, &Copy{
			Node: c.Node, Holder: holder, Periods: periods, Reported: periods, Kinds: kindsOf(c.Kinds, present), Issued: issued, Bytes: size(c.Bytes), Namespaces: slices.Clone(slices.Compact(c.Namespaces)),
			SeriesBytes: size(c.SeriesBytes), Following: c.Following, Followed: c.Followed, Kept: c.Kept, EvictedBefore: c.EvictedBefore, Error: strings.Clone(strings.ToValidUTF8(c.Error[:min(len(c.Error), maxError)], "")),
		})
	}
	return r
}

// verified returns the time of issue of a grant that r has accepted for a node. r may be nil.
func (r *report) verified(node string, digest [16]byte) (issued time.Time, ok bool) {
	i, ok := r.find(node)
	if !ok || r.grants[i] != digest {
		return time.Time{}, false
	}
	return r.copies[i].Issued, true
}

// find returns the index of a node's copy. r may be nil.
func (r *report) find(node string) (index int, ok bool) {
	if r == nil {
		return 0, false
	}
	return slices.BinarySearchFunc(r.copies, node, func(c *Copy, node string) int { return strings.Compare(c.Node, node) })
}

// periodsOf returns the valid periods that begin no later than present.
func periodsOf(reported period.Set, present int64) period.Set {
	s := slices.DeleteFunc(period.Of(reported...), func(p period.Period) bool { return p.From > present })
	return s[max(0, len(s)-maxPeriods):].Within(period.Period{From: 1, To: register.Forever})
}

// kindsOf is like periodsOf for the kinds that this version tracks.
func kindsOf(reported map[copies.Kind]copies.Stored, present int64) Kinds {
	valid := func(kind copies.Kind) copies.Stored {
		return copies.Stored{Periods: periodsOf(reported[kind].Periods, present), EvictedBefore: reported[kind].EvictedBefore}
	}
	return Kinds{Known: reported != nil, States: valid(copies.States), Series: valid(copies.Series)}
}

// spaceOf bounds the sizes that an agent has reported, and omits an invalid name.
func spaceOf(s copies.Space) copies.Space {
	valid := func(u copies.Usage) copies.Usage { return copies.Usage{Bytes: size(u.Bytes), Budget: size(u.Budget)} }
	space := copies.Space{Samples: valid(s.Samples), Changes: valid(s.Changes), Series: valid(s.Series), ClusterFile: size(s.ClusterFile)}
	if len(validation.IsDNS1123Label(s.LargestNamespace)) == 0 {
		space.LargestNamespace = s.LargestNamespace
	}
	return space
}

func size(bytes int64) int64 { return min(max(bytes, 0), maxBytes) }

// record stores the result of a request, passes it to the register, and schedules the next poll.
func (inv *Inventory) record(a *agent, r *report, err error) {
	inv.mu.Lock()
	defer inv.mu.Unlock()
	now := time.Now()
	again := func(after time.Duration) {
		if at := now.Add(after); at.Before(a.due) {
			a.due = at
		}
	}
	a.tried, a.err, inv.stale = true, err, true
	a.shown = nil
	if err != nil {
		again(pollSoon << min(a.failures, 5))
		a.failures++
		inv.log.Debug("report of copies not received", "node", a.name, "err", err)
		// An agent that never reports may sample all the same.
		if n := inv.View().Register.Node(a.name); a.failures > 1 && a.counts(now) && (n == nil || !n.Open) {
			inv.register.Running(a.name, startOf(a.member, now))
		}
		return
	}
	start := startOf(r.from, now)
	if a.counts(now) {
		inv.register.Sampled(a.name, register.Ring{
			Periods: r.ring, Series: r.kinds.Series.Periods, PowerLosses: r.losses, Sources: r.sources, Start: start, Retention: r.retention,
		})
		inv.recordClock(a, r)
	}
	// The holders have the last samples of the previous process. Its period is presumed to end where
	// the new ring begins, so they are polled again once that exists.
	if old := a.report; old == nil || !sameProcess(old.from, r.from) || len(old.ring) == 0 && len(r.ring) > 0 {
		inv.pollHolders(a.name)
		inv.notify()
	}
	a.report, a.failures = r, 0
	if r.stopping || len(r.ring) == 0 && now.Sub(time.Unix(start, 0)).Abs() < firstSampleWithin {
		again(pollSoon)
	}
	running := r.ring
	if end := r.ring.Bounds().To; end >= r.at.Unix()-r.resolution {
		running = extended(running) // its next slot is not due yet
	}
	// A copy that ends in this time may have lost its own end.
	running = running.Subtract(copies.Unsynced(r.losses, time.Duration(r.resolution)*time.Second))
	for _, c := range r.copies {
		if absent, ok := inv.missed[c.Node]; ok && c.Following && now.Sub(absent.since) < lastSlotWithin {
			again(pollSoon)
		}
		inv.register.Held(c.Node, register.Holding{
			Periods: c.Reported, Series: c.Kinds.Series.Periods, Followed: c.Followed, Holder: running, At: r.at.Unix(), EvictedBefore: c.EvictedBefore, Retention: r.retention,
			GrantAge: now.Unix() - c.Issued.Unix(),
		})
	}
}

func sameProcess(a, b roster.Member) bool {
	return a.Start.Equal(b.Start) && a.Addr == b.Addr && a.PeerPort == b.PeerPort
}
