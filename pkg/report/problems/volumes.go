package problems

import (
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// exhausted is the used share of a volume at which writes are about to fail.
const exhausted = 0.99

// A Volume is the newest sample of a persistent volume claim.
type Volume struct {
	Claim Name
	Node  string
	// Space and Inodes are the shares that are no longer available, or 0 if they are unknown or have no limit.
	Space, Inodes float64
	// Available is in bytes.
	Available uint64
	// Held is set if the volume has had no sample since it was found to be full.
	Held bool
}

// fullVolumes omits the claims that all pods mount read-only, which cannot fill up, and those that are exempt.
func fullVolumes(f *Facts) (all []Problem) {
	if len(f.Volumes) == 0 {
		return nil
	}
	writers := f.writers()
	for _, v := range f.Volumes {
		p := Problem{Type: VolumeFull, Severity: Warning, Kind: state.KindClaim, Namespace: v.Claim.Namespace, Name: v.Claim.Name, Node: v.Node}
		writer, mounted := writers[v.Claim]
		p.weight = max(v.Space, v.Inodes)
		if p.weight < Full || mounted && writer == "" || exempt(f.Claims[v.Claim]) {
			continue
		}
		if v.Held && !f.isMountedOn(v.Claim, v.Node) { // That explains the lack of samples.
			continue
		}
		if mounted {
			p.Workload = f.Pods[Name{p.Namespace, writer}].Workload(writer)
		}
		if p.weight >= exhausted {
			p.Severity = Critical
		}
		p.Detail = fmt.Sprintf("The volume is %s full, with %s left.", percent(v.Space), obs.Bytes(int64(v.Available)))
		if v.Inodes > v.Space {
			p.Detail = fmt.Sprintf("The volume has used %s of its inodes.", percent(v.Inodes))
		}
		if v.Held {
			p.hold()
		}
		all = append(all, p)
	}
	return all
}

// isMountedOn reports whether a pod on a node mounts a claim.
func (f *Facts) isMountedOn(claim Name, node string) bool {
	if f.mounts == nil {
		f.mounts = map[mount]bool{}
		for pod, o := range f.Pods {
			for _, c := range o.Pod.Spec.Claims {
				m := mount{claimOf(pod, c), o.Pod.Node}
				f.mounts[m] = f.mounts[m] || !o.Pod.Finished()
			}
		}
	}
	return f.mounts[mount{claim, node}]
}

type mount struct {
	claim Name
	node  string
}

// exempt reports whether a claim can only be read, or has the label with which kubernetes-mixin's users mark a
// volume that is meant to be full. The claim may be nil.
func exempt(claim *state.Object) bool {
	if claim == nil {
		return false
	}
	var modes []string
	for _, s := range claim.Resource.Samples {
		if mode, ok := s.Labels.Get("access_mode"); ok {
			modes = append(modes, mode)
		}
	}
	// PromQL has the same label for both spellings.
	excluded := slices.Contains(claim.Labels, [2]string{"excluded_from_alerts", "true"}) || slices.Contains(claim.Labels, [2]string{"excluded-from-alerts", "true"})
	return excluded || slices.Equal(modes, []string{"ReadOnlyMany"})
}

// writers returns the last pod by name that may write to each mounted claim, or "" if none may.
func (f *Facts) writers() map[Name]string {
	writers := map[Name]string{}
	for pod, o := range f.Pods {
		if o.Pod.Finished() {
			continue
		}
		for _, c := range o.Pod.Spec.Claims {
			claim, writer := claimOf(pod, c), pod.Name
			if c.ReadOnly {
				writer = ""
			}
			writers[claim] = max(writers[claim], writer)
		}
	}
	return writers
}
