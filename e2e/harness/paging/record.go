package paging

import (
	"cmp"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// A Record holds what happened in a story, and what Rollcall reported. Its times count from the start of Rollcall.
type Record struct {
	// Length is the time that has been recorded.
	Length    time.Duration
	Receivers []Receiver
	Log       []Entry
	// Faults are in the order of their starts.
	Faults   []*Fault
	Silences []*Silence
	// The caller adds the messages and the lists, in the order of their times.
	Messages []Message
	Lists    []List
}

// A Span is a period that includes both ends.
type Span struct{ From, To time.Duration }

func (s Span) contains(at time.Duration) bool { return s.From <= at && at <= s.To }

// A Subject is a workload, or without a namespace a node. Without a name, it is a namespace or the cluster.
type Subject struct{ Namespace, Name string }

func subjectOfWorkload(w *kubemodel.Workload) Subject { return Subject{w.Namespace, w.Name} }
func subjectOfNode(n *kubemodel.Node) Subject         { return Subject{Name: n.Name} }

// includes reports whether a statement about s may concern other.
func (s Subject) includes(other Subject) bool {
	return s.Namespace == other.Namespace && (s.Name == "" || s.Name == other.Name)
}

func (s Subject) String() string {
	return cmp.Or(strings.Trim(s.Namespace+"/"+s.Name, "/"), "the cluster")
}

// workloadName returns the workload of a pod or a Job. The names of workloads have no hyphen.
func workloadName(name string) string {
	workload, _, _ := strings.Cut(name, "-")
	return workload
}

// An Entry is a line of the story.
type Entry struct {
	At      time.Duration
	Subject Subject
	Text    string
}

// A Fault is a time in which something did not work. Ordinary life has brief faults too.
type Fault struct {
	faultID
	Span
	// Suspect is the time from which an alert about the fault is allowed, or [never].
	Suspect time.Duration
	// Overdue has the times in which the fault had lasted its documented delay.
	Overdue []Span
	// Breaks has the times in which the fault did not show, as when a crashing pod is ready.
	Breaks []Span
	// needsControllers is set if only the controllers can show this fault, although others of its kind need none.
	needsControllers bool
}

type faultID struct {
	Kind    *FaultKind
	Subject Subject
	// Pod and Node are set if the fault is of one pod.
	Pod, Node string
}

// A Silence is a time in which a workload or a node was silenced.
type Silence struct {
	Subject Subject
	Span
}

// covers reports whether the silence applies to the alerts about a fault.
func (s *Silence) covers(f *Fault) bool {
	return !f.Kind.isCounted && (s.Subject == f.Subject || s.Subject == Subject{Name: f.Node})
}

// A Message is a notification in the format of Alertmanager's webhook.
type Message struct {
	At       time.Duration
	Receiver string
	Alerts   []Alert
}

// An Alert is a part of a message.
type Alert struct {
	// Status is firing or resolved.
	Status string
	Labels map[string]string
}

func (a Alert) name() string   { return a.Labels["alertname"] }
func (a Alert) isFiring() bool { return a.Status == "firing" }

func (a Alert) subject() Subject {
	l := a.Labels
	// The job of a PodMonitor is its namespace and its name.
	_, monitor, _ := strings.Cut(l["job"], "/")
	name := cmp.Or(l["workload"], l["deployment"], l["statefulset"], l["daemonset"], l["cronjob"], workloadName(l["pod"]), monitor, l["node"])
	return Subject{l["namespace"], name}
}

// A List is a response of /api/v1/problem.
type List struct {
	At         time.Duration
	Aggregator string
	Problems   []Problem
	Unchecked  []struct{ Types []string }
}

// A Problem is an entry of a [List].
type Problem struct {
	Type, Kind, Namespace, Name, Detail string
	Count                               int
	Effects, Alerts                     []string
}

func (p Problem) subject() Subject {
	if p.Namespace == "" {
		return Subject{Name: p.Name}
	}
	return Subject{p.Namespace, workloadName(p.Name)}
}
