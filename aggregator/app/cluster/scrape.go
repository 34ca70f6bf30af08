package cluster

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/monitors"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/routes"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/authority"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// scrapeTokenLifetime lets agents scrape the control plane for at least half an hour without an aggregator.
const scrapeTokenLifetime = time.Hour

// connectScraping constructs the discovery of targets, the index of serving, and the watches that feed them. It returns
// the store that the watch of Pods must feed.
func (c *connection) connectScraping(result *app.Connection) *monitors.PodStore {
	cfg := c.env.Config.Discovery(c.kube.ca)
	d := discovery.New(cfg, c.env.Log)
	index := serving.NewIndex(d.TargetsOf)
	watches := monitors.New(monitors.Config{
		Discovery: d, Services: c.kube.CoreV1().Services(""), Slices: c.kube.DiscoveryV1().EndpointSlices(""), Ingresses: c.kube.NetworkingV1().Ingresses(""),
		Custom: c.kube.custom, Served: c.env.Config.Namespaces, Trusts: cfg.Trusts, Silences: c.env.Silences, Serving: index,
	}, c.watches, c.env.Log)
	routeWatches := &routes.Watches{
		Index: index, Custom: c.kube.custom, Discovery: c.kube.Discovery().RESTClient(), Served: c.env.Config.Namespaces, Metrics: c.watches, Log: c.env.Log,
	}
	keys := monitors.Keys{Client: c.kube.CoreV1(), Home: c.flags.namespace, OwnSecrets: []string{authority.AuthoritySecret, authority.GossipSecret}}
	c.scraping = []func(context.Context){watches.Run, routeWatches.Run, func(ctx context.Context) { d.Run(ctx, keys.Read) }}

	token := newAccountToken(c.kube.CoreV1().ServiceAccounts(c.flags.namespace), c.flags.scrapeAccount, "scrape.enabled", scrapeTokenLifetime)
	c.discovery = d
	result.Discovery = d
	result.Serving = index
	result.ScrapeToken = func(ctx context.Context) (targets.Token, error) {
		value, expires, err := token.getWithExpiry(ctx)
		return targets.Token{Value: value, Lifetime: time.Until(expires)}, err
	}
	return watches.Pods()
}
