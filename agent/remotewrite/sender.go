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
	file      *markFile // of summary
	followers map[labelled.Source]*follower
}

// A follower sends the labelled series of one source.
type follower struct {
	*remotewrite.Sender
	file *markFile
}

// New returns a Sender, which does nothing until Run. If the settings are invalid, the Sender
// only reports that.
func New(cfg remotewrite.Config, a Agent, h History, log *slog.Logger, reg prometheus.Registerer) *Sender {
	s := &Sender{
		cfg: &cfg, agent: a, id: cfg.StoreID(a.Node), invalid: cfg.Validate(), log: log,
		file: newMarkFile(a.Dir, markName), followers: map[labelled.Source]*follower{},
	}
	metrics := remotewrite.NewMetrics(reg)
	s.summary = remotewrite.NewSender(s.cfg, s.complete(remotewrite.Options{
		Feed: newSeriesBuilder(h, a, cfg.Labels.Values), Marks: s.file, Metrics: metrics, Logger: log, Offset: a.offset(),
	}))
	sourceMetrics := newSourceMetrics(reg)
	for _, source := range s.selectSources() {
		s.addFollower(source, h, sourceMetrics.of(source, metrics))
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

func (s *Sender) addFollower(source labelled.Source, h History, metrics *remotewrite.Metrics) {
	log := s.log.With("source", source)
	early := &earlySamples{store: s.id, file: newMarkFile(s.agent.Dir, earlyName(source)), log: log}
	var feed remotewrite.LaggingFeed = newSourceFeed(source, s.agent, s.cfg.Labels.Values, h, early)
	if source == labelled.Scrape {
		feed = newScrapedFeed(s.agent, s.cfg.Labels.Values, early)
	}
	file := newMarkFile(s.agent.Dir, sourceMarkName(source))
	offset := (s.agent.offset() + s.agent.Resolution/2) % s.agent.Resolution // apart from the summary's request
	sender := s.summary.AddFollower(s.complete(remotewrite.Options{
		Feed: feed, Marks: file, Metrics: metrics, Logger: log, Offset: offset,
	}))
	s.followers[source] = &follower{sender, file}
}

// Run sends samples until ctx is done. It then returns within a few seconds, even if the disk or
// the store hangs.
func (s *Sender) Run(ctx context.Context) { s.summary.Run(ctx) }
