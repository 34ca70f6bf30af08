package node

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// podInterfaces matches the node's ends of the pods' interfaces. kube-prometheus omits the first two
// forms. The others are those of Calico, Cilium, and the plugins of AWS, Azure and Google.
var podInterfaces = regexp.MustCompile(`^(veth.*|[0-9a-f]{15}|(cali|lxc|eni|azv|gke)[0-9a-f]{11,12})$`)

// readInterfaces reads the counters of the interfaces in a process's network namespace.
func readInterfaces(p procfs.Proc, out *collect.Samples) error {
	interfaces, err := p.NetDev()
	if err != nil {
		return err
	}
	for name, i := range interfaces {
		if podInterfaces.MatchString(name) {
			continue
		}
		add := func(metric string, v uint64) { out.Add(metric, float64(v), "device", name) }
		add("node_network_receive_bytes_total", i.RxBytes)
		add("node_network_receive_packets_total", i.RxPackets)
		add("node_network_receive_errs_total", i.RxErrors)
		add("node_network_receive_drop_total", i.RxDropped)
		add("node_network_transmit_bytes_total", i.TxBytes)
		add("node_network_transmit_packets_total", i.TxPackets)
		add("node_network_transmit_errs_total", i.TxErrors)
		add("node_network_transmit_drop_total", i.TxDropped)
	}
	return nil
}

// readLinks reads the interfaces' states from class/net of a sysfs. A sysfs describes the network
// namespace in which it was mounted, not the reader's.
func readLinks(net string, out *collect.Samples) error {
	entries, err := os.ReadDir(net)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if podInterfaces.MatchString(e.Name()) {
			continue
		}
		// An entry may be no interface, or one that was just removed.
		if state, err := readText(filepath.Join(net, e.Name(), "operstate")); err == nil {
			out.Add("node_network_up", oneIf(state == "up"), "device", e.Name())
		}
	}
	return nil
}

// readBonds counts the interfaces of each bond, in class/net of a sysfs.
func readBonds(net string, out *collect.Samples) error {
	bonds, err := readText(filepath.Join(net, "bonding_masters"))
	if err != nil {
		return err
	}
	type count struct{ all, up float64 }
	counts := map[string]count{}
	for bond := range strings.FieldsSeq(bonds) {
		members, err := readText(filepath.Join(net, bond, "bonding/slaves"))
		if err != nil {
			return err
		}
		var c count
		for member := range strings.FieldsSeq(members) {
			state, err := readText(filepath.Join(net, bond, "lower_"+member, "bonding_slave/mii_status"))
			if err != nil {
				return err
			}
			c = count{c.all + 1, c.up + oneIf(state == "up")}
		}
		counts[bond] = c
	}
	for bond, c := range counts {
		out.Add("node_bonding_slaves", c.all, "master", bond)
		out.Add("node_bonding_active", c.up, "master", bond)
	}
	return nil
}
