package api

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// lowFree is the free disk space, in bytes, below which the page warns. It is four times
// the amount at which the ring stops writing.
const lowFree = 64 << 20

// ringPage is /debug/ring. It shows the stored history, its location and its gaps.
type ringPage struct {
	obs.Problems `json:"problems"`
	ring.Status
	// Gaps lists the periods without samples, newest first.
	Gaps []ring.Gap `json:"gaps"`

	now time.Time
}

func (p *Pages) ring() any {
	s, now := p.Ring(), time.Now()
	page := ringPage{Status: s, now: now}
	page.Problems = append([]string{}, page.storeProblems()...)
	page.Problems = append(page.Problems, page.slotProblems()...)
	page.Gaps = page.gaps()
	return page
}

// storeProblems describes the problems of the store on disk.
func (p *ringPage) storeProblems() (problems []string) {
	s := &p.Status
	if s.State != ring.OnDisk {
		what := "Samples are kept in memory only"
		if s.State == ring.ReadOnly {
			what = "New samples are kept in memory only (the history on disk is served)"
		}
		what += since(s.Since)
		if p.Unstored > 0 {
			what += fmt.Sprintf(", %s so far, which end with the process", obs.Count(p.Unstored, "slot"))
		}
		problems = append(problems, fmt.Sprintf("%s: %s %s", what, sentence(s.Error), p.remedy()))
	} else if s.FreeBytes > 0 && s.FreeBytes < lowFree {
		problems = append(problems, fmt.Sprintf("The file system of %s is nearly full: %s are free. Free some, or lower --max-disk (now %s), before samples are kept in memory only.",
			p.Dir, obs.Bytes(s.FreeBytes), obs.Bytes(s.MaxDisk)))
	}
	for _, a := range s.SetAside {
		what, remedy := "A damaged store", "Its readable data was copied to the new store. See the node's kernel log for errors of its disk, then delete that directory."
		if a.Foreign {
			what, remedy = "Another node's history", "Nothing of it is served. If it is not needed, delete that directory; if nodes are made from an image, take the history out of that."
		}
		problems = append(problems, fmt.Sprintf("%s was set aside as %s/%s (%s): %s %s", what, p.Dir, a.Name, obs.Bytes(a.Bytes), sentence(a.Why), remedy))
	}
	if s.Lost > 0 {
		problems = append(problems, fmt.Sprintf("%s of the history could not be read when a store was found damaged: "+
			"those pods have gaps until the blocks expire. Nothing is left to do.", obs.Count(s.Lost, "chunk")))
	}
	return problems
}

// remedy suggests a fix for an unwritable store.
func (p *ringPage) remedy() string {
	switch p.Fault {
	case ring.NoSpace:
		free := ""
		if p.FreeBytes > 0 {
			free = fmt.Sprintf(" (%s are left)", obs.Bytes(p.FreeBytes))
		}
		return fmt.Sprintf("Free some space there%s, or lower --max-disk; it is tried again every minute.", free)
	case ring.NoPermission:
		return fmt.Sprintf("Let the agent's user write to %s. It is tried again every minute.", p.Dir)
	case ring.ReadOnlyVolume:
		return "Mount the volume writable; a file system that the kernel made read-only had errors: see the node's kernel log."
	case ring.InUse:
		return "Is another agent running on this node, or the one before it still stopping?"
	case ring.OtherSchema:
		return "The store on disk is left as it is."
	case ring.FailingDisk:
		return "See the node's kernel log and the load of its disk; a broken disk has to be replaced."
	default:
		return "See the agent's log, and the node's disk."
	}
}

// slotProblems describes missing or future samples.
func (p *ringPage) slotProblems() []string {
	resolution := p.resolution()
	if p.Newest == 0 {
		return []string{"There is no sample yet. If this persists, see the page summary."}
	}
	newest := time.Unix(p.Newest, 0)
	age := p.now.Sub(newest)
	switch {
	case age < -resolution:
		return []string{fmt.Sprintf("The newest sample is in the future, %s: this node's clock was set back by %s. Check its time synchronisation.",
			newest.UTC().Format(time.RFC3339), obs.Span(-age))}
	case p.late(resolution):
		return []string{fmt.Sprintf("No sample has come for %s, and one should every %v: see the page summary.", obs.Span(age), resolution)}
	}
	return nil
}

// late reports whether sampling has stopped. It allows one extra slot, because a slot's
// age counts from its start.
func (p *ringPage) late(resolution time.Duration) bool {
	return p.Newest != 0 && resolution > 0 && p.now.Sub(time.Unix(p.Newest, 0)) > (lateSlots+1)*resolution
}

// resolution returns the newest block's sampling interval, or 0 if there is no block.
func (p *ringPage) resolution() time.Duration {
	if all := p.all(); len(all) > 0 {
		return time.Duration(all[0].Resolution) * time.Second
	}
	return 0
}

// all returns all blocks, newest first.
func (p *ringPage) all() []ring.BlockInfo {
	all := p.All()
	slices.SortStableFunc(all, func(a, b ring.BlockInfo) int {
		return cmp.Or(cmp.Compare(b.Start, a.Start), cmp.Compare(b.Seq, a.Seq))
	})
	return all
}

// gaps returns the ongoing gap, the gaps recorded in blocks, and those between blocks.
func (p *ringPage) gaps() []ring.Gap {
	gaps, blocks := []ring.Gap{}, p.all()
	if r := p.resolution(); p.late(r) {
		gaps = append(gaps, ring.Gap{From: p.Newest + int64(r/time.Second), To: model.SlotOf(p.now, r), Why: "ongoing: see the page summary"})
	}
	for i, b := range blocks {
		for _, g := range slices.Backward(b.Gaps) {
			gaps = append(gaps, g)
		}
		if i+1 == len(blocks) {
			break
		}
		if end := blocks[i+1].Start + model.BlockSeconds; end < b.Start {
			gaps = append(gaps, ring.Gap{From: end, To: b.Start - max(b.Resolution, 1), Why: "nothing was sampled for a whole block: the agent was not running, or see its log of that time"})
		}
	}
	return gaps
}
