package requests

import (
	"context"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// exportedPrefix is added to a label of a series that the target's own label displaces.
const exportedPrefix = "exported_"

// callerFeeds returns the feeds in which proxies report on some workloads of a namespace.
func (r *reader) callerFeeds(all []*apiv1.Workload) (feeds []feed) {
	namespace := all[0].Namespace
	for _, c := range proxies {
		if len(c.backends) == 0 || !r.mayReport(namespace, c.requests()) {
			continue
		}
		if why := r.Objects.Unknown(); why != "" {
			r.lacks.add("the requests at proxies may be missing, because " + why)
		}
		patterns := map[state.Owner]string{}
		for _, w := range all {
			if pattern := attributedPattern(r.describeObjects(w).Backends, c.naming); pattern != "" {
				patterns[ownerOf(w)] = pattern
			}
		}
		feeds = append(feeds, r.backendFeeds(c, namespace, patterns)...)
	}
	return feeds
}

// attributedPattern returns a pattern for the backends of one naming that are only their workload's, or "".
func attributedPattern(backends []serving.Backend, naming serving.Naming) string {
	var patterns []string
	for _, b := range backends {
		if b.Naming == naming && b.Unattributed == "" {
			patterns = append(patterns, b.Pattern)
		}
	}
	return strings.Join(patterns, "|")
}

// backendFeeds returns a feed for each label in which a proxy may name the backends of some patterns.
func (in Inputs) backendFeeds(c convention, namespace string, patterns map[state.Owner]string) (all []feed) {
	if len(patterns) == 0 {
		return nil
	}
	reporters := model.AnyOf(model.NamespaceLabel, in.reporters(namespace, c.requests())...)
	for _, b := range c.backends {
		f := feed{convention: c, namespace: namespace, ownerLabel: b.label, patterns: patterns, anyOwner: ".+", scope: c.undisplaced(b)}
		if b.namespaceLabel != model.NamespaceLabel { // Only a trusted target can set this label to another namespace.
			f.scope = f.scope.With(reporters)
		}
		if b.namespaceLabel != "" {
			f.scope = f.scope.With(model.Equal(b.namespaceLabel, namespace))
		} else {
			f.anyOwner = ".*" + literal(namespace) + ".*"
		}
		all = append(all, f)
	}
	return all
}

// undisplaced returns the matchers for the series in which a backend's labels are the proxy's own. In the others, these labels
// name the target, which is the proxy itself.
func (c convention) undisplaced(b backend) (ms model.Matchers) {
	for _, label := range []string{b.namespaceLabel, b.label} {
		exported := exportedPrefix + label
		isUsed := func(other backend) bool { return other.namespaceLabel == exported || other.label == exported }
		if slices.ContainsFunc(c.backends, isUsed) {
			ms = append(ms, model.Equal(exported, ""))
		}
	}
	return ms
}

// noteUnattributed states which proxies may have counted requests of a workload that its readings lack, and why.
func (r *reader) noteUnattributed(ctx context.Context, w *apiv1.Workload, readings []reading, p Span) {
	backends := r.describeObjects(w).Backends
	for _, c := range proxies {
		if len(c.backends) == 0 {
			continue
		}
		isRead := slices.ContainsFunc(readings, func(one reading) bool { return one.feed.proxy == c.proxy })
		if !r.mayReport(w.Namespace, c.requests()) {
			// Every Service has a backend of this naming, even if no proxy sends it requests.
			isLikely := c.naming != serving.ByService || (len(readings) == 0 && !c.isOutbound)
			hasBackend := attributedPattern(backends, c.naming) != ""
			if isLikely && hasBackend && r.Store.MayHave("", c.requests()) {
				addNote(w, "Requests at %s are left out, because its namespace is neither trusted nor shared.", c.proxy)
			}
			continue
		}
		if why := r.whyUnattributed(ctx, c, w, backends, p); why != "" {
			addNote(w, "Some requests at %s are left out, because %s.", c.proxy, why)
		} else if why := r.Objects.Unwatched(c.naming); why != "" && !isRead && len(backends) > 0 {
			addNote(w, "Requests at %s may be left out, because %s.", c.proxy, why)
		}
	}
}

// whyUnattributed returns the reason of the first backend that has series and is not attributed, or "".
func (r *reader) whyUnattributed(ctx context.Context, c convention, w *apiv1.Workload, backends []serving.Backend, p Span) string {
	backends = slices.DeleteFunc(slices.Clone(backends), func(b serving.Backend) bool { return b.Naming != c.naming || b.Unattributed == "" })
	if len(backends) == 0 {
		return ""
	}
	var patterns []string
	for _, b := range backends {
		patterns = append(patterns, b.Pattern)
	}
	for _, f := range r.backendFeeds(c, w.Namespace, map[state.Owner]string{ownerOf(w): strings.Join(patterns, "|")}) {
		for name := range r.presenceIn(ctx, f, w, p) {
			i := slices.IndexFunc(backends, func(b serving.Backend) bool { return model.Matching(f.ownerLabel, b.Pattern).Matches(name) })
			return backends[max(i, 0)].Unattributed
		}
	}
	return ""
}
