// Command rollcall-aggregator serves the metrics of all nodes.
package main

import (
	"context"
	"log/slog"
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // public CAs; the image has no CA file

	"github.com/rollcall-metrics/rollcall/aggregator/alert/notify"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/app/cluster"
	"github.com/rollcall-metrics/rollcall/aggregator/check"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// version is set by the linker; see [cli.Version].
var version string

const about = `
rollcall-aggregator discovers the agents by gossip, queries them and merges
their responses. Every result lists the nodes that are missing from it. The
aggregator stores no history: run two or more, and restart them at any time.

In a cluster, with the manifests and the built-in certificate authority:
  rollcall-aggregator --authority --expected-nodes=kubernetes --join rollcall-members

With your own certificates:
  rollcall-aggregator --name aggregator-1 --gossip-advertise 10.0.0.20 \
    --join rollcall-members --gossip-key-file /etc/rollcall/gossip.keys \
    --tls-cert-file /etc/rollcall/tls.crt --tls-key-file /etc/rollcall/tls.key \
    --tls-ca-file /etc/rollcall/ca.crt

All nodes, last 15 min:  curl http://127.0.0.1:8000/api/v1/node
One pod, 1 min steps:    curl 'http://127.0.0.1:8000/api/v1/pod/shop/cart?step=1m'
Missing agents:          curl http://127.0.0.1:9811/debug/roster`

func main() {
	cfg, version := &app.Config{Cluster: new(cluster.Config)}, cli.Version(version)
	c := cli.Command{Name: "rollcall-aggregator", About: about, Version: version, Config: cfg, FlagGroups: app.FlagGroups(),
		Subcommands: []cli.Command{cluster.RotateGossipKey(version), app.ForwardDashboard(version), check.Command(), notify.Command()},
		Run: func(ctx context.Context, log *slog.Logger) error {
			cfg.TuneRuntime(log)
			cluster.LogKubernetes(log)
			cfg.WarnOfScraper(log)
			a, err := app.New(ctx, *cfg, version, log)
			if err != nil {
				return err
			}
			return a.Run(ctx)
		}}
	os.Exit(c.Main())
}
