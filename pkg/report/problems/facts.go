package problems

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// Full is the used share at which a resource is a problem. The page marks nodes as hot at the same share.
	Full = 0.9
	// Window is how long an OOM kill remains a problem, in seconds.
	Window = 3600
	// patience is how long a pod may be pending and a new node not ready, in seconds. An autoscaler
	// needs a few minutes to add a node.
	patience = 300
	// fewMissing is the number of missing nodes that have an entry each. More would bury the other problems.
	fewMissing = 5
)

// Facts are the input of the checks. Any of them may be absent.
type Facts struct {
	// Now is in Unix seconds.
	Now       int64
	Selection Selection
	APIServer APIServer
	// Pods, Nodes and Claims are the current objects. Claims that are not in Volumes may be omitted.
	Pods   map[Name]*state.Object
	Nodes  map[string]*state.Object
	Claims map[Name]*state.Object
	// PodsAreCurrent is set if the watch of Pods works, so that a pod which Pods lacks does not exist.
	PodsAreCurrent bool
	// StatesAreOutdated is set while the watch of Pods is interrupted, so that Pods and Nodes have the last known states.
	StatesAreOutdated bool
	// CronJobs may omit those without an alert.
	CronJobs map[Name]*state.Object
	// Workloads and Autoscalers have the last [Window] of the existing objects whose kinds are watched now.
	Workloads   []state.History
	Autoscalers []state.History
	// UnwatchedKinds lists the kinds that these lack.
	UnwatchedKinds []state.Kind
	// Running is nil unless those checks run. It has only what the caller may see.
	Running *RunningFindings
	// Kills are the OOM kills in the change logs. The current pods may show them again, and newer ones.
	Kills []events.Event
	// Missing lists the nodes without a sample of the newest slot, if MissingIsKnown is set.
	Missing        []coverage.Missing
	MissingIsKnown bool
	// Loads, Memory and Volumes are the newest samples. Those below [Full] may be omitted.
	Loads   []Load
	Memory  []Memory
	Volumes []Volume
	// Throttled has the containers with at least [FewThrottled] throttled periods in the last [ThrottlingWindow].
	Throttled   []ThrottledContainer
	Growing     []Leak
	Failures    []Failure
	Regressions []Regression
	Shortages   []Shortage
	Alerts      []Firing
	// RequestsAreChecked is set if Failures has the result of a check. RequestLacks has what that could not cover.
	RequestsAreChecked bool
	RequestLacks       []RequestLack

	// podsByWorkload caches the results of [Facts.podsOf].
	podsByWorkload map[owner][]*state.Object
	// histories caches the results of [Facts.historyOf].
	histories map[owner]*state.History
	// unscheduled caches the results of [Facts.hasUnscheduledPod].
	unscheduled map[string]bool
	// mounts caches the results of [Facts.isMountedOn].
	mounts map[mount]bool
}

// A Name identifies a pod or a claim.
type Name struct{ Namespace, Name string }

// checks lists the functions that find problems. Each returns one problem per object or container.
var checks = []func(*Facts) []Problem{
	nodesNotReady, nodesMissing, failingPods, noReadyPods, stuckObjects, failingRequests, badRollouts, oomKills, troubledAutoscalers,
	fullVolumes, nearLimits, leaks, throttled, hotNodes,
}

// Find runs all checks, and returns the worst problems up to a limit. The pods of a workload that have
// the same problem share an entry, and so do a cause and its effects.
func Find(f *Facts, limit int) List {
	selects := f.selects()
	isOther := func(p Problem) bool { return !selects(p) }
	all := merged(f, slices.DeleteFunc(runChecks(f), isOther))
	if f.StatesAreOutdated {
		holdStates(all)
	}
	all = append(all, slices.DeleteFunc(shortages(f), isOther)...)
	all = append(all, f.ControlPlane()...) // They concern any selection.
	all = withAlerts(f, f.Alerts, all, selects)
	list := List{Problems: all[:min(len(all), limit)], Total: len(all), Counts: map[Type]int{}}
	for _, p := range all {
		list.Counts[p.Type]++
	}
	return list
}

func runChecks(f *Facts) (all []Problem) {
	for _, check := range checks {
		all = append(all, check(f)...)
	}
	return all
}

// merged returns the entries for the results of checks.
func merged(f *Facts, found []Problem) []Problem {
	slices.SortFunc(found, compare)
	return mergeIncidents(f, group(withoutEchoes(found)))
}

// compare orders the worst problem first.
func compare(a, b Problem) int {
	return cmp.Or(cmp.Compare(a.Severity, b.Severity), // "critical" precedes "warning"
		cmp.Compare(slices.Index(Types, a.Type), slices.Index(Types, b.Type)), cmp.Compare(b.weight, a.weight),
		cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Container, b.Container),
		cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Autoscaler, b.Autoscaler), cmp.Compare(a.Node, b.Node))
}

// A subject is one container in all pods of a workload, or those pods as a whole.
type subject struct {
	namespace string
	workload  state.Owner
	container string
}

// withoutEchoes keeps only the worst sign that a container lacks memory: a crash loop of OOM kills, an
// OOM kill, or usage near the limit. The problems must be sorted.
func withoutEchoes(all []Problem) []Problem {
	worst := map[subject]Type{}
	return slices.DeleteFunc(all, func(p Problem) bool {
		if p.Reason != state.OOMKilled && p.Type != NearMemoryLimit {
			return false
		}
		for _, container := range []string{p.Container, ""} {
			if s := (subject{p.Namespace, p.Workload, container}); worst[s] == "" {
				worst[s] = p.Type
			}
		}
		return worst[subject{p.Namespace, p.Workload, p.Container}] != p.Type
	})
}

// group merges the same problem of a workload's pods into its first entry, and counts the pods. A volume
// that several nodes mount has one entry too.
func group(all []Problem) []Problem {
	type key struct {
		subject
		Type
		reason, claim string
	}
	type member struct {
		entry int
		pod   string
	}
	grouped, entries, counted := []Problem{}, map[key]int{}, map[member]bool{}
	missing := 0
	for _, p := range all {
		if p.Type == NodeMissing {
			missing++
		}
	}
	for _, p := range all {
		k := key{subject: subject{p.Namespace, p.Workload, p.Container}, Type: p.Type}
		switch p.Type {
		case CannotStart: // Containers often share an image or a Secret.
			k.container = ""
		case Pending:
			k.reason = p.Reason
		case VolumeFull:
			k.claim = p.Name
		}
		i, ok := entries[k]
		isOneOfManyMissing := p.Type == NodeMissing && missing > fewMissing
		shared := p.Kind == state.KindPod || p.Type == VolumeFull || isOneOfManyMissing
		if !ok || !shared {
			i, grouped = len(grouped), append(grouped, p)
		}
		if shared {
			entries[k] = i
		}
		if m := (member{i, p.Name}); !counted[m] {
			counted[m] = true
			grouped[i].Count++
		}
	}
	return grouped
}
