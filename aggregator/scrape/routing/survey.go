package routing

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	hour, day = 3600, 24 * 3600
	// surveyMargin is the time that a survey reads before its period. A series may be missed for that long after its last sample.
	surveyMargin = 15 * 60
	// maxSurveyBytes limits the memory of a survey. Any further node counts as one with all jobs.
	maxSurveyBytes = 4 << 20
	// maxKeptBytes limits the surveys that a router keeps.
	maxKeptBytes = 2 * maxSurveyBytes
	// jobBytes is the memory of a job without its labels, and nodeBytes that of each of its nodes.
	jobBytes, nodeBytes = 128, 24
)

// A Subject identifies a [Survey].
type Subject struct {
	metric string
	// seconds is how far the survey reaches back.
	seconds int64
}

// Subject returns that of the survey which would limit the route of an operation, if there is one.
func (r *Route) Subject(o *eval.Operation) (s Subject, ok bool) {
	s.metric = o.Matchers.Required(model.NameLabel)
	s.seconds = 3 * hour
	if back := time.Now().Unix() - r.read.From; back > s.seconds {
		s.seconds = (back-hour+day-1)/day*day + hour
	}
	return s, !r.Limited && r.router != nil && s.metric != ""
}

// A Survey lists the namespaces and jobs for which each node has a metric. After an aggregator's start, hundreds of rules
// would otherwise each go to all nodes. It is safe for concurrent use.
type Survey struct {
	metric string
	period period.Period

	mu sync.Mutex
	// nodes has those of each namespace and job. Those in unknown may have or lack any.
	nodes   map[labels.Labels][]string
	unknown []string
	bytes   int
}

// NewSurvey returns a survey that ends now, and has no responses.
func NewSurvey(of Subject) *Survey {
	now := time.Now().Unix()
	// Its rule may have waited for a minute.
	return &Survey{metric: of.metric, period: period.Period{From: now - of.seconds - 60, To: now}, nodes: map[labels.Labels][]string{}}
}

// Operation returns the listing that all nodes must run, in all namespaces.
func (s *Survey) Operation() eval.Operation {
	return eval.Operation{
		Kind: eval.Names, Scraped: true, Matchers: model.Matchers{model.Equal(model.NameLabel, s.metric)}, Grouping: []string{targets.JobLabel},
		Start: (s.period.From - surveyMargin) * 1000, End: s.period.To * 1000,
	}
}

// Add adds the records of a node.
func (s *Survey) Add(node string, records [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, record := range records {
		job, err := eval.LabelsOf(record)
		if err != nil || len(records) > targets.MaxTargets || s.bytes > maxSurveyBytes {
			s.unknown = append(s.unknown, node)
			return
		}
		if s.nodes[job] == nil {
			s.bytes += jobBytes + int(job.ByteSize())
		}
		s.bytes += nodeBytes
		s.nodes[job] = append(s.nodes[job], node)
	}
}

// AddUnknown adds the nodes that have not responded, or that lack some scrapes.
func (s *Survey) AddUnknown(nodes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unknown = append(s.unknown, nodes...)
}

// Teach lets the router of an operation's route learn from the complete survey.
func (s *Survey) Teach(route Route, o *eval.Operation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ofJob := o.Matchers.Only(model.NamespaceLabel, targets.JobLabel)
	concerned := slices.Clone(s.unknown)
	for job, nodes := range s.nodes {
		if o.Scope.Has(job.Get(model.NamespaceLabel)) && ofJob.MatchSeries(job) {
			concerned = append(concerned, nodes...)
		}
	}
	slices.Sort(concerned)
	route.read = s.period
	route.Learn(slices.Compact(concerned))
}

// Survey returns a survey of a subject that the recent targets continue, or nil.
func (r *Router) Survey(of Subject) *Survey {
	_, recent := r.cfg.Groups.All()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expire(time.Now().Unix())
	if s := r.surveys[of]; s != nil && s.period.To >= recent.From {
		return s
	}
	return nil
}

// KeepSurvey keeps a complete survey for some minutes, unless it lacks many nodes or there is no room.
func (r *Router) KeepSurvey(of Subject, s *Survey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	bytes := s.bytes
	for _, kept := range r.surveys {
		bytes += kept.bytes + r.cfg.FewNodes*nodeBytes
	}
	if len(s.unknown) <= r.cfg.FewNodes && bytes <= maxKeptBytes {
		r.surveys[of] = s
	}
}
