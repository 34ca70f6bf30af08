package paging

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// Namespaces returns the namespaces of the workloads.
func Namespaces() []string { return []string{"shop", "bank", "ops"} }

// A scene is one event of a story. Its steps run in order.
type scene struct {
	*Story
	event string
	steps []step
	// lastStep is when the previous step ran.
	lastStep time.Duration
}

type step struct {
	// delay counts from the previous step.
	delay   time.Duration
	subject Subject
	text    string
	do      func()
	// withoutAPI is set if the step does not wait for the API server.
	withoutAPI bool
}

// after adds a step. The log omits a step without a text.
func (s *scene) after(delay time.Duration, subject Subject, text string, do func()) {
	s.steps = append(s.steps, step{delay: delay, subject: subject, text: text, do: do})
}

// advance runs the next step if it is due.
func (s *scene) advance() {
	if len(s.steps) == 0 {
		return
	}
	next := s.steps[0]
	waitsForAPI := !s.Cluster.AcceptsWrites() && !next.withoutAPI
	if s.Length < s.lastStep+next.delay || waitsForAPI {
		return
	}
	s.steps = s.steps[1:]
	s.lastStep = s.Length
	if next.text != "" {
		s.Log = append(s.Log, Entry{s.Length, next.subject, next.text})
	}
	next.do()
}

// seconds returns a random duration between two numbers of seconds.
func (s *scene) seconds(least, most int) time.Duration {
	return time.Duration(least+s.random.IntN(most-least+1)) * time.Second
}

// minutes is like seconds. The result is no whole number of minutes, so events fall anywhere between evaluations.
func (s *scene) minutes(least, most int) time.Duration { return s.seconds(60*least, 60*most) }

// opening returns the delay of a first step. Rollcall is ready by then.
func (s *scene) opening() time.Duration { return s.minutes(3, 12) }

func (s *scene) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func pick[T any](s *scene, choices ...T) T { return choices[s.random.IntN(len(choices))] }

// An app is a workload of a scene. Workload is nil until it has been created.
type app struct {
	*kubemodel.Workload
	subject Subject
	spec    kubemodel.Spec
	healthy kubemodel.Behaviour
}

// plan draws a workload of one of some kinds, and does not create it yet.
func (s *scene) plan(kinds ...kubemodel.Kind) *app {
	s.names++
	subject := Subject{pick(s, Namespaces()...), fmt.Sprint("app", s.names)}
	a := &app{
		subject: subject,
		spec:    kubemodel.Spec{Kind: pick(s, kinds...), Namespace: subject.Namespace, Name: subject.Name, Replicas: pick(s, 1, 1, 2, 3)},
		healthy: kubemodel.Behaviour{Start: s.seconds(2, 20)},
	}
	a.spec.Recreate = a.spec.Kind == kubemodel.Deployment && s.oneIn(4)
	return a
}

// create creates a workload. If that is not done in a step, it is older than Rollcall.
func (s *scene) create(a *app) *app {
	a.Workload = s.Cluster.Create(a.spec, a.healthy)
	s.Log = append(s.Log, Entry{s.Length, a.subject, fmt.Sprintf("is %s, for the event %q", a.describe(), s.event)})
	return a
}

// existing draws a workload that is older than Rollcall.
func (s *scene) existing(kinds ...kubemodel.Kind) *app { return s.create(s.plan(kinds...)) }

func (s *scene) monitor(a *app) { s.Monitored[a.subject] = true }

// declareSlowStart gives a workload half an hour to start.
func (a *app) declareSlowStart() {
	a.spec.StartupProbe = 30 * time.Minute
	if a.spec.Kind == kubemodel.Deployment {
		a.spec.ProgressDeadline = 30 * time.Minute
	}
}

func (a *app) describe() string {
	if a.Kind == kubemodel.CronJob {
		return fmt.Sprint("a CronJob that runs every ", a.Every)
	}
	text := "a " + string(a.Kind)
	if a.Kind != kubemodel.DaemonSet {
		text += fmt.Sprintf(" of %d", a.Replicas)
	}
	if a.Recreate {
		text += " with Recreate"
	}
	if a.Prefers != nil {
		text += " on " + a.Prefers.Name
	}
	text += fmt.Sprint(" that starts in ", a.healthy.Start)
	if a.StartupProbe > 0 {
		text += fmt.Sprint(" of the declared ", a.StartupProbe)
	}
	return text
}

// isCustom reports whether Rollcall knows a kind of workload only by its pods, and so cannot read its silences.
func isCustom(kind kubemodel.Kind) bool { return kind == database || kind == rollout }

func (a *app) rollOutHealthy() { a.RollOut(a.healthy) }

// deleteOldestPod does nothing if the workload has no pod.
func (a *app) deleteOldestPod() {
	if pods := a.LivePods(); len(pods) > 0 {
		pods[0].Delete()
	}
}

// silenceKey is the annotation of a silence, as in docs/silences.md.
const silenceKey = "silence.rollcall/story"

// silence adds a step that silences a workload or a node. It returns the function that removes the silence.
func (s *scene) silence(delay, length time.Duration, subject Subject, annotate func(key, value string)) (remove func()) {
	silence := &Silence{Subject: subject}
	s.after(delay, subject, fmt.Sprint("is silenced for ", length), func() {
		silence.Span = Span{s.Length, s.Length + length}
		s.Silences = append(s.Silences, silence)
		until := s.Cluster.Now.Add(kubemodel.Tick + length).UTC().Format(time.RFC3339)
		annotate(silenceKey, fmt.Sprintf(`{"until": %q, "reason": "known"}`, until))
	})
	return func() {
		silence.To = min(silence.To, s.Length)
		annotate(silenceKey, "")
	}
}
