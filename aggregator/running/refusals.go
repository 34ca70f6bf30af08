package running

import (
	"regexp"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxEventAge is how old the last event about a lasting refusal may be, in seconds. A controller's retries back off to 1000 s.
const maxEventAge = 1200

// refusals finds the workloads whose new pods the API server refuses. Only a Deployment has a condition for that. Any other
// workload needs a lack of pods, and its controller's event.
type refusals struct {
	shortages map[state.Ref]shortage
}

// A shortage is a time in which a workload has lacked pods, and has got no further one.
type shortage struct {
	// since is in Unix seconds.
	since int64
	// created is the highest number of its pods, or of its updated pods if it is a Deployment.
	created int
	// isRefused is set once a condition or an event has shown the cause.
	isRefused bool
}

func (r *refusals) find(c *census) (found []suspect) {
	r.follow(c)
	for w, s := range r.shortages {
		if !s.isRefused {
			continue
		}
		detail := "The API server refuses the new pods of " + string(w.Kind) + " " + w.Name + whyRefused(c.lastRefusals()[w].Message) + "."
		p := about(w, problems.PodsRefused, problems.Warning, s.since, detail)
		found = append(found, suspect{Problem: p, isDue: c.now-s.since >= patience})
	}
	return found
}

func (r *refusals) follow(c *census) {
	next := map[state.Ref]shortage{}
	add := func(w state.Ref, created int) {
		s, lasts := r.shortages[w]
		if !lasts || created > s.created {
			s = shortage{since: c.now, created: created}
		}
		event := c.lastRefusals()[w]
		wasLastAttempt := event.Last > c.pods[w].newest
		s.isRefused = s.isRefused || wasLastAttempt || w.Kind == state.KindDeployment
		next[w] = s
	}
	for w, o := range c.workloads {
		readiness := health.OfWorkload(w.Kind, o)
		switch {
		case o.Deleting != 0, readiness == nil:
		case health.HasRefusedPods(o):
			add(w, int(o.Resource.Value("kube_deployment_status_replicas_updated")))
		case w.Kind != state.KindDeployment && health.StatusOf(w.Kind, o).Existing < readiness.Desired:
			add(w, health.StatusOf(w.Kind, o).Existing)
		}
	}
	for w, desired := range c.replicas {
		if live := c.pods[w].live; live < desired {
			add(w, live)
		}
	}
	r.shortages = next
}

// lastRefusals returns the last event of each workload about a pod that could not be created.
func (c *census) lastRefusals() map[state.Ref]state.Event {
	if c.refusals != nil {
		return c.refusals
	}
	recent := &state.Filter{Period: period.Period{From: c.now - maxEventAge, To: c.now + 1}, Kinds: []state.Kind{state.KindEvent}}
	log, _ := c.objects.KindLog(state.KindEvent, recent)
	last := map[state.Ref]state.Event{}
	for _, e := range log.Events {
		w := inNamespace(e.Object.Namespace, e.Workload)
		if e.Reason == problems.FailedCreate && e.Last >= last[w].Last {
			last[w] = e
		}
	}
	c.refusals = last
	return last
}

// refusers maps the messages of Kubernetes' admission to clauses. A whole message needs the right to list events, so a clause
// has only a name from it.
var refusers = []struct {
	message *regexp.Regexp
	clause  string
}{
	{regexp.MustCompile(`admission webhook "([\w.-]+)" denied`), "the admission webhook $1 denies them"},
	{regexp.MustCompile(`failed calling webhook "([\w.-]+)"`), "it cannot call the admission webhook $1"},
	{regexp.MustCompile(`ValidatingAdmissionPolicy '([\w.-]+)'`), "the admission policy $1 denies them"},
	{regexp.MustCompile(`exceeded quota: ([\w.-]+)`), "they exceed the quota $1"},
	{regexp.MustCompile(`failed quota: ([\w.-]+)`), "they lack requests or limits that the quota $1 needs"},
	{regexp.MustCompile(`violates PodSecurity "(\w+)`), "they violate the Pod Security Standard $1"},
	{regexp.MustCompile(`serviceaccount "([\w.-]+)" not found`), "the ServiceAccount $1 does not exist"},
	{regexp.MustCompile(`no PriorityClass with name ([\w.-]+)`), "the PriorityClass $1 does not exist"},
	{regexp.MustCompile(`usage per (Container|Pod) is`), "they are outside a LimitRange"},
	{regexp.MustCompile(`is invalid: `), "their specification is invalid"},
}

// whyRefused returns the end of a sentence about a refusal. The message may be empty.
func whyRefused(message string) string {
	for _, r := range refusers {
		if match := r.message.FindStringSubmatchIndex(message); match != nil {
			return ", because " + string(r.message.ExpandString(nil, r.clause, message, match))
		}
	}
	return ". Its events have the reason"
}
