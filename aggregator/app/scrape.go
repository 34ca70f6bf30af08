package app

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/delivery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// A ScrapeConfig holds the settings of scraping.
type ScrapeConfig struct {
	// Enabled needs a [Cluster] that supplies [Connection.Discovery].
	Enabled bool
	// Interval applies to the targets that set none.
	Interval time.Duration
	// Annotations and ControlPlane turn on the targets that need no monitor.
	Annotations, ControlPlane bool
	// Shares has the text of each [query.Share]: a selector, optionally followed by "by LABEL".
	Shares []string
}

func (c *ScrapeConfig) addFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&c.Enabled, "scrape", false, "assign the targets of ServiceMonitors, PodMonitors, Probes and ScrapeConfigs to agents, and serve their series; needs --watch-pods")
	timetext.DurationVar(fs, &c.Interval, "scrape-interval", 30*time.Second, "interval of the targets that set none")
	fs.BoolVar(&c.Annotations, "scrape-annotations", true, "with --scrape, also scrape the pods and Services with the annotation prometheus.io/scrape")
	fs.BoolVar(&c.ControlPlane, "scrape-control-plane", true, "with --scrape, also scrape the API server, CoreDNS and the other parts of the control plane that run as pods")
	fs.StringArrayVar(&c.Shares, "scrape-share", nil, "with --scrape, a selector of scraped series that all namespaces may read, or with the suffix 'by LABEL' the namespace which that label names; it must select by metric name and by one namespace; may be repeated")
}

func (c *ScrapeConfig) validate() error {
	if c.Enabled && (c.Interval < targets.MinConfinedInterval || c.Interval%time.Second != 0) {
		return fmt.Errorf("--scrape-interval %v is less than %v, or not a whole number of seconds", c.Interval, targets.MinConfinedInterval)
	}
	return nil
}

// Discovery returns the settings with which a [Cluster] constructs [Connection.Discovery]. clusterCA is in PEM.
func (c *Config) Discovery(clusterCA string) discovery.Config {
	return discovery.Config{
		Config:      monitor.Config{Interval: c.Scrape.Interval, Trusted: c.Alerts.Rules.TrustedNamespaces, ClusterCA: clusterCA},
		Annotations: c.Scrape.Annotations, ControlPlane: c.Scrape.ControlPlane, Reserved: catalog.Reserved(),
	}
}

// newSender returns the sender of targets, or nil if scraping is off.
func (a *Aggregator) newSender(cfg *Config, kube Connection, recorder *changelog.Recorder, plane controlPlane) (*delivery.Sender, error) {
	if !cfg.Scrape.Enabled {
		return nil, nil
	}
	if kube.Discovery == nil {
		return nil, errors.New("--scrape needs --watch-pods and --expected-nodes=kubernetes")
	}
	isDown := func(node string) bool { return history.DownSince(recorder, node) != 0 }
	sender := delivery.New(delivery.Config{
		Discovery: kube.Discovery, Agents: a.agents, Members: a.members.gossip.agents, IsDown: isDown, Token: kube.ScrapeToken, APIServerDown: plane.isDown,
		Resolution: cfg.Resolution,
	}, a.log)
	a.agents.AttachConfirmations(sender.AttachConfirmation)
	return sender, nil
}

// newTargetHistory returns the history of targets, and lets the fleet use it. It returns nil if sender is nil.
func (a *Aggregator) newTargetHistory(sender *delivery.Sender, kube Connection, recorder *changelog.Recorder, isRestoring func() bool) *history.History {
	if sender == nil {
		recorder.SetStatus(state.KindUnscraped, changelog.Status{Unwatched: "scraping is off"})
		return nil
	}
	checkAgent := func(node string) error {
		agent, presence := a.members.gossip.lookup(identity.Agent, node)
		return sender.CheckAgent(agent.Member, presence)
	}
	h := history.New(history.Config{
		Discovery: kube.Discovery, Objects: recorder, Log: unscrapedLog{recorder},
		Agent: checkAgent, Undelivered: sender.Undelivered, Searching: a.members.search.err, Watch: sender.Watch,
		WatchAgents: sender.WatchAgents, Sightings: sender.TakeSightings, Restoring: isRestoring,
	})
	a.fleet.Targets = h
	a.fleet.Jobs = sender.Jobs()
	a.fleet.Router = routing.New(routing.Config{
		Groups: h.Groups(), Past: h.Groups().Past(), Jobs: sender.Jobs(), Uncataloged: sender.Uncataloged,
		Retention: a.fleet.Retention, FewNodes: a.fleet.Fanout.FewNodes(),
	})
	return h
}

// targetsWait is how long after the list of Pods readiness waits for the targets. Results report them as missing afterwards.
const targetsWait = 45 * time.Second

// targetsLoaded returns a check of readiness that passes once the aggregator has the targets and their metrics. It then passes
// for good, also while the API server is down.
func targetsLoaded(d *discovery.Discovery, sender *delivery.Sender, h *history.History) func() error {
	var hasPassed atomic.Bool
	return func() error {
		if hasPassed.Load() {
			return nil
		}
		listed := d.PodsListed()
		isOverdue := !listed.IsZero() && time.Since(listed) >= targetsWait
		if isOverdue || (h.IsLoaded() && sender.HasContactedAll()) {
			hasPassed.Store(true)
			return nil
		}
		if err := d.Err(); err != nil {
			return err
		}
		return errors.New("the targets are being compared with those of the agents")
	}
}

// An unscrapedLog implements [history.Log].
type unscrapedLog struct{ recorder *changelog.Recorder }

func (l unscrapedLog) Begin(objects map[state.Ref]*state.Object) {
	var all []changelog.Change
	for ref, o := range objects {
		all = append(all, changelog.Change{Ref: ref, Version: state.Version{Object: o}})
	}
	l.recorder.Replace(state.KindUnscraped, all)
}

func (l unscrapedLog) Set(ref state.Ref, o *state.Object) {
	l.recorder.Record(changelog.Change{Ref: ref, Version: state.Version{Object: o}})
}

func (l unscrapedLog) Read(f *state.Filter) state.Log {
	log, _ := l.recorder.KindLog(state.KindUnscraped, f)
	return log
}
