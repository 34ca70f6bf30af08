package silence

import (
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A rule with the annotation ruleAnnotation, whatever its value, admits only the silences on cluster-scoped objects.
// That keeps tenants from silencing an alert that is about them, but not for them.
const ruleAnnotation = "silences"

// watchdog is the alert that always fires. A service pages when it stops, so only a silence that names it covers it.
const watchdog = "Watchdog"

// An alert that counts several objects may name the pod and the node of one in these annotations. Their silences then cover it.
const (
	PodAnnotation  = "silenced_pod"
	NodeAnnotation = "silenced_node"
)

// A selection is the alerts that a silence covers.
type selection struct {
	target state.Ref
	alert  string
	// clusterScoped describes the annotated object.
	clusterScoped bool
}

// relatives are the owners and the node of an object.
type relatives struct {
	refs []state.Ref
	seen time.Time
}

// Find returns the silence that covers an alert for the longest time, or nil.
func (x *Index) Find(alertLabels, annotations labels.Labels) *Silence {
	var found *Silence
	x.withLock(func() {
		if len(x.namespaces) > 0 {
			found = x.findOn(x.targetsOf(alertLabels, annotations, time.Now()), alertLabels, annotations)
		}
	})
	return found
}

// IsEmpty reports whether there are no silences.
func (x *Index) IsEmpty() (isEmpty bool) {
	x.withLock(func() { isEmpty = len(x.namespaces) == 0 })
	return isEmpty
}

// findOn is like [Index.Find] for the silences of some targets.
func (x *Index) findOn(targets []state.Ref, alertLabels, annotations labels.Labels) *Silence {
	now := time.Now()
	scopes := []bool{true, false}
	if annotations.Has(ruleAnnotation) {
		scopes = scopes[:1]
	}
	var found *Silence
	longest := x.longestBySelection()
	own := alertLabels.Get(labels.AlertName)
	names := []string{"", own}
	if own == watchdog {
		names = []string{own}
	}
	if x.Twins != nil {
		names = append(names, x.Twins(own, alertLabels.Get("severity"))...)
	}
	for _, target := range targets {
		for _, name := range names {
			for _, clusterScoped := range scopes {
				s, ok := longest[selection{target, name, clusterScoped}]
				if ok && !s.Expired(now) && (found == nil || s.outlasts(found)) {
					found = new(s)
				}
			}
		}
	}
	return found
}

func (s *Silence) outlasts(other *Silence) bool {
	return !other.Until.IsZero() && (s.Until.IsZero() || s.Until.After(other.Until))
}

// targetsOf returns the cluster, the objects that an alert names, their owners and nodes, and the Namespace.
func (x *Index) targetsOf(l, annotations labels.Labels, now time.Time) []state.Ref {
	subjects := named(l)
	if pod := annotations.Get(PodAnnotation); pod != "" {
		subjects = append(subjects, state.Ref{Kind: state.KindPod, Namespace: l.Get("namespace"), Name: pod})
	}
	if node := annotations.Get(NodeAnnotation); node != "" {
		subjects = append(subjects, state.Ref{Kind: state.KindNode, Name: node})
	}
	targets := append(slices.Clone(subjects), state.Ref{})
	if namespace := l.Get("namespace"); namespace != "" {
		targets = append(targets, state.Ref{Kind: state.KindNamespace, Name: namespace})
	}
	if instance := l.Get("instance"); instance != "" {
		targets = append(targets, state.Ref{Kind: state.KindNode, Name: instance})
	}
	for _, subject := range subjects {
		if o := x.objects.Latest(subject.Kind, subject.Namespace, subject.Name); o != nil {
			x.relatives[subject] = relatives{relativesOf(subject.Namespace, o), now}
		}
		targets = append(targets, x.relatives[subject].refs...)
	}
	return targets
}

func relativesOf(namespace string, o *state.Object) (all []state.Ref) {
	for _, owner := range o.Owners {
		all = append(all, state.Ref{Kind: owner.Kind, Namespace: namespace, Name: owner.Name})
	}
	if o.Pod != nil && o.Pod.Node != "" {
		all = append(all, state.Ref{Kind: state.KindNode, Name: o.Pod.Node})
	}
	return all
}

// longestBySelection returns x.longest, which it builds if necessary. A deleted object silences only its own alerts.
func (x *Index) longestBySelection() map[selection]Silence {
	if x.longest != nil {
		return x.longest
	}
	x.longest = map[selection]Silence{}
	for namespace, objects := range x.namespaces {
		for _, a := range objects {
			for _, s := range a.silences {
				covered := selection{s.Target(), s.Alert, namespace == ""}
				other, exists := x.longest[covered]
				applies := s.Error == "" && (a.deleted.IsZero() || s.Scope == OfObject)
				if applies && (!exists || s.outlasts(&other)) {
					x.longest[covered] = s
				}
			}
		}
	}
	return x.longest
}
