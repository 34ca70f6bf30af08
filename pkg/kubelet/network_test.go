package kubelet

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// TestInterfaceNames has the names that interfaces get from Linux, from systemd
// (systemd.net-naming-scheme), from biosdevname, from network plugins and from people.
func TestInterfaceNames(t *testing.T) {
	const (
		hardware = "eth0 eth12 eno1 ens3 ens5f0np0 enp0s31f6 enP2p1s0 enx001122aabbcc encf5f0 env2 enX0 em1 p1p1 p0 ib0 ibp65s0f1 wlan0 wlp2s0 wwan0 wwp0s20u4"
		software = "bond0 team0 br0 br-ex virbr0 vlan100 ens3.100 eth0.5 ib0.8001 dummy0 ifb0 sit0 tunl0 gre0 ip6tnl0 wg0 tun0 tap0 vnet0 macvtap0 " +
			"cni0 cbr0 flannel.1 flannel-wg vxlan.calico wireguard.cali cali0f1e2d3c4b5 cilium_host cilium_net cilium_vxlan lxc_health lxc1a2b3c4d5e6f " +
			"eni0a1b2c3d4e5 enia1b2c3d4e5f vlan.eth.1 gke0a1b2c3d4e5 azv1a2b3c4 kube-ipvs0 nodelocaldns kube-bridge weave datapath vxlan-6784 " +
			"antrea-gw0 antrea-tun0 ovs-system ovn-k8s-mp0 genev_sys_6081 podman0"
		// Pods' ends of Antrea, OVN-Kubernetes and Kube-OVN among them.
		neither = "uplink lan0 green0 wan-1 bridged tunnel0 enqueue--1a2b3c p1-4d5e6f e0b1c2d3a4f5e6a 0a1b2c3d4e5f_h"
	)
	type kind struct{ hardware, software bool }
	for names, want := range map[string]kind{hardware: {hardware: true}, software: {software: true}, neither: {}} {
		for name := range strings.FieldsSeq(names) {
			got := kind{hardware: isHardware(name)}
			got.software = !got.hardware && isSoftware(name)
			if got != want {
				t.Errorf("%s: %+v, want %+v", name, got, want)
			}
		}
	}
}

func TestInvalidInterfaceOfTheNodeGivesNoPodItsTraffic(t *testing.T) {
	const body = `{"node":{"network":{"interfaces":[{"name":"ens5","rxBytes":900,"txBytes":900},{"name":"ens6","rxBytes":-1}]}},"pods":[
		{"podRef":{"namespace":"n","name":"host","uid":"1"},"cpu":{"usageNanoCores":1},"network":{"interfaces":[{"name":"ens5","rxBytes":900,"txBytes":900}]}},
		{"podRef":{"namespace":"n","name":"own","uid":"2"},"cpu":{"usageNanoCores":1},"network":{"interfaces":[{"name":"eth0","rxBytes":5,"txBytes":5}]}}]}`
	scrape, skipped, err := Decode([]byte(body))
	if err != nil || len(skipped) != 1 {
		t.Fatalf("skipped %q: %v", skipped, err)
	}
	var withTraffic []string
	for _, g := range scrape.Groups {
		if _, ok := g.Samples[0].Get(model.NetworkRx); ok {
			withTraffic = append(withTraffic, g.Pod.Name)
		}
	}
	if !slices.Equal(withTraffic, []string{"own"}) {
		t.Errorf("these pods have traffic: %q", withTraffic)
	}
}
