package roster

import (
	"net/netip"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// AddFlags adds the gossip flags. The advertised address defaults to the environment
// variable POD_IP.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.TextVar(&c.Bind, "gossip-bind", netip.IPv4Unspecified(), "address to listen on for gossip, TCP and UDP")
	c.podIP = cli.Env("POD_IP")
	pod, _ := netip.ParseAddr(c.podIP) // Validate reports it if no flag gives the address
	fs.TextVar(&c.Advertise, "gossip-advertise", pod, "address to announce to other members; defaults to POD_IP if set, otherwise to --gossip-bind")
	fs.IntVar(&c.Port, "gossip-port", 7946, "port of gossip, the same on all members")
	fs.StringSliceVar(&c.Join, "join", nil, "aggregators to join: addresses or DNS names, with or without port")
	fs.StringVar(&c.Label, "cluster-label", "rollcall", "name of the cluster; members with a different label are ignored")
	fs.StringVar(&c.KeyFile, "gossip-key-file", "", "file with the gossip keys, one per line in base64; the first encrypts outgoing messages; re-read when it changes")
}
