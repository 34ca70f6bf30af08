// Command rollcall-agent samples one node and stores its history.
package main

import (
	"context"
	"log/slog"
	"os"

	_ "golang.org/x/crypto/x509roots/fallback" // public CAs; the image has no CA bundle

	"github.com/rollcall-metrics/rollcall/agent/app"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// version is set by the linker; see [cli.Version].
var version string

const about = `
rollcall-agent runs on every node. Once a slot it reads the Summary API of the
node's kubelet, stores the history in a ring on disk, and serves it to aggregators.
It needs no API server, and keeps serving history when the kubelet is down.

In a cluster, with the manifests, where an aggregator signs its certificate:
  rollcall-agent --enrol rollcall-members:9810 --tls-ca-file /var/run/rollcall/ca.crt \
    --join rollcall-members --gossip-key-file /var/run/rollcall/gossip.keys

With certificates from elsewhere:
  rollcall-agent --node-name node-1 --kubelet-address 10.0.0.11 \
    --join rollcall-members --gossip-key-file /etc/rollcall/gossip.keys \
    --tls-cert-file /etc/rollcall/tls.crt --tls-key-file /etc/rollcall/tls.key \
    --tls-ca-file /etc/rollcall/ca.crt

Query the local node:   curl http://127.0.0.1:9811/api/v1/node
Last kubelet response:  curl http://127.0.0.1:9811/debug/summary
Contents of the ring:   curl http://127.0.0.1:9811/debug/ring`

func main() {
	cfg, version := &app.Config{}, cli.Version(version)
	c := cli.Command{Name: "rollcall-agent", About: about, Version: version, Config: cfg, FlagGroups: app.FlagGroups(),
		Subcommands: []cli.Command{app.Prepare()},
		Run: func(ctx context.Context, log *slog.Logger) error {
			app.TuneRuntime(log)
			a, err := app.New(ctx, *cfg, version, log)
			if err != nil {
				return err
			}
			return a.Run(ctx)
		}}
	os.Exit(c.Main())
}
