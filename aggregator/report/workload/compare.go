package workload

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// A difference in usage counts if it is at least notableShare of the earlier value, and at least notableCPU millicores or
// notableMemory bytes.
const notableShare, notableCPU, notableMemory = 0.1, 5, 4 * mebibyte

// compareRevisions compares each revision of a workload with the one before it, and sets the verdict on the last rollout.
func compareRevisions(w *apiv1.Workload) {
	var named []*apiv1.Revision
	for i := range w.Revisions {
		if w.Revisions[i].Name != "" {
			named = append(named, &w.Revisions[i])
		}
	}
	// After a rollback, the current revision is not the last that was created.
	place := func(r *apiv1.Revision) int64 {
		if r.Current {
			return math.MaxInt64
		}
		return r.Last
	}
	slices.SortStableFunc(named, func(a, b *apiv1.Revision) int { return cmp.Compare(place(a), place(b)) })
	for i := 1; i < len(named); i++ {
		before, after := named[i-1], named[i]
		after.Previous = before.Name
		for j := range after.Containers {
			c := &after.Containers[j]
			was := containerNamed(before, c.Name)
			c.Change = apiv1.Changes{Mean: difference(was.Mean, c.Mean), P95: difference(was.P95, c.P95), Max: difference(was.Max, c.Max)}
		}
		w.Verdict = verdict(before, after)
	}
}

// containerNamed returns the zero value if the revision has no such container.
func containerNamed(r *apiv1.Revision, name string) apiv1.WorkloadContainer {
	if i := slices.IndexFunc(r.Containers, func(c apiv1.WorkloadContainer) bool { return c.Name == name }); i >= 0 {
		return r.Containers[i]
	}
	return apiv1.WorkloadContainer{}
}

func difference(before, after apiv1.Used) apiv1.Difference {
	notable := func(before, after *uint64, least float64) int64 {
		if before == nil || after == nil {
			return 0
		}
		by := int64(*after) - int64(*before)
		if math.Abs(float64(by)) < max(least, notableShare*float64(*before)) {
			return 0
		}
		return by
	}
	return apiv1.Difference{CPU: notable(before.CPU, after.CPU, notableCPU), Memory: notable(before.Memory, after.Memory, notableMemory)}
}

// verdict compares the mean usage of two revisions in a sentence. If any container has changed, it omits the others.
func verdict(before, after *apiv1.Revision) string {
	var changed, unchanged []string
	for _, c := range after.Containers {
		was := containerNamed(before, c.Name).Mean
		var phrases []string
		if was.CPU != nil && c.Mean.CPU != nil {
			phrases = append(phrases, comparative(*was.CPU, c.Change.Mean.CPU)+" CPU")
		}
		if was.Memory != nil && c.Mean.Memory != nil {
			phrases = append(phrases, comparative(*was.Memory, c.Change.Mean.Memory)+" memory")
		}
		subject := "a pod"
		if len(after.Containers) > 1 || len(before.Containers) > 1 {
			subject = "container " + c.Name
		}
		switch clause := subject + " uses " + strings.Join(phrases, " and "); {
		case len(phrases) == 0:
		case c.Change.Mean == apiv1.Difference{}:
			unchanged = append(unchanged, clause)
		default:
			changed = append(changed, clause)
		}
	}
	if len(changed) == 0 {
		changed = unchanged
	}
	if len(changed) == 0 {
		return "The last two revisions have no samples to compare."
	}
	return "Compared with the previous revision, " + strings.Join(changed, "; ") + " on average."
}

// comparative returns a phrase such as "99 % more".
func comparative(before uint64, by int64) string {
	switch {
	case by == 0:
		return "about the same"
	case before == 0:
		return "more"
	case by < 0:
		return fmt.Sprintf("%.0f %% less", -100*float64(by)/float64(before))
	default:
		return fmt.Sprintf("%.0f %% more", 100*float64(by)/float64(before))
	}
}
