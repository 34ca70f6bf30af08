package scraper

import (
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// withUnlisted returns a new list, together with the targets of the previous list that its aggregator could not list.
func withUnlisted(next, previous *targets.List) *targets.List {
	if len(next.Unlisted) == 0 {
		return next
	}
	merged := &targets.List{Pools: map[string]*targets.Pool{}, Reserved: next.Reserved, Unlisted: next.Unlisted}
	keptURLs := map[string]bool{}
	for _, t := range previous.Targets {
		isListed := slices.ContainsFunc(next.Targets, func(other *targets.Target) bool { return other.Pool == t.Pool && other.URL == t.URL })
		if next.MayLack(t) && !isListed {
			merged.Targets = append(merged.Targets, t)
			merged.Pools[t.Pool] = previous.Pools[t.Pool]
			merged.Reserved = previous.Reserved // A list without targets has none.
			keptURLs[t.URL] = true
		}
	}
	// An annotation yields to a monitor, which the aggregator lacks.
	listed := slices.DeleteFunc(slices.Clone(next.Targets), func(t *targets.Target) bool { return t.IsAnnotated() && keptURLs[t.URL] })
	merged.Targets = append(listed, merged.Targets...)
	merged.Targets = merged.Targets[:min(len(merged.Targets), targets.MaxTargets)]
	maps.Copy(merged.Pools, next.Pools)
	return merged
}

// credentialsWithUnlisted returns the credentials of an update, together with the previous credentials of the targets that
// [withUnlisted] has kept.
func credentialsWithUnlisted(next, previous *targets.Update) map[string]targets.Credentials {
	if len(next.List.Unlisted) == 0 {
		return next.Credentials
	}
	all := map[string]targets.Credentials{}
	for _, t := range next.List.Targets {
		if kept, ok := previous.Credentials[t.Pool]; ok && next.List.MayLack(t) {
			all[t.Pool] = kept
		}
	}
	maps.Copy(all, next.Credentials)
	return all
}
