package cluster

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/api/custommetrics"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/nodes"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/authority"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// A Config holds the flags that concern Kubernetes. It implements [app.Cluster].
type Config struct {
	kubeconfig string // if empty, the pod's service account is used
	// namespace is Rollcall's own. In it, daemonSet runs the agents as account.
	namespace, daemonSet, account string

	authority   bool
	enrolListen string

	// watchPods and authenticate are implied by resourceMetrics.
	watchPods, authenticate, resourceMetrics bool
	recordStates                             bool

	// customMetrics and externalMetrics imply resourceMetrics. customWindow and listsCustom apply to both.
	customMetrics, externalMetrics bool
	customWindow                   time.Duration
	listsCustom                    bool

	// The settings of the authenticated port.
	listen, service, auditPolicy, certDir string
	roleBindings, onlyAtLists, aliases    bool

	// scrapeAccount is the service account whose token trusted targets get.
	scrapeAccount string

	// ruleSelector is a label selector of PrometheusRule objects.
	ruleSelector string

	agentless agentlessFlags
}

// AddFlags implements [app.Cluster].
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.kubeconfig, "kubeconfig", "", "kubeconfig file for the API server; if empty, the pod's service account is used")
	fs.BoolVar(&c.watchPods, "watch-pods", false, "watch Pods, for workloads, requests, limits and kube_pod_* series; needs --expected-nodes=kubernetes")
	fs.BoolVar(&c.recordStates, "record-states", true, "while Pods are watched, record the history of pods, nodes, workloads and Warning events; if false, only the last minutes of pods and nodes are kept")
	fs.BoolVar(&c.authenticate, "authenticated-api", false, "serve /api/v1, PromQL and the page at --resource-listen, where the cluster authenticates and authorizes callers")
	fs.BoolVar(&c.resourceMetrics, "resource-metrics", false, "serve metrics.k8s.io, for kubectl top and autoscalers; implies --watch-pods and --authenticated-api; needs --expected-nodes=kubernetes")
	fs.BoolVar(&c.customMetrics, "custom-metrics", false, "serve custom.metrics.k8s.io, for autoscalers; implies --resource-metrics; needs --scrape")
	fs.BoolVar(&c.externalMetrics, "external-metrics", false, "serve external.metrics.k8s.io, for autoscalers; implies --resource-metrics; needs --scrape")
	timetext.DurationVar(fs, &c.customWindow, "custom-metrics-window", custommetrics.DefaultWindow, "window of the rates in custom.metrics.k8s.io and external.metrics.k8s.io; it is widened to hold two scrapes")
	fs.BoolVar(&c.listsCustom, "custom-metrics-list-names", true, "list the names of all namespaces' metrics in the discovery of both APIs, which any authenticated user may read; unlisted metrics work too")
	fs.StringVar(&c.ruleSelector, "alert-rule-selector", "", "label selector of the PrometheusRule objects to load, such as release=stack; if empty, all are loaded")
	fs.StringVar(&c.listen, "resource-listen", ":8443", "address of the authenticated port (TLS), which also serves metrics.k8s.io")
	fs.StringVar(&c.service, "resource-service", "rollcall-metrics-api", "name of the Service in front of --resource-listen")
	fs.StringVar(&c.certDir, "resource-cert-dir", "", "directory with tls.crt and tls.key, which --resource-listen serves for every name but SERVICE.NAMESPACE.svc; reloaded when they change")
	fs.StringVar(&c.auditPolicy, "audit-policy-file", "", "audit policy (audit.k8s.io/v1) for the authenticated port; events go to stdout; off if empty")
	fs.BoolVar(&c.roleBindings, "history-by-rolebindings", true, "in a large cluster, review a caller's access only in namespaces where a RoleBinding names the caller; turn off if a webhook grants access by namespace")
	fs.BoolVar(&c.onlyAtLists, "history-only-at-lists", false, "refuse ?history= at the discovery path of metrics.k8s.io, which the API server does not authorize or audit as a resource")
	fs.BoolVar(&c.aliases, "metrics-server-aliases", false, "also export some of /metrics under the names that metrics-server uses, with --resource-metrics")
	fs.BoolVar(&c.authority, "authority", false, "issue certificates to agents and to this aggregator from the CA in the Secret "+authority.AuthoritySecret+", and read gossip keys from the Secret "+authority.GossipSecret)
	fs.StringVar(&c.enrolListen, "enrol-listen", ":9810", "address where agents enrol (TLS), with --authority")
	fs.StringVar(&c.namespace, "own-namespace", cli.Env("POD_NAMESPACE"), "namespace of the agents and of this aggregator; from POD_NAMESPACE")
	fs.StringVar(&c.daemonSet, "agent-daemonset", nodes.DefaultDaemonSet, "name of the agents' DaemonSet")
	fs.StringVar(&c.account, "agent-service-account", "rollcall-agent", "name of the agents' service account, the only one that may enrol")
	fs.StringVar(&c.scrapeAccount, "scrape-service-account", "rollcall-scraper", "name of the service account whose token trusted targets get; it should only be allowed to get /metrics")
	c.agentless.addFlags(fs)
}

