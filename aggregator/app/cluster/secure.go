package cluster

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/api/custommetrics"
	"github.com/rollcall-metrics/rollcall/aggregator/api/metricsapi"
	"github.com/rollcall-metrics/rollcall/aggregator/api/secure"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/autoscalers"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/bindings"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/nodes"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/authority"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// namespacesTimeout is how long a request waits for nodes that have not reported their pods yet.
const namespacesTimeout = time.Second

// addAuthenticatedPort adds the server of --resource-listen to s, with the APIs of Kubernetes that are on.
func (c *connection) addAuthenticatedPort(ctx context.Context, b app.Backend, s *app.Services) (err error) {
	flags, env := c.flags, c.env
	certs := c.newCertificates(s)
	cfg := secure.Config{Name: "authenticated API", Ready: env.Identity.Ready(), Certificate: certs.forName, Client: c.kube, Watches: c.watches}
	if flags.auditPolicy != "" {
		if cfg.Audit, err = secure.LoadAudit(flags.auditPolicy, os.Stdout); err != nil {
			return fmt.Errorf("--audit-policy-file: %w", err)
		}
	}
	if cfg.Listener, err = b.Listen(ctx, "--resource-listen", flags.listen); err != nil {
		return err
	}
	history := secure.HistoryConfig{
		Routes: b.Routes, Public: b.Public, OnlyAtLists: flags.onlyAtLists, Timeout: env.Config.Timeout, Log: env.Log,
		Namespaces: func(ctx context.Context) secure.Namespaces { return c.namespaces(ctx, b.Snapshot) },
	}
	if flags.roleBindings {
		store := bindings.New(c.kube.RbacV1().RoleBindings(""), c.watches, env.Log)
		history.Bindings, s.Work = store, append(s.Work, store.Run)
	}
	cfg.History = secure.NewHistory(history, env.Registry)
	s.Metrics = prometheus.Gatherers{env.Registry, secure.Metrics()}

	var registration *authority.Registration
	if flags.resourceMetrics {
		source := &metricsapi.Fleet{Snapshot: b.Snapshot, Nodes: clusterNodes{c.nodes}, Pods: c.pods, Joined: b.InFleet}
		cfg.Name, cfg.API = "metrics.k8s.io", metricsapi.API{Storage: metricsapi.Storage(source, env.Registry), Version: env.Version}
		if flags.aliases {
			s.Metrics = metricsapi.WithAliases(s.Metrics)
		}
		if c.keeper != nil {
			registration = authority.NewRegistration(authority.RegistrationConfig{
				APIServices: c.kube.services.APIServices(), Namespaces: c.kube.CoreV1().Namespaces(), Namespace: flags.namespace, Service: flags.service,
				Custom: flags.customMetrics, External: flags.externalMetrics,
			}, c.keeper, c.watches, env.Log)
			s.Work = append(s.Work, registration.Run)
		}
	}

	if flags.servesScrapedMetrics() {
		scalers := autoscalers.New(c.kube.AutoscalingV2().HorizontalPodAutoscalers(""), env.Recorder, c.watches, env.Log)
		provider := custommetrics.New(custommetrics.Config{
			Window: flags.customWindow, Namespaces: env.Config.Namespaces, Evaluator: b.Evaluator, Router: b.Router, Targets: b.Targets,
			HidesNames: !flags.listsCustom, Discovery: c.discovery, Pods: c.pods, Objects: env.Recorder, Autoscalers: scalers, Log: env.Log,
		})
		s.Work = append(s.Work, scalers.Run, provider.Run)
		if flags.customMetrics {
			cfg.Custom = provider
		}
		if flags.externalMetrics {
			cfg.External = provider
		}
	}

	server := secure.New(cfg, env.Log)
	s.Work = append(s.Work, func(ctx context.Context) {
		if err := server.Run(ctx); err != nil { // the other servers continue
			env.Log.Error("authenticated port is not served any more", "server", cfg.Name, "err", err)
		}
	})
	b.Ready.Add(cfg.Name, server.Err)
	s.Pages = append(s.Pages, obs.Page{Name: "resource", Title: "How " + cfg.Name + " is served", Data: func() any {
		status := c.portStatus(cfg.Name, server, registration)
		status.Problems = append(status.Problems, certs.problems()...)
		return status
	}})
	return nil
}

// namespaces returns the served namespaces that exist or have samples on a node.
func (c *connection) namespaces(ctx context.Context, newest *snapshot.Snapshot) secure.Namespaces {
	ctx, cancel := context.WithTimeout(ctx, namespacesTimeout)
	defer cancel()
	var active []string
	if c.pods != nil {
		active = c.pods.Namespaces()
	}
	active = append(active, newest.Current(ctx).Namespaces()...)

	var existing []string
	log, _ := c.env.Recorder.KindLog(state.KindNamespace, nil)
	for _, h := range log.Histories {
		if h.Ended() == 0 {
			existing = append(existing, h.Name)
		}
	}
	known := secure.Namespaces{Served: c.env.Config.Namespaces, Unlisted: c.env.Recorder.Unrecorded(state.KindNamespace) != nil}
	known.AddActive(active)
	known.AddIdle(existing)
	return known
}

// clusterNodes adapts a store of Nodes to [metricsapi.Nodes].
type clusterNodes struct{ *nodes.Store }

func (n clusterNodes) Labels(node string) (metricsapi.NodeLabels, bool) { return n.Store.Labels(node) }

// A portStatus is the content of /debug/resource.
type portStatus struct {
	Summary      string `json:"says"`
	obs.Problems `json:"problems"`
	// Registration is the state of the APIService. It is nil unless this aggregator maintains it.
	Registration *authority.RegistrationStatus `json:"registration,omitempty"`
}

func (c *connection) portStatus(name string, server *secure.Server, registration *authority.Registration) portStatus {
	s := portStatus{Summary: name + " is served.", Problems: []string{}}
	if err := server.Err(); err != nil {
		s.Summary = name + " is not served: " + err.Error() + "."
		s.Problems = append(s.Problems, s.Summary)
	}
	if c.pods != nil {
		if err := c.pods.Synced(); err != nil {
			s.Problems = append(s.Problems, "Pods are not served: "+err.Error()+".")
		}
	}
	if registration != nil {
		r := registration.Status()
		s.Registration = &r
		s.Problems = append(s.Problems, r.Problems...)
	}
	return s
}
