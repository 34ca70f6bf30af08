package requests

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A feed is the part of a convention's series that describes the workloads of a namespace.
type feed struct {
	convention
	namespace string
	// scope selects the series of the namespace.
	scope model.Matchers
	// ownerLabel shows which workload a series describes.
	ownerLabel string
	// patterns matches the values of ownerLabel for each workload, unless the values are the names of pods. anyOwner
	// matches them for all workloads, and may be empty for any.
	patterns map[state.Owner]string
	anyOwner string
	// scrapes describes the targets, if the series are scraped from the workloads' own pods.
	scrapes scrapes
	// isSlow is set if a rate needs slowWindow.
	isSlow bool
	// probed has the endpoints that get only probes and scrapes, and streams the methods whose duration is no latency.
	probed  endpointSet
	streams []string
}

// ownFeed returns the feed that the pods of a namespace serve themselves.
func (r *reader) ownFeed(c convention, namespace string) feed {
	scope := model.Matchers{model.Equal(model.NamespaceLabel, namespace)}
	return feed{convention: c, namespace: namespace, scope: scope, ownerLabel: model.PodLabel, anyOwner: r.anyPod}
}

func ownerOf(w *apiv1.Workload) state.Owner {
	return state.Owner{Kind: state.Kind(w.Kind), Name: w.Name}
}

func refOf(w *apiv1.Workload) state.Ref {
	return state.Ref{Kind: state.Kind(w.Kind), Namespace: w.Namespace, Name: w.Name}
}

// isOfPods reports whether the series are scraped from the workloads' pods.
func (f feed) isOfPods() bool { return f.ownerLabel == model.PodLabel }

// namesPods reports whether each series names the pod that has served its requests.
func (f feed) namesPods() bool { return f.patterns == nil }

// isOfCallers reports whether the requests are counted before they reach the pods.
func (f feed) isOfCallers() bool { return len(f.backends) > 0 && !f.isOfPods() }

// place returns where the requests are counted.
func (f feed) place() string { return cmp.Or(f.proxy, apiv1.Application) }

// scrapeLabels returns the labels that distinguish the targets of a pod that is scraped twice.
func (f feed) scrapeLabels() []string {
	if f.scrapes.hasTwinServices { // Otherwise the label may be the application's own.
		return []string{targets.JobLabel, serviceLabel}
	}
	return []string{targets.JobLabel}
}

// ownerPattern returns a pattern for the values of ownerLabel in a workload, or in any if w is nil. It is empty if the feed does
// not describe the workload.
func (f feed) ownerPattern(w *apiv1.Workload) string {
	switch {
	case w == nil:
		return cmp.Or(f.anyOwner, ".+")
	case f.namesPods():
		return podPattern(w)
	}
	return f.patterns[ownerOf(w)]
}

// selector returns the matchers for the requests of a workload, or of all if w is nil. It omits the usual probes by some labels.
func (f feed) selector(w *apiv1.Workload, endpoints []string) model.Matchers {
	s := f.scope.With(model.Matching(f.ownerLabel, f.ownerPattern(w))).With(f.where...).With(f.withoutProbes(endpoints)...)
	byLabel := f.probed.byLabel()
	for _, label := range slices.Sorted(maps.Keys(byLabel)) {
		s = s.With(model.Not(model.AnyOf(label, byLabel[label]...)))
	}
	return s
}

// The parts of pods' names. Kubernetes generates them without vowels.
const (
	hashPattern   = `[^aeiou-]{5,10}`
	randomPattern = `[^aeiou-]{5}`
	// maxUncut is the longest name of a workload whose pods' names have all of it, and a whole hash.
	maxUncut = 46
)

// podPattern returns a pattern for the names of a workload's pods. Unlike a list of names, it stays valid
// in a saved query. Workloads whose names agree in their first 58 bytes share it.
func podPattern(w *apiv1.Workload) string {
	name := literal(w.Name)
	switch kind := state.Kind(w.Kind); {
	case kind == state.KindPod:
		return name
	case kind == state.KindStaticPod:
		return name + "-.+"
	case kind == state.KindStatefulSet:
		return name + "-[0-9]+"
	case len(w.Name) > maxUncut:
		return literal(workload.Stem(w.Name)) + "[^aeiou]+"
	case kind == state.KindDeployment:
		return name + "-" + hashPattern + "-" + randomPattern
	case kind == state.KindCronJob:
		return name + "-[0-9]{8,10}-.+"
	case kind == state.KindDaemonSet, kind == state.KindReplicaSet, kind == state.KindJob:
		return name + "-" + randomPattern
	}
	return name + "-([0-9]+|(" + hashPattern + "-)?" + randomPattern + ")"
}

// patternOfAll returns a pattern for the start of the names of some workloads' pods. A query may have only few character classes.
func patternOfAll(all []*apiv1.Workload) string {
	var patterns []string
	for _, w := range all {
		if w.Kind == string(state.KindPod) {
			patterns = append(patterns, literal(w.Name))
		} else {
			patterns = append(patterns, literal(workload.Stem(w.Name))+".+")
		}
	}
	return strings.Join(patterns, "|")
}

// podsOf returns the matchers for the series of a workload's pods.
func podsOf(w *apiv1.Workload) model.Matchers {
	return model.Matchers{model.Equal(model.NamespaceLabel, w.Namespace), model.Matching(model.PodLabel, podPattern(w))}
}

// namesRevisions reports whether the series of a workload show their revision, in the names of their pods.
func (f feed) namesRevisions(w *apiv1.Workload) bool {
	const argoRollout = "Rollout"
	hasReplicaSets := w.Kind == string(state.KindDeployment) || w.Kind == argoRollout
	return f.namesPods() && hasReplicaSets && len(w.Name) <= maxUncut
}
