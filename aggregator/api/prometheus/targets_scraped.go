package prometheus

import (
	"cmp"
	"context"
	"net/url"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/delivery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// targetBytes is the memory of a scraped target until the response is written.
const targetBytes = 4 << 10

// Scraping describes monitors and their targets. *delivery.Sender implements it.
type Scraping interface {
	Report(context.Context, delivery.Selection) (delivery.Report, error)
}

// A scraped has the fields of /api/v1/targets that a kubelet lacks.
type scraped struct {
	ScrapeURL          string  `json:"scrapeUrl"`
	GlobalURL          string  `json:"globalUrl"`
	ScrapeTimeout      string  `json:"scrapeTimeout"`
	LastError          string  `json:"lastError"`
	LastScrapeDuration float64 `json:"lastScrapeDuration"`

	// Prometheus lacks these.
	Confined       bool            `json:"confined,omitempty"`
	Series         int             `json:"series"`
	LargestMetrics []targets.Count `json:"largestMetrics,omitempty"`
	Notes          []string        `json:"notes,omitempty"`
	// ScrapedBy is the node of the agent, if the caller may see nodes.
	ScrapedBy string `json:"scrapedBy,omitempty"`
}

// scrapeReport describes the monitors and the targets that the caller may see. The parameter namespace selects one.
func (c *call) scrapeReport(ctx context.Context, s *promql.Session, of delivery.Selection) (delivery.Report, error) {
	namespace := c.r.FormValue("namespace")
	pods, err := s.Scope(ctx).Samples(ctx, query.Subject{Pods: true, Namespace: namespace})
	if err := cmp.Or(err, pods.Refusal); err != nil {
		return delivery.Report{}, err
	}
	of.Visible = func(name string) bool {
		if name == "" { // It stands for all namespaces that are served.
			return namespace == "" && pods.SeesAll()
		}
		return (namespace == "" || name == namespace) && pods.Has(name)
	}
	return c.handler.scraping.Report(ctx, of)
}

// addScraped adds the scraped targets and the monitors to the response of /api/v1/targets. It returns warnings.
func (c *call) addScraped(ctx context.Context, s *promql.Session, of delivery.Selection, data *targetsData) ([]string, error) {
	report, err := c.scrapeReport(ctx, s, of)
	if err != nil {
		return nil, err
	}
	data.LeftOut = c.leftOut() // The next call would add that the nodes are left out.
	nodes, err := s.Scope(ctx).Objects(ctx, query.Subject{})
	if err != nil {
		return nil, err
	}
	if err := c.opts.Account.Reserve(targetBytes * int64(len(report.Targets))); err != nil {
		return nil, err
	}
	var all []target
	for _, t := range report.Targets {
		if nodes.Empty() {
			t.Node = ""
			t.PodNode = ""
		}
		all = append(all, describeTarget(&t))
	}
	slices.SortStableFunc(all, func(a, b target) int {
		return cmp.Or(cmp.Compare(a.ScrapePool, b.ScrapePool), labels.Compare(a.Labels, b.Labels))
	})
	data.Active = append(data.Active, all...)
	data.Monitors = append([]*discovery.Pool{}, report.Pools...)
	data.Notes = report.Notes
	data.Namespaces, err = visibleUsage(ctx, s, &report, !nodes.Empty())
	return report.Warnings, err
}

// visibleUsage returns the series of each namespace, without the nodes and the other namespaces that the caller may not see.
func visibleUsage(ctx context.Context, s *promql.Session, report *delivery.Report, seesNodes bool) ([]delivery.NamespaceUsage, error) {
	pods, err := s.Scope(ctx).Samples(ctx, query.Subject{Pods: true})
	if err != nil {
		return nil, err
	}
	all := report.Namespaces()
	for i := range all {
		if !seesNodes {
			all[i].OnNode.Node = ""
		}
		if !seesNodes || !pods.SeesAll() {
			all[i].FullestNode = delivery.NodeUsage{}
		}
	}
	return all, nil
}

func describeTarget(t *delivery.Target) target {
	interval, timeout := model.Duration(t.Interval).String(), model.Duration(t.Timeout).String()
	u, _ := url.Parse(t.URL) // The target is valid.
	discovered := labels.FromStrings(
		model.AddressLabel, u.Host, model.SchemeLabel, u.Scheme, model.MetricsPathLabel, u.Path,
		model.ScrapeIntervalLabel, interval, model.ScrapeTimeoutLabel, timeout, model.JobLabel, t.Pool,
		"__meta_kubernetes_namespace", t.Pod.Namespace, "__meta_kubernetes_pod_name", t.Pod.Name, "__meta_kubernetes_pod_node_name", t.PodNode,
	)
	status := &t.Status
	return target{
		Labels: t.Labels, DiscoveredLabels: discovered.WithoutEmpty(), ScrapePool: t.Pool, ScrapeInterval: interval,
		Health: status.Health, LastScrape: status.Scraped,
		scraped: &scraped{
			ScrapeURL: t.URL, GlobalURL: t.URL, ScrapeTimeout: timeout, LastError: status.Error, LastScrapeDuration: status.Duration.Seconds(),
			Confined: t.Confined, Series: status.Series, LargestMetrics: status.Largest, Notes: status.Notes, ScrapedBy: t.Node,
		},
	}
}

// scrapePools serves /api/v1/scrape_pools.
func (c *call) scrapePools(ctx context.Context, s *promql.Session) error {
	pools := []string{scrapePool}
	if c.handler.scraping != nil {
		report, err := c.scrapeReport(ctx, s, delivery.Selection{NoTargets: true})
		if err != nil {
			return err
		}
		for _, p := range report.Pools {
			pools = append(pools, p.Name)
		}
	}
	slices.Sort(pools)
	succeed(c.w, object{"scrapePools": pools}, nil)
	return nil
}
