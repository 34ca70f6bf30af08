package remotewrite

import (
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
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
}

// New returns a Sender, which does nothing until Run. If the settings are invalid, the Sender
// only reports that.
func New(cfg Config, a Agent, h History, log *slog.Logger, reg prometheus.Registerer) *Sender {
	s := newSender(&cfg, a, log, markName)
	s.invalid, s.unknown, s.status.URL = cfg.Validate(), cfg.unknown, cli.Redact(cfg.URL)
	s.metrics, s.feed, s.store = newMetrics(reg), newSeriesBuilder(h, a, cfg.Labels.Values), newStore(&cfg, userAgent(a.Version))
	s.addFollowers(&cfg)
	s.logSettings()
	return s
}

// newSender returns a Sender that still lacks its feed, store and metrics.
func newSender(cfg *Config, a Agent, log *slog.Logger, markName string) *Sender {
	limits, _ := cfg.Backfill.parse() // Validate reports the error
	return &Sender{
		agent: a, id: cfg.id(a.Node), limits: limits,
		logger:  log,
		log:     obs.NewTransitionLog(log, "remote write"),
		markLog: obs.NewTransitionLog(log, "mark of remote write"),
		pacer:   pacer{rate: limits.rate, agents: a.Agents},
		size:    sizeLimit{usual: maxRequest},
		file:    newMarkFile(a.Dir, markName), singleSlots: singleSlots,
	}
}

// addFollowers adds a follower for each source that is collected and selected. The followers share
// a second connection, so that the summary never waits for them.
func (s *Sender) addFollowers(cfg *Config) {
	selected, _ := parseSources(cfg.Sources) // Validate reports the error
	var sources, unsent []labelled.Source
	for _, source := range s.agent.Sources {
		if slices.Contains(selected, source) {
			sources = append(sources, source)
		} else {
			unsent = append(unsent, source)
		}
	}
	if len(unsent) > 0 && s.invalid == nil {
		s.logger.Info("remote write omits some sources; list them in the variable to send them", "variable", envName("sources"), "sources", unsent)
	}
	if len(sources) == 0 {
		return
	}
	store := newStore(cfg, userAgent(s.agent.Version))
	s.followers = map[labelled.Source]*Sender{}
	for _, source := range sources {
		f := newSender(cfg, s.agent, s.logger.With("source", source), sourceMarkName(source))
		f.leader, f.store, f.metrics = s, store, s.metrics.of(source)
		f.feed = newSourceFeed(source, s.agent, cfg.Labels.Values)
		if source == labelled.Scrape {
			f.feed = newScrapedFeed(s.agent, cfg.Labels.Values)
		}
		f.pacer.rate /= float64(len(sources))
		f.pacer.yields = s.behind.Load
		s.followers[source] = f
	}
}
