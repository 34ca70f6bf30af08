package unusable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// kindFile stands for the kind of a rule file. Its name is the origin of its groups, and it has no namespace.
const kindFile state.Kind = "file"

// ofRules returns a finding for each PrometheusRule and file, in the order of their groups. Rules that fail or do not load
// have other alerts, and so do the rules that lack a kind while a watch fails.
func ofRules(groups []alert.GroupStatus, watchFails bool) (all []finding) {
	positions := map[state.Ref]int{}
	for i := range groups {
		g := &groups[i]
		if g.Source == rule.FromBuiltin {
			continue
		}
		object := objectOf(g)
		at, exists := positions[object]
		if !exists {
			at = len(all)
			positions[object] = at
			all = append(all, finding{object: object})
		}
		ofReplaced := isAboutReplaced(g)
		for j := range g.Rules {
			r := &g.Rules[j]
			isIntended := ofReplaced && r.Health == alert.Unavailable && r.Prospect == alert.NeedsChange
			if !isIntended {
				all[at].addRule(r, watchFails)
			}
		}
	}
	return all
}

func (f *finding) addRule(r *alert.RuleStatus, watchFails bool) {
	switch {
	case r.Health == alert.Unknown:
		f.undecided = true
	case r.Health != alert.Unavailable, r.Prospect == alert.NeedsSeries:
	case r.Prospect == alert.NeedsWatch && watchFails:
		f.undecided = true
	default:
		f.count++
		if f.count == 1 {
			f.reason = fmt.Sprintf("%.100s: %s", r.Name(), r.Error)
		}
	}
}

func objectOf(g *alert.GroupStatus) state.Ref {
	if g.Source == rule.FromFile {
		return state.Ref{Kind: kindFile, Name: g.Origin}
	}
	namespace, name := rule.ObjectOf(g.Source, g.Origin)
	return state.Ref{Kind: state.KindPrometheusRule, Namespace: namespace, Name: name}
}

// isAboutReplaced reports whether a group is one of kube-prometheus-stack's about a program that Rollcall replaces. Rollcall
// omits some of their metrics on purpose. The labels of the object do not suffice, because the chart also gives them to a
// user's rules. In an untrusted namespace, almost none of these rules work, which is a fault.
func isAboutReplaced(g *alert.GroupStatus) bool {
	if !g.OfStack || g.Namespace != "" {
		return false
	}
	return strings.HasPrefix(g.Name, "k8s.rules") || slices.Contains([]string{
		"kube-state-metrics", "kubernetes-apps", "kubernetes-resources", "kubernetes-storage",
		"kubelet.rules", "kubernetes-system-kubelet",
		"kube-prometheus-node-recording.rules", "node-exporter", "node-exporter.rules", "node-network", "node.rules",
		"prometheus", "prometheus-operator",
	}, g.Name)
}
