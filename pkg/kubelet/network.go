package kubelet

import (
	"math"
	"regexp"
	"slices"
	"strings"

	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// defaultInterface is the only name that the kubelet treats as the default interface. It reports
	// that interface's counters outside the list of interfaces.
	defaultInterface  = "eth0"
	loopbackInterface = "lo"
)

// maxNodeInterfaces limits the node's interfaces that are recorded to detect pods in the host
// network. The kernel lists the oldest first.
const maxNodeInterfaces = 64

// setNetwork sets the byte and error counters of the default interface. Without a default interface,
// it sets the sums over fallback, except the loopback. A sum that overflows is absent.
func (b *sampleBuilder) setNetwork(network *stats.NetworkStats, fallback []stats.InterfaceStats) {
	if network == nil {
		return
	}
	hasDefault := network.RxBytes != nil || network.TxBytes != nil
	for _, m := range model.NetworkCounters {
		if hasDefault {
			b.set(m, counterOf(&network.InterfaceStats, m), anyNumber, "network")
		} else {
			b.setSum(m, fallback)
		}
	}
}

// setSum sets a counter to its sum over the interfaces that report it.
func (b *sampleBuilder) setSum(m model.Metric, interfaces []stats.InterfaceStats) {
	var sum uint64
	isReported := false
	for i := range interfaces {
		value := counterOf(&interfaces[i], m)
		if value == nil || interfaces[i].Name == loopbackInterface {
			continue
		}
		if *value > math.MaxUint64-sum {
			b.notes.add(b.where, "the sum of %v over network.interfaces is out of range", m)
			return
		}
		sum += *value
		isReported = true
	}
	if isReported {
		b.sample.Set(m, sum)
	}
}

// counterOf returns an interface's value for one of [model.NetworkCounters].
func counterOf(nic *stats.InterfaceStats, m model.Metric) *uint64 {
	switch m {
	case model.NetworkRx:
		return nic.RxBytes
	case model.NetworkTx:
		return nic.TxBytes
	case model.NetworkRxErrors:
		return nic.RxErrors
	default:
		return nic.TxErrors
	}
}

// hasTraffic reports whether an interface has received or sent any bytes.
func hasTraffic(nic stats.InterfaceStats) bool {
	hasReceived := nic.RxBytes != nil && *nic.RxBytes > 0
	hasSent := nic.TxBytes != nil && *nic.TxBytes > 0
	return hasReceived || hasSent
}

// hardwareInterfaces returns the node's interfaces that count each byte once. These are the interfaces
// with hardware names. If they have no traffic, the interfaces without a known virtual name are
// probably renamed hardware. If those have no traffic either, it returns all interfaces.
func hardwareInterfaces(node *stats.NetworkStats) []stats.InterfaceStats {
	if node == nil {
		return nil
	}
	var hardware, renamed []stats.InterfaceStats
	for _, nic := range node.Interfaces {
		if isHardware(nic.Name) {
			hardware = append(hardware, nic)
		} else if nic.Name != loopbackInterface && !isSoftware(nic.Name) {
			renamed = append(renamed, nic)
		}
	}
	switch {
	case slices.ContainsFunc(hardware, hasTraffic):
		return hardware
	case slices.ContainsFunc(renamed, hasTraffic):
		return renamed
	}
	return node.Interfaces
}

// hardwareName matches the names that Linux, systemd or biosdevname gives to hardware. Virtual
// interfaces, which count the same bytes again, have other names: bonds, bridges, VLANs (ens3.100),
// tunnels and the pods' veth devices.
var hardwareName = regexp.MustCompile(`^((en|eth|em|ib|wl|ww)[[:alnum:]]|p\d)[[:alnum:]]*$`)

// isHardware reports whether name is that of hardware. On AWS, pods' veth devices begin with eni.
func isHardware(name string) bool {
	return hardwareName.MatchString(name) && !strings.HasPrefix(name, "eni")
}

// isSoftware reports whether name is one that Linux, its tools, a network plugin or Windows gives to a
// virtual interface.
func isSoftware(name string) bool {
	// The virtual switch and its ports. A virtual machine's hardware is "Microsoft Hyper-V Network Adapter".
	if strings.HasPrefix(name, "Hyper-V Virtual ") {
		return true
	}
	stem := name[:len(name)-len(strings.TrimLeft(name, "abcdefghijklmnopqrstuvwxyz"))]
	switch stem {
	case "bond", "br", "dummy", "gre", "gretap", "ifb", "ip", "macvtap", "sit", "tap", "team", "tun", "tunl", "virbr", "vlan", "vnet", "vxlan", "wg",
		"antrea", "cbr", "cilium", "cni", "datapath", "flannel", "genev", "kube", "nodelocaldns", "ovn", "ovs", "podman", "weave", "wireguard":
		return true
	}
	for _, podEnd := range [...]string{"azv", "cali", "eni", "gke", "lxc"} { // a hash follows
		if strings.HasPrefix(name, podEnd) {
			return true
		}
	}
	return strings.Contains(name, ".") // a VLAN
}

// isDistinctive reports whether an interface helps to identify a network namespace. Any namespace may
// have the loopback, eth0 and unused tunnels.
func isDistinctive(nic stats.InterfaceStats) bool {
	isCommon := nic.Name == loopbackInterface || nic.Name == defaultInterface
	return !isCommon && hasTraffic(nic)
}

// distinctiveInterfaces returns the names of up to maxNodeInterfaces distinctive interfaces of the node.
func distinctiveInterfaces(node *stats.NetworkStats) []string {
	if node == nil {
		return nil
	}
	var names []string
	for _, nic := range node.Interfaces {
		if isDistinctive(nic) && len(names) < maxNodeInterfaces {
			names = append(names, nic.Name)
		}
	}
	return names
}

// mayUseHostNetwork is like [usesHostNetwork]. If the node's interfaces are unknown, it is true of each pod that has
// a distinctive one.
func (d *decoder) mayUseHostNetwork(pod *stats.NetworkStats) bool {
	if d.hasInvalidNetwork && len(d.nodeInterfaces) == 0 {
		return slices.ContainsFunc(pod.Interfaces, isDistinctive)
	}
	return usesHostNetwork(pod, d.nodeInterfaces)
}

// usesHostNetwork reports whether a pod has most of the node's distinctive interfaces. A majority
// suffices, because interfaces come and go between two measurements. If the node has only eth0, a pod
// in the host network is indistinguishable from a pod that causes nearly all of the node's traffic.
func usesHostNetwork(pod *stats.NetworkStats, nodeInterfaces []string) bool {
	shared := 0
	for _, nic := range pod.Interfaces {
		if isDistinctive(nic) && slices.Contains(nodeInterfaces, nic.Name) {
			shared++
		}
	}
	return shared > len(nodeInterfaces)/2
}
