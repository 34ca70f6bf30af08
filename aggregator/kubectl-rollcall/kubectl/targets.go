package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const aboutTargets = `List the ServiceMonitors, PodMonitors, Probes and ScrapeConfigs with their
targets, problems first: why a monitor selects nothing, why a target is down,
and which metrics have the most series. Without -n, the list covers the cluster.

The name of a monitor or a pod shows each of its targets. If several have that
name, write servicemonitor/NAME, podmonitor/NAME, probe/NAME, scrapeconfig/NAME
or pod/NAME.`

const scrapingOff = "Scraping is off. The Helm value scrape.enabled turns it on, as does the flag --scrape of aggregators and agents."

// newTargets returns the command that lists monitors and their targets.
func newTargets(o *options) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "targets [MONITOR | POD]", Aliases: []string{"target"}, Short: "List the monitors and their targets, and why some are not scraped",
		Long: aboutTargets, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				r, err := readTargets(ctx, c, o.selectedNamespace(all))
				if err != nil {
					return nil, err
				}
				r.wide, r.tabular, r.now = o.output == "wide", o.tabular(), o.now()
				if r.Enabled && len(args) > 0 {
					err = r.keep(args[0])
				}
				r.count()
				return r, err
			})
		},
		ValidArgsFunction: func(c *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return o.completeTargets(c.Context(), o.selectedNamespace(all))
		},
	}
	c.Flags().BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster")
	return c
}

