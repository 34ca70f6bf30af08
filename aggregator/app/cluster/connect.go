// Package cluster wires the aggregator's Kubernetes components: the watches of its objects,
// the certificate authority, the authenticated port and metrics.k8s.io. A flag turns on each one.
//
// It is the part of package app that needs a Kubernetes client or server. The main package
// passes a [Config] to app as its [app.Cluster].
package cluster

import (
	"context"
	"fmt"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/prometheusrules"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/expected"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/configmap"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/monitors"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/nodes"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/authority"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A connection holds the Kubernetes components of one aggregator.
type connection struct {
	flags   *Config
	env     app.Env
	kube    *client
	watches *watcher.Metrics
	// Each of these is nil unless the flags turn it on.
	keeper    *authority.Keeper
	keys      *authority.Watch
	nodes     *nodes.Store
	pods      *pods.Store
	objects   *objects.Watches
	discovery *discovery.Discovery
	// scraping has the background tasks of the discovery of targets.
	scraping []func(context.Context)
}

// Connect implements [app.Cluster]. It needs no API server unless a flag requires one.
func (c *Config) Connect(env app.Env) (app.Connection, error) {
	watches := watcher.NewMetrics(env.Registry)
	watchNodes := env.Config.Expected == app.FromKubernetes
	if !c.authority && !watchNodes && !c.servesPort() && !env.Config.Alerts.Rules.Objects {
		return app.Connection{}, nil
	}
	kube, err := newClient(c.kubeconfig, env.Version)
	if err != nil {
		if env.Config.Alerts.Rules.Objects {
			err = fmt.Errorf("--alert-prometheus-rules needs an API server: %w", err)
		}
		return app.Connection{}, err
	}
	conn := &connection{flags: c, env: env, kube: kube, watches: watches}
	result := app.Connection{Services: conn.services, FailingWatches: watches.Failing}
	result.CheckAPIServer = func(ctx context.Context) error { return watcher.CheckServer(ctx, kube.CoreV1()) }
	if env.Rules != nil && c.namespace != "" {
		configMaps := kube.CoreV1().ConfigMaps(c.namespace)
		result.AlertStates = configmap.NewState(configMaps, configmap.Alerts)
		result.Notifications = configmap.NewState(configMaps, configmap.Notifications)
	}
	if c.namespace != "" {
		result.Export = configmap.NewState(kube.CoreV1().ConfigMaps(c.namespace), configmap.Export)
	}
	if c.authority {
		var names []string
		if c.servesPort() {
			names = []string{c.serviceName()}
		}
		secrets := kube.CoreV1().Secrets(c.namespace)
		configMaps := kube.CoreV1().ConfigMaps(c.namespace)
		conn.keys = &authority.Watch{Secrets: secrets, ConfigMaps: configMaps, Metrics: watches, Log: env.Log}
		conn.keeper = authority.New(authority.Config{
			DNSNames: names, Secrets: secrets, ConfigMaps: configMaps, Watch: conn.keys, Skew: kube.clock.skew,
		}, env.Identity, env.Log, env.Registry)
		result.Authority = conn.keeper
	}
	if watchNodes {
		var scraped *monitors.PodStore
		if c.watchesPods() && env.Config.Scrape.Enabled {
			scraped = conn.connectScraping(&result)
		}
		conn.objects = objects.New(objects.Config{
			Client: kube, Recorder: env.Recorder, Silences: env.Silences, Home: c.namespace, Namespaces: env.Config.Namespaces, Off: c.notRecording(),
			Serving: result.Serving,
		}, watches, env.Log)
		if c.watchesPods() {
			cfg := pods.Config{Pods: kube.CoreV1().Pods(""), Namespaces: env.Config.Namespaces, Feed: conn.objects.Pods, Targets: scraped}
			conn.pods = pods.New(cfg, watches, env.Log, env.Registry)
			result.PodLocations = conn.pods
		} else {
			env.Recorder.SetStatus(state.KindPod, changelog.Status{Unwatched: c.notRecording()})
		}
		conn.nodes = nodes.New(nodes.Config{
			Nodes: kube.CoreV1().Nodes(), DaemonSets: kube.AppsV1().DaemonSets(c.namespace), Namespace: c.namespace, DaemonSet: c.daemonSet,
			AddressTypes: c.agentless.preferredTypes(), Feed: conn.objects.Nodes,
		}, expected.FromRoster(env.Roster), watches, env.Log, env.Registry)
		result.Expected, result.Objects, result.Allocatable = conn.nodes, hardware.SourceFunc(conn.nodes.States), conn.nodes.Allocatable
		result.Register = configmap.New(kube.CoreV1().ConfigMaps(c.namespace))
		probe := &configmap.Probe{ConfigMaps: kube.CoreV1().ConfigMaps(c.namespace)}
		result.CheckWrite = probe.Write
		result.Nodes, result.Listed = conn.nodes.Placement(), conn.nodes.Listed
		result.NodesChanged = conn.nodes.Changed
		if c.agentless.on {
			result.Direct = c.agentless.config(conn.nodes, kube.CoreV1().ServiceAccounts(c.namespace))
		}
	}
	return result, nil
}

// services constructs the servers, and lists the background tasks.
func (c *connection) services(ctx context.Context, b app.Backend) (s app.Services, err error) {
	if c.keeper != nil {
		server, err := c.enrolmentServer(ctx, b)
		if err != nil {
			return s, err
		}
		s.Servers = append(s.Servers, server)
		s.Work = append(s.Work, c.keeper.Run, c.keys.Run)
	}
	if c.flags.servesPort() {
		if err := c.addAuthenticatedPort(ctx, b, &s); err != nil {
			return s, err
		}
	}
	if c.nodes != nil {
		s.Work = append(s.Work, c.nodes.Run, c.objects.Run)
	}
	if c.env.Rules != nil && c.env.Config.Alerts.Rules.Objects {
		s.Work = append(s.Work, func(ctx context.Context) {
			selection := prometheusrules.Selection{Namespaces: c.env.Config.Namespaces, Labels: c.flags.ruleSelector}
			prometheusrules.Watch(ctx, c.kube.custom, selection, c.env.Rules, c.env.Silences, c.watches, c.env.Log)
		})
		b.Ready.Add("rules", c.env.Rules.Ready)
	}
	s.Work = append(s.Work, c.scraping...)
	if c.pods != nil {
		s.Work = append(s.Work, c.pods.Run)
		b.Ready.Add("pods", c.pods.Synced)
	}
	return s, nil
}
