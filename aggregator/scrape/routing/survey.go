package routing

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// surveyMargin is the time that a survey reads before its period. A series may be missed for that long after its last sample.
	surveyMargin = 15 * 60
	// maxSurveyBytes limits the memory of a survey. Any further node counts as one with all series. maxNodeBytes keeps
	// one node, such as one that scrapes a federation, from using that room.
	maxSurveyBytes, maxNodeBytes = 24 << 20, 256 << 10
	// originBytes is the memory of an origin without its texts, and placeBytes the memory of each of its nodes.
	originBytes, placeBytes = 128, 24
)

// A Survey lists the namespaces, jobs and workloads of which each node has or lacks scraped series. It covers the day before the
// history of targets began. It is safe for concurrent use.
type Survey struct {
	period period.Period

	mu sync.RWMutex
	// nodes is indexed by namespace.
	nodes map[string]map[origin][]string
	bytes int
	// queried has the nodes that the survey describes.
	queried map[string]bool
	// unknown has the time in which each node may have or lack any series.
	unknown map[string]period.Set
}

// An origin describes some series of a namespace. An empty field stands for any value.
type origin struct{ job, workload string }

// NewSurvey returns a survey that ends now, and has no responses.
func NewSurvey() *Survey {
	now := time.Now().Unix()
	return &Survey{
		period: period.Period{From: now - history.PastFor, To: now},
		nodes:  map[string]map[origin][]string{}, queried: map[string]bool{}, unknown: map[string]period.Set{},
	}
}

// Operation returns the listing that all nodes must run, in all namespaces.
func (s *Survey) Operation() eval.Operation {
	return eval.Operation{
		Kind: eval.Names, Scraped: true, Matchers: model.Matchers{model.Present(model.NameLabel)}, Grouping: []string{targets.JobLabel, model.PodLabel},
		Start: (s.period.From - surveyMargin) * 1000, End: s.period.To * 1000,
	}
}

// Add adds some records of a node.
func (s *Survey) Add(node string, records [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.bytes
	for _, record := range records {
		l, err := eval.LabelsOf(record)
		if err != nil || s.bytes-before > maxNodeBytes {
			s.addUnknown(node, s.period)
			return
		}
		s.place(node, l.Get(model.NamespaceLabel), origin{l.Get(targets.JobLabel), targets.WorkloadOf(l.Get(model.PodLabel))})
	}
}

// AddCoverage adds what the response of a node lacks. Only a query of that node can report it.
func (s *Survey) AddCoverage(node string, c *coverage.Coverage, hasResponded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queried[node] = true
	if !hasResponded || len(c.Missing) > 0 {
		s.addUnknown(node, s.period)
		return
	}
	for _, a := range c.Lost {
		s.addUnknown(node, period.Period{From: a.From, To: a.To})
	}
	for _, a := range c.Uncollected {
		switch t := a.Target; {
		case t.Namespace == "" || t.OtherNamespaces:
			s.addUnknown(node, period.Period{From: a.From, To: a.To})
		case t.OtherLabels:
			s.place(node, t.Namespace, origin{})
		default:
			s.place(node, t.Namespace, origin{t.Job, targets.WorkloadOf(t.Pod)})
		}
	}
}

func (s *Survey) place(node, namespace string, o origin) {
	nodes := s.nodes[namespace][o]
	switch {
	case len(nodes) > 0 && nodes[len(nodes)-1] == node:
		return
	case s.bytes >= maxSurveyBytes:
		s.addUnknown(node, s.period)
		return
	case s.nodes[namespace] == nil:
		s.nodes[strings.Clone(namespace)] = map[origin][]string{}
	}
	if len(nodes) == 0 {
		s.bytes += originBytes + len(namespace) + len(o.job) + len(o.workload)
	}
	o = origin{strings.Clone(o.job), strings.Clone(o.workload)} // They would keep all labels of a record in memory.
	s.nodes[namespace][o] = append(nodes, node)
	s.bytes += placeBytes
}

func (s *Survey) addUnknown(node string, p period.Period) {
	s.unknown[node] = s.unknown[node].Union(period.Set{{From: p.From - surveyMargin, To: p.To + surveyMargin}})
}

// Period returns the time that the survey covers.
func (s *Survey) Period() period.Period { return s.period }

// Has reports whether the survey describes a node.
func (s *Survey) Has(node string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.queried[node]
}

// CountUnknown returns the number of nodes of which the survey shows nothing.
func (s *Survey) CountUnknown() (n int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, periods := range s.unknown {
		if periods.Contains(period.Set{s.period}) {
			n++
		}
	}
	return n
}

// addTo adds the nodes that may have or lack the series of a selector to an index.
func (s *Survey) addTo(ctx context.Context, x *selectorIndex, of *selector) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	whole := period.Set{{From: s.period.From - surveyMargin, To: s.period.To + surveyMargin}}
	for namespace, origins := range s.nodes {
		if !of.Scope.Has(namespace) || !of.Matchers.Match(model.NamespaceLabel, namespace) {
			continue
		}
		for o, nodes := range origins {
			if err := ctx.Err(); err != nil { // A long regular expression is slow to match.
				return err
			}
			hasJob := o.job == "" || of.Matchers.Match(targets.JobLabel, o.job)
			if !hasJob || of.pods.excludes(o.workload) {
				continue
			}
			for _, node := range nodes {
				x.set(node, x.nodes[node].Union(whole))
			}
		}
	}
	for node, periods := range s.unknown {
		x.set(node, x.nodes[node].Union(periods))
	}
	x.known = x.known.Union(period.Set{{From: s.period.From, To: s.period.To + 1}})
	return nil
}

// NeedsSurvey reports whether the history of targets has begun less than a day ago, and after the last survey.
// It drops a survey that is no longer of use.
func (r *Router) NeedsSurvey() bool {
	_, known := r.cfg.Past.All()
	isYoung := known.From > time.Now().Unix()-history.PastFor
	last := cmp.Or(r.survey.Load(), new(Survey))
	if isYoung && last.period.To >= known.From {
		return false
	}
	r.survey.Store(nil)
	return isYoung
}

// KeepSurvey lets the router use a survey to which all nodes have been added.
func (r *Router) KeepSurvey(s *Survey) { r.survey.Store(s) }