// completeTargets returns the names of the monitors, and those of the pods that have targets.
func (o *options) completeTargets(ctx context.Context, namespace string) ([]cobra.Completion, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(ctx, completeWithin)
	defer cancel()
	api, stop, err := o.connection.open(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	defer stop()
	r, err := readTargets(ctx, api, namespace)
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	var names []string
	for _, p := range r.Monitors {
		names = append(names, p.Monitor)
		for _, t := range p.Listed {
			names = append(names, t.Pod)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" || name != printable(name) })
	slices.Sort(names)
	return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
}

// A targetReport lists monitors with their targets.
type targetReport struct {
	// Enabled is false if scraping is off.
	Enabled  bool          `json:"enabled"`
	Monitors []*scrapePool `json:"monitors"`
	Warnings []string      `json:"warnings,omitempty"`
	Notes    []string      `json:"notes,omitempty"`
	// LeftOut describes what the caller may not see.
	LeftOut []string `json:"leftOut,omitempty"`

	namespace string
	// detailed is set if the report is about one monitor or pod.
	detailed bool
	// tabular is set if the output omits some targets for brevity.
	tabular, wide bool
	now           time.Time
}

// A scrapePool is an endpoint of a monitor, with its targets.
type scrapePool struct {
	discovery.Pool
	// These count the targets by their health, and their series. Those that the response omits are unknown.
	Up      int `json:"up"`
	Down    int `json:"down"`
	Unknown int `json:"unknown"`
	Series  int `json:"series"`

	Listed []scrapeTarget `json:"activeTargets"`
	// label names the monitor in tables, and the endpoint if it has several.
	label string
}

// A scrapeTarget is a target of /api/v1/targets.
type scrapeTarget struct {
	// The first three are from the target's discovered labels, which relabelling cannot change.
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Node      string `json:"node,omitempty"`
	// ScrapedBy is the node of its agent. Aggregators up to ddd9cfb omit it.
	ScrapedBy string `json:"scrapedBy,omitempty"`

	URL        string          `json:"scrapeUrl"`
	Labels     labels.Labels   `json:"labels"`
	Interval   string          `json:"scrapeInterval"`
	Health     string          `json:"health"`
	Error      string          `json:"lastError,omitempty"`
	LastScrape time.Time       `json:"lastScrape,omitzero"`
	Seconds    float64         `json:"lastScrapeDuration"`
	Series     int             `json:"series"`
	Largest    []targets.Count `json:"largestMetrics,omitempty"`
	Notes      []string        `json:"notes,omitempty"`
}

// name returns that of the target's pod, or else its instance.
func (t *scrapeTarget) name() string { return cmp.Or(t.Pod, t.Labels.Get("instance")) }

func readTargets(ctx context.Context, c *client.Client, namespace string) (*targetReport, error) {
	type response struct {
		Monitors       []*scrapePool
		LeftOut, Notes []string
		ActiveTargets  []struct {
			scrapeTarget
			ScrapePool       string
			DiscoveredLabels map[string]string
		}
	}
	data, warnings, err := client.Prometheus[response](ctx, c, "targets", url.Values{"namespace": {namespace}, "kubelets": {"false"}})
	if err != nil {
		return nil, err
	}
	r := &targetReport{Enabled: data.Monitors != nil, Monitors: append([]*scrapePool{}, data.Monitors...), namespace: namespace}
	r.Warnings, r.LeftOut = warnings, data.LeftOut
	r.Notes = data.Notes
	byName, endpoints := map[string]*scrapePool{}, map[[2]string]int{}
	for _, p := range r.Monitors {
		byName[p.Name] = p
		p.Listed, p.Unknown = []scrapeTarget{}, p.Targets
		p.label = p.reference()
		endpoints[[2]string{p.Namespace, p.label}]++
	}
	for _, p := range r.Monitors {
		if endpoints[[2]string{p.Namespace, p.label}] > 1 {
			p.label += "/" + p.Name[strings.LastIndex(p.Name, "/")+1:]
		}
	}
	for _, t := range data.ActiveTargets {
		p := byName[t.ScrapePool]
		if p == nil { // An older aggregator lists the kubelets.
			continue
		}
		t.Namespace = t.DiscoveredLabels["__meta_kubernetes_namespace"]
		t.Pod = t.DiscoveredLabels["__meta_kubernetes_pod_name"]
		t.Node = t.DiscoveredLabels["__meta_kubernetes_pod_node_name"]
		p.Listed = append(p.Listed, t.scrapeTarget)
		p.Unknown--
	}
	return r, nil
}

// reference returns KIND/NAME of the monitor.
func (p *scrapePool) reference() string { return strings.ToLower(string(p.Kind)) + "/" + p.Monitor }

// keep limits the report to the monitors with a name or, if there are none, to the targets of the pods with it.
func (r *targetReport) keep(name string) error {
	r.detailed = true
	isOther := func(p *scrapePool) bool {
		return !slices.ContainsFunc([]string{p.Monitor, p.reference(), p.label, p.Name}, func(s string) bool { return strings.EqualFold(s, name) })
	}
	named := slices.DeleteFunc(slices.Clone(r.Monitors), isOther)
	if len(named) > 0 {
		r.Monitors = named
		return nil
	}
	namespace, pod, _ := parsePod(name) // no target has an invalid name
	for _, p := range r.Monitors {
		p.Listed = slices.DeleteFunc(p.Listed, func(t scrapeTarget) bool {
			return t.Pod == "" || t.Pod != pod || namespace != "" && t.Namespace != namespace
		})
		p.Reasons, p.Unknown = nil, 0 // They are about other pods.
	}
	r.Monitors = slices.DeleteFunc(r.Monitors, func(p *scrapePool) bool { return len(p.Listed) == 0 })
	if len(r.Monitors) == 0 {
		hints := slices.Concat(r.Warnings, r.LeftOut, []string{"kubectl rollcall targets lists the monitors, and why they skip pods"})
		return fmt.Errorf("%q is neither a monitor nor a pod with a target in %s; %s", name, scope(r.namespace), printable(strings.Join(hints, "; ")))
	}
	return nil
}

// count sums up the targets of each monitor, and sorts both with the problems first.
func (r *targetReport) count() {
	for _, p := range r.Monitors {
		for _, t := range p.Listed {
			p.Series += t.Series
			switch t.Health {
			case targets.HealthUp:
				p.Up++
			case targets.HealthDown:
				p.Down++
			default:
				p.Unknown++
			}
		}
		// The order of the words is down, unknown, up.
		slices.SortStableFunc(p.Listed, func(a, b scrapeTarget) int {
			return cmp.Or(cmp.Compare(a.Health, b.Health), cmp.Compare(a.name(), b.name()))
		})
	}
	slices.SortStableFunc(r.Monitors, func(a, b *scrapePool) int { return a.rank() - b.rank() })
}

// rank is lower for a worse state.
func (p *scrapePool) rank() int {
	switch {
	case p.Down > 0 || p.Refused:
		return 0
	case p.Unknown > 0 || p.Lacking:
		return 1
	case p.Targets > 0:
		return 2
	}
	return 3
}
