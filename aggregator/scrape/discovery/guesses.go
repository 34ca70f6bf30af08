package discovery

import (
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A refused monitor has no targets, and a kind that is not listed has no monitors. Results may still lack their series, so
// the targets are guessed. All guessed targets belong to [NoNode], and count towards no limit of the others.

// guessesOf returns the result of [monitor.Monitor.Guess] for each of a namespace's monitors that has a refusal. monitors has
// the monitor of each object. The guesses have a limit of their own, so that they displace no monitor.
// It updates ns.lastValid.
func (d *Discovery) guessesOf(ns *namespace, objects []*object, monitors []*monitor.Monitor) map[*monitor.Monitor]*monitor.Monitor {
	guesses := map[*monitor.Monitor]*monitor.Monitor{}
	earlier := ns.lastValid
	ns.lastValid = map[objectKey]*monitor.Object{}
	weight := 0
	for i, o := range objects {
		m := monitors[i]
		key := objectKey{o.Kind, o.Name}
		if m.Refusal() == nil {
			ns.lastValid[key] = o.Object
			continue
		}
		fits := d.cfg.Trusts(o.Namespace) || (i < maxMonitors && weight <= maxWeight)
		switch {
		case !fits:
			o.guess = nil
			o.isGuessed = false
		case !o.isGuessed:
			o.guess = m.Guess(&d.cfg.Config, o.Object, earlier[key])
			o.isGuessed = true
		}
		if valid := earlier[key]; valid != nil && fits {
			ns.lastValid[key] = valid
			weight += len(valid.Spec)
		}
		if o.guess != nil {
			weight += o.guess.Weight
		}
		guesses[m] = o.guess
	}
	return guesses
}

// guessesFor is like [Discovery.monitorsFor] for the guesses. The caller holds d.mu.
func (d *Discovery) guessesFor(ns *namespace) (all []*monitor.Monitor) {
	for _, owner := range d.ownersFor(ns) {
		for _, m := range owner.monitors {
			if guess := owner.guesses[m]; guess != nil {
				all = append(all, guess)
			}
		}
	}
	return all
}

// setGuessed replaces the results of guesses for a host, after its own results have been set. The caller holds d.mu.
func (d *Discovery) setGuessed(h *host, guessed []monitor.Result) {
	h.guessed = guessed
	mayBeRefused := func(r monitor.Result) bool { return r.IsRefusal() || r.Pool.Monitor.TargetLimit > 0 }
	isDoubtful := len(guessed) > 0 || slices.ContainsFunc(h.results, mayBeRefused)
	if isDoubtful || d.doubtful[h] {
		d.reviseGuesses()
	}
	if isDoubtful {
		d.doubtful[h] = true
	} else {
		delete(d.doubtful, h)
	}
}

// reviseGuesses changes the revision of [NoNode]. The caller holds d.mu.
func (d *Discovery) reviseGuesses() {
	d.revise(nil)
	d.guessRevision = d.revision
}

// guessedTargets returns the targets of the monitors that [Discovery.Refusals] returns, unless they only lack a Secret, and
// of the kinds that are not listed. The caller holds d.mu.
func (d *Discovery) guessedTargets() []Wanted {
	g := guesser{Discovery: d, found: map[Wanted]bool{}}
	for h := range d.doubtful {
		g.addHost(h)
	}
	for _, ns := range d.namespaces {
		for m, guess := range ns.guesses {
			if guess == nil {
				g.add(m, ns.name, m.AnyOutline(&d.cfg.Config))
			}
		}
	}
	for _, w := range d.watches {
		if w.isOmitted {
			why := fmt.Sprintf("an aggregator could not list the %s, so their targets are unknown; kubectl rollcall targets shows why", w.resource)
			g.found[Wanted{Outline: targets.Outline{Labels: labels.EmptyLabels()}, Interval: d.cfg.Interval, Refusal: why, Guessed: true}] = true
		}
	}
	return slices.Collect(maps.Keys(g.found))
}

// A guesser collects guessed targets while it holds the lock.
type guesser struct {
	*Discovery
	found map[Wanted]bool
}

func (g *guesser) addHost(h *host) {
	add := func(r monitor.Result) {
		switch {
		case r.Target != nil && !g.sharesJob(h, r):
			g.add(r.Pool.Monitor, h.namespace, r.Pool.Outline(r.Target))
		case r.Target == nil && !r.IsRefusal():
		case h.isPod():
			g.add(r.Pool.Monitor, h.namespace, targets.OutlineOfPod(h.namespace, h.name))
		default:
			g.add(r.Pool.Monitor, h.namespace, targets.OutlineOfPod(h.namespace, ""))
		}
	}
	for _, r := range h.guessed {
		add(r)
	}
	for _, r := range h.results {
		if g.counts[r.Pool] == 0 || g.exceedsTargetLimit(r.Pool) {
			add(r)
		}
	}
}

// sharesJob reports whether a pod has a scraped target with the job of a guessed one, as the endpoints of one monitor do. The
// job's metrics then do not show what the guessed target has.
func (g *guesser) sharesJob(h *host, guessed monitor.Result) bool {
	job := guessed.Target.Labels.Get(targets.JobLabel)
	return h.isPod() && slices.ContainsFunc(h.results, func(r monitor.Result) bool {
		isScraped := r.Target != nil && r.Err == nil && g.counts[r.Pool] > 0 && !g.exceedsTargetLimit(r.Pool)
		return isScraped && r.Target.Labels.Get(targets.JobLabel) == job
	})
}

// add adds a target in a namespace, unless its monitor has no object, or Rollcall replaces that on purpose.
func (g *guesser) add(m *monitor.Monitor, namespace string, outline targets.Outline) {
	owner := g.namespaces[m.Namespace]
	if owner == nil {
		return
	}
	o := owner.objects[objectKey{m.Kind, m.Name}]
	if o == nil || o.replaced {
		return
	}
	why := fmt.Sprintf("Rollcall refuses the %s %s/%s; kubectl rollcall targets shows why", m.Kind, m.Namespace, m.Name)
	g.found[Wanted{Outline: outline, Namespace: namespace, Interval: g.cfg.Interval, Refusal: why, Guessed: true}] = true
}
