package kubelet

import (
	"bytes"
	"math"
	"regexp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// defaultInterface is the only name that the kubelet treats as the default interface. It reports
// that interface's counters outside the list of interfaces.
const defaultInterface = "eth0"

// maxNodeInterfaces limits the node's interfaces that are recorded to detect pods in the host
// network. The kernel lists the oldest first.
const maxNodeInterfaces = 64

// A network sums an entity's interfaces, except the loopback.
type network struct {
	all traffic // used for pods, which own all their interfaces
	// For the node, hardware sums the interfaces with hardware names. renamed sums those with
	// neither a hardware name nor a known virtual one, which are probably renamed hardware.
	hardware, renamed traffic
	shared            int // the number of the node's interfaces that this pod also has
}

// A traffic sums the counters of several interfaces.
type traffic struct{ rx, tx, rxErrors, txErrors sum }

// inUse reports whether any bytes were received or sent.
func (t *traffic) inUse() bool { return t.rx.value|t.tx.value != 0 }

func (t *traffic) add(nic *entity) {
	t.rx.add(nic, model.NetworkRx)
	t.tx.add(nic, model.NetworkTx)
	t.rxErrors.add(nic, model.NetworkRxErrors)
	t.txErrors.add(nic, model.NetworkTxErrors)
}

// A sum is absent until a value is added. It becomes invalid on an invalid value or an overflow,
// because a partial sum would be wrong.
type sum struct {
	value            uint64
	present, invalid bool
}

// add adds a metric of e. An absent one adds nothing.
func (s *sum) add(e *entity, m model.Metric) {
	v, ok := e.sample.Get(m)
	s.invalid = s.invalid || e.invalid&(1<<m) != 0 || v > math.MaxUint64-s.value
	s.present = s.present || ok
	s.value += v
}

// readInterfaces reads the list of e's interfaces.
func (d *decoder) readInterfaces(e *entity) {
	e.network = network{}
	if e == &d.node {
		d.nodeInterfaces = d.nodeInterfaces[:0]
	}
	// Flaws of single interfaces are not recorded. Only the validity of the sum matters, and only
	// if there is no default interface.
	d.mute = true
	for more := d.scan.begin('['); more; more = d.scan.next(']') {
		if !d.element(interfaceFields, "", &d.nic) {
			invalid := sum{invalid: true}
			e.network.all = traffic{invalid, invalid, invalid, invalid}
		} else if name := d.nic.texts[nameText]; string(name) != "lo" {
			e.network.all.add(&d.nic)
			switch {
			case e != &d.node:
			case isHardware(name):
				e.network.hardware.add(&d.nic)
			case !isSoftware(name):
				e.network.renamed.add(&d.nic)
			}
			d.matchInterface(e, name)
		}
	}
	d.mute = false
}

// hardwareName matches the names that Linux, systemd or biosdevname gives to hardware. Virtual
// interfaces, which count the same bytes again, have other names: bonds, bridges, VLANs (ens3.100),
// tunnels and the pods' veth devices.
var hardwareName = regexp.MustCompile(`^((en|eth|em|ib|wl|ww)[[:alnum:]]|p\d)[[:alnum:]]*$`)

// isHardware reports whether name is that of hardware. On AWS, pods' veth devices begin with eni.
func isHardware(name []byte) bool {
	return hardwareName.Match(name) && !bytes.HasPrefix(name, []byte("eni"))
}

// isSoftware reports whether name is one that Linux, its tools, a network plugin or Windows gives to a
// virtual interface.
func isSoftware(name []byte) bool {
	// The virtual switch and its ports. A virtual machine's hardware is "Microsoft Hyper-V Network Adapter".
	if bytes.HasPrefix(name, []byte("Hyper-V Virtual ")) {
		return true
	}
	stem := name[:len(name)-len(bytes.TrimLeft(name, "abcdefghijklmnopqrstuvwxyz"))]
	switch string(stem) {
	case "bond", "br", "dummy", "gre", "gretap", "ifb", "ip", "macvtap", "sit", "tap", "team", "tun", "tunl", "virbr", "vlan", "vnet", "vxlan", "wg",
		"antrea", "cbr", "cilium", "cni", "datapath", "flannel", "genev", "kube", "nodelocaldns", "ovn", "ovs", "podman", "weave", "wireguard":
		return true
	}
	for _, podEnd := range [...]string{"azv", "cali", "eni", "gke", "lxc"} { // a hash follows
		if bytes.HasPrefix(name, []byte(podEnd)) {
			return true
		}
	}
	return bytes.IndexByte(name, '.') >= 0 // a VLAN
}

// matchInterface records an interface of the node, or counts a pod's interface if the node has it too. It
// ignores eth0 and unused tunnels, which any network namespace may have.
func (d *decoder) matchInterface(e *entity, name []byte) {
	rx, _ := d.nic.sample.Get(model.NetworkRx)
	tx, _ := d.nic.sample.Get(model.NetworkTx)
	switch {
	case string(name) == defaultInterface || rx == 0 && tx == 0:
	case e != &d.node:
		if !d.usesHostNetwork(e) && slices.ContainsFunc(d.nodeInterfaces, func(n []byte) bool { return bytes.Equal(n, name) }) {
			e.network.shared++
		}
	case len(d.nodeInterfaces) < maxNodeInterfaces:
		d.nodeInterfaces = append(d.nodeInterfaces, name)
	}
}

// usesHostNetwork reports whether the interfaces read so far place a pod in the host network: it has most of
// the node's interfaces. A majority suffices, because interfaces come and go between two
// measurements.
func (d *decoder) usesHostNetwork(pod *entity) bool {
	return pod.network.shared > len(d.nodeInterfaces)/2
}

// setNetwork sets the sample's byte and error counters. It uses the first available source: the
// kubelet's default interface, the sum over the node's hardware, the sum over its renamed hardware,
// or the sum over all interfaces, as for a pod. A sum that includes an invalid counter is absent.
//
// A pod in the host network has no counters, because they would count the whole node's traffic. If
// the node has only eth0, such a pod is indistinguishable from one that causes nearly all of the
// node's traffic.
func (d *decoder) setNetwork(s *model.Sample, e *entity) {
	const either = 1<<model.NetworkRx | 1<<model.NetworkTx
	inHost := d.usesHostNetwork(e)
	if (s.Present()|e.invalid)&either != 0 && !inHost {
		return // the sample has the default interface's counters
	}
	for _, m := range model.NetworkCounters {
		s.Unset(m)
	}
	if inHost {
		return
	}
	from := &e.network.all
	if e.network.hardware.inUse() {
		from = &e.network.hardware
	} else if e.network.renamed.inUse() {
		from = &e.network.renamed
	}
	for _, direction := range [...]struct {
		sum
		metric model.Metric
		path   string
	}{
		{from.rx, model.NetworkRx, "network.interfaces[].rxBytes"},
		{from.tx, model.NetworkTx, "network.interfaces[].txBytes"},
		{from.rxErrors, model.NetworkRxErrors, "network.interfaces[].rxErrors"},
		{from.txErrors, model.NetworkTxErrors, "network.interfaces[].txErrors"},
	} {
		switch {
		case direction.invalid:
			d.flaw("%s is not an unsigned integer", direction.path)
		case direction.present:
			s.Set(direction.metric, direction.value)
		}
	}
}
