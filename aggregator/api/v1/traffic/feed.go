package traffic

import (
	"cmp"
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
	// backend is zero if the series are those of the workloads' own pods.
	backend backend
	// scope selects the series of the namespace.
	scope model.Matchers
	// hasTwinServices is set if one job scrapes a pod through several Services.
	hasTwinServices bool
	// isSlow is set if a rate needs slowWindow.
	isSlow bool
}

// ownFeed returns that of the pods in a namespace.
func ownFeed(c convention, namespace string) feed {
	return feed{convention: c, namespace: namespace, scope: model.Matchers{model.Equal(model.NamespaceLabel, namespace)}}
}

// backendFeeds returns those in which a proxy reports on a namespace. It must run there or be trusted, or else a tenant could
// forge another's requests.
func backendFeeds(c convention, namespace string, trusted []string) (all []feed) {
	proxies := model.OneOf(model.NamespaceLabel, append([]string{namespace}, trusted...))
	for _, b := range c.backends {
		f := feed{convention: c, namespace: namespace, backend: b}
		if b.namespaceLabel != model.NamespaceLabel {
			f.scope = model.Matchers{proxies}
		}
		if b.namespaceLabel != "" {
			f.scope = f.scope.With(model.Equal(b.namespaceLabel, namespace))
		}
		all = append(all, f)
	}
	return all
}

func (f feed) isOfPods() bool { return f.backend == backend{} }

// scrapeLabels returns those that tell apart the targets of a pod that is scraped twice.
func (f feed) scrapeLabels() []string {
	if f.hasTwinServices { // Otherwise the label may be the application's own.
		return []string{targets.JobLabel, "service"}
	}
	return []string{targets.JobLabel}
}

// ownerLabel returns the label that shows which workload a series describes.
func (f feed) ownerLabel() string { return cmp.Or(f.backend.label, model.PodLabel) }

// ownerPattern returns a pattern for that label's values in a workload, or in any if w is nil.
func (f feed) ownerPattern(w *apiv1.Workload) string {
	if f.isOfPods() {
		return podPattern(w)
	}
	name := ".+"
	if w != nil {
		name = literal(w.Name)
	}
	return strings.NewReplacer("NAMESPACE", literal(f.namespace), "NAME", name).Replace(f.backend.pattern)
}

// selector returns the matchers for the requests of a workload, or of all if w is nil. It omits the probes by some labels.
func (f feed) selector(w *apiv1.Workload, endpoints []string) model.Matchers {
	s := f.scope.With(model.Matching(f.ownerLabel(), f.ownerPattern(w))).With(f.where...)
	if f.probes != "" {
		for _, label := range endpoints {
			s = s.With(model.Not(model.Matching(label, f.probes)))
		}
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

// podPattern returns a pattern for the names of a workload's pods, or of all if w is nil. Unlike a list of names, it stays valid
// in a saved query. Workloads whose names agree in their first 58 bytes share it.
func podPattern(w *apiv1.Workload) string {
	if w == nil {
		return ".+"
	}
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

// namesRevisions reports whether the series of a workload show their revision, in the names of their pods.
func (f feed) namesRevisions(w *apiv1.Workload) bool {
	const argoRollout = "Rollout"
	hasReplicaSets := w.Kind == string(state.KindDeployment) || w.Kind == argoRollout
	return f.isOfPods() && hasReplicaSets && len(w.Name) <= maxUncut
}