// Validate implements [app.Cluster].
func (c *Config) Validate(a *app.Config) error {
	a.StatesOff = !c.recordStates
	c.resourceMetrics = c.resourceMetrics || c.servesScrapedMetrics()
	return errors.Join(c.validateAuthority(a), c.validateExpected(a), c.validateCustom(a), c.validateCertDir(), c.validateRuleSelector(), c.agentless.validate())
}

func (c *Config) validateRuleSelector() error {
	if _, err := labels.Parse(c.ruleSelector); err != nil {
		return fmt.Errorf("--alert-rule-selector: %w", err)
	}
	return nil
}

func (c *Config) validateCertDir() error {
	if c.certDir != "" && !c.servesPort() {
		return errors.New("--resource-cert-dir needs --authenticated-api or --resource-metrics")
	}
	return nil
}

func (c *Config) validateCustom(a *app.Config) error {
	switch {
	case !c.servesScrapedMetrics():
		return nil
	case c.customMetrics && !a.Scrape.Enabled:
		return errors.New("--custom-metrics needs --scrape")
	case c.externalMetrics && !a.Scrape.Enabled:
		return errors.New("--external-metrics needs --scrape")
	case c.customWindow < custommetrics.MinWindow || c.customWindow > custommetrics.MaxWindow:
		return fmt.Errorf("--custom-metrics-window %v is not between %v and %v", c.customWindow, custommetrics.MinWindow, custommetrics.MaxWindow)
	}
	return nil
}

func (c *Config) validateAuthority(a *app.Config) error {
	a.Authority = c.authority
	if !c.authority {
		return nil
	}
	if a.Identity != (identity.Files{}) || a.Roster.KeyFile != "" {
		return errors.New("--authority excludes --tls-cert-file, --tls-key-file, --tls-ca-file and --gossip-key-file")
	}
	_, port, err := net.SplitHostPort(c.enrolListen)
	if err != nil || port == "" {
		return fmt.Errorf("--enrol-listen %q is not host:port", c.enrolListen)
	}
	n, _ := strconv.ParseUint(port, 10, 16) // an invalid port fails when the listener opens
	a.Roster.PeerPort = uint16(n)
	return c.requireNamespace("--authority")
}

func (c *Config) validateExpected(a *app.Config) error {
	switch {
	case a.Expected != app.FromKubernetes && c.resourceMetrics:
		return errors.New("--resource-metrics needs --expected-nodes=kubernetes")
	case a.Expected != app.FromKubernetes && c.watchPods:
		return errors.New("--watch-pods needs --expected-nodes=kubernetes")
	case a.Scrape.Enabled && !c.watchesPods():
		return errors.New("--scrape needs --watch-pods")
	case a.Expected != app.FromKubernetes && c.agentless.on:
		return errors.New("--agentless needs --expected-nodes=kubernetes")
	case a.Expected != app.FromKubernetes:
		return nil
	case a.ExpectedFile != "":
		return errors.New("--expected-nodes=kubernetes and --expected-nodes-file exclude each other")
	}
	return c.requireNamespace("--expected-nodes=kubernetes")
}

func (c *Config) requireNamespace(by string) error {
	if c.namespace == "" {
		return fmt.Errorf("%s needs --own-namespace; in Kubernetes set POD_NAMESPACE", by)
	}
	return nil
}

func (c *Config) servesPort() bool { return c.authenticate || c.resourceMetrics }

// servesScrapedMetrics reports whether autoscalers can read scraped series, as custom or as external metrics.
func (c *Config) servesScrapedMetrics() bool { return c.customMetrics || c.externalMetrics }

// serviceName returns the name that the API server verifies at the authenticated port.
func (c *Config) serviceName() string { return c.service + "." + c.namespace + ".svc" }

func (c *Config) watchesPods() bool { return c.watchPods || c.resourceMetrics }

// notRecording returns the reason why workloads and events are not recorded, with the remedy, or "".
func (c *Config) notRecording() string {
	switch {
	case !c.recordStates:
		return "recording is turned off by --record-states=false: set the Helm value states.enabled"
	case !c.watchesPods():
		return "this aggregator does not watch Pods: apply the current manifests, or start it with --watch-pods"
	}
	return ""
}
