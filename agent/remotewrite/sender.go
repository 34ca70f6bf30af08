package remotewrite

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// An Agent describes the agent whose samples are sent.
type Agent struct {
	Node       string
	Resolution time.Duration
	// Retention is how long the history keeps samples; 0 if that is unknown.
	Retention time.Duration
	// Dir is the directory of the mark's file.
	Dir string
	// Version is the agent's version, for the User-Agent header.
	Version string
	// KubePrometheus adds the labels that the rules of kube-prometheus select.
	KubePrometheus bool
	// Sources are the sources that the agent collects, and Series reads their series.
	Sources []labelled.Source
	Series  labelled.Reader
	// Changes has the node's change log, and Stored its whole history. If Changes is nil, the agent accepts no job of the export.
	Changes ChangeLog
	Stored  StoredHistory
	// Namespaces are those that the agent serves, or none for all.
	Namespaces []string
	// Relieved reports whether another agent of this node has taken over sending. Nil means never.
	Relieved func() bool
	// Agents returns the number of agents that share the backfill rate, or 0 while that is
	// unknown. If it is nil, this agent is the only one.
	Agents func() int
	// Transport replaces the network in a simulated fleet.
	Transport http.RoundTripper

	// adjust lets a test change the options of the summary's sender and of each follower.
	adjust func(*remotewrite.Options)
}

// A Sender sends the samples of one node. Page may be called at any time.
type Sender struct {
	cfg     *remotewrite.Config
	agent   Agent
	id      string // of the store
	invalid error  // of the settings; if it is not nil, nothing is sent
	log     *slog.Logger

	summary   *remotewrite.Sender
	file      *markFile            // of summary
	followers map[string]*follower // by the name of the source or the job

	assignments *assignments
}

// A follower sends the labelled series of one source, or a job of the export.
type follower struct {
	*remotewrite.Sender
	file *markFile
	job  *jobFeed // nil for a source
}

// New returns a Sender, which does nothing until Run. If the settings are invalid, the Sender
// only reports that.
func New(cfg remotewrite.Config, a Agent, h History, log *slog.Logger, reg prometheus.Registerer) *Sender {
	s := &Sender{
		cfg: &cfg, agent: a, id: cfg.StoreID(a.Node), invalid: cfg.Validate(), log: log,
		file: newMarkFile(a.Dir, markName), followers: map[string]*follower{}, assignments: newAssignments(&cfg, a.Namespaces),
	}
	metrics := remotewrite.NewMetrics(reg)
	s.summary = remotewrite.NewSender(s.cfg, s.complete(remotewrite.Options{
		Feed: newSeriesBuilder(h, a, cfg.Labels.Values), Marks: s.file, Metrics: metrics, Logger: log, Offset: a.offset(),
	}))
	sourceMetrics := newSourceMetrics(reg)
	for _, source := range s.selectSources() {
		s.addFollower(string(source), remotewrite.Options{Feed: s.newSourceFeed(source, h), Metrics: sourceMetrics.of(string(source), metrics)})
	}
	if a.Changes != nil {
		s.addJob(delegation.PodStates, &podStates{node: a.Node, changes: a.Changes}, sourceMetrics.of(string(delegation.PodStates), metrics))
		s.addJob(delegation.ContainerRules, newContainerRules(a, h), sourceMetrics.of(string(delegation.ContainerRules), metrics))
	}
	s.logSettings()
	return s
}

// offset returns this node's offset in the slot. The offsets spread the nodes' requests evenly
// over the slot, although all nodes are sampled at almost the same time.
func (a Agent) offset() time.Duration { return sampler.Moment(a.Node, a.Resolution) }

// complete adds the options that all senders of the agent share.
func (s *Sender) complete(o remotewrite.Options) remotewrite.Options {
	o.Name = s.agent.Node
	o.UserAgent = "rollcall-agent/" + cmp.Or(s.agent.Version, "devel")
	o.Interval = s.agent.Resolution
	o.Retention = s.agent.Retention
	o.StaleAfter = time.Duration(staleAfter(s.agent.Resolution)) * time.Second
	o.Senders = s.agent.Agents
	o.Relieved = s.agent.Relieved
	o.Transport = s.agent.Transport
	o.StoragePage = "/debug/ring"
	if s.agent.adjust != nil {
		s.agent.adjust(&o)
	}
	return o
}

// selectSources returns the sources that are collected and selected, and logs those that are only collected.
func (s *Sender) selectSources() (sources []labelled.Source) {
	selected := s.cfg.SelectedSources()
	var unsent []labelled.Source
	for _, source := range s.agent.Sources {
		if slices.Contains(selected, source) {
			sources = append(sources, source)
		} else {
			unsent = append(unsent, source)
		}
	}
	if len(unsent) > 0 && s.invalid == nil {
		s.log.Info("remote write omits some sources; list them in the variable to send them", "variable", "REMOTE_WRITE_SOURCES", "sources", unsent)
	}
	return sources
}

func (s *Sender) newSourceFeed(source labelled.Source, h History) remotewrite.LaggingFeed {
	early := &earlySamples{store: s.id, file: newMarkFile(s.agent.Dir, earlyName(source)), log: s.log.With("source", source)}
	if source == labelled.Scrape {
		return newScrapedFeed(s.agent, s.cfg.Labels.Values, h, early)
	}
	return newSourceFeed(source, s.agent, s.cfg.Labels.Values, h, early)
}

func (s *Sender) addJob(job delegation.Job, source jobSource, metrics *remotewrite.Metrics) {
	feed := &jobFeed{job: job, source: source, assignments: s.assignments, external: s.cfg.Labels.Values}
	// Together, the two jobs have the rate at which an aggregator would send their series.
	f := s.addFollower(string(job), remotewrite.Options{Feed: feed, Metrics: metrics, OwnRate: 0.5})
	f.job = feed
	feed.loadMark = func() (remotewrite.Mark, error) { return f.file.Load(s.id) }
}

func (s *Sender) addFollower(name string, o remotewrite.Options) *follower {
	file := newMarkFile(s.agent.Dir, followerMarkName(name))
	o.Marks = file
	o.Logger = s.log.With("source", name)
	o.Offset = (s.agent.offset() + s.agent.Resolution/2) % s.agent.Resolution // apart from the summary's request
	s.followers[name] = &follower{Sender: s.summary.AddFollower(s.complete(o)), file: file}
	return s.followers[name]
}

// Run sends samples until ctx is done. It then returns within a few seconds, even if the disk or
// the store hangs.
func (s *Sender) Run(ctx context.Context) { s.summary.Run(ctx) }
