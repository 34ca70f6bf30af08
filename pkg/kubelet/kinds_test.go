package kubelet

import (
	"strings"
	"testing"
)

// A documentKind is one way in which kubelets' documents differ, and what it
// means.
type documentKind struct {
	// document is what the kubelet answers, mostly made by node, pod or app.
	document string
	// want has a line for each sample: whose it is, since when, and its
	// metrics, named as in the HTTP API. What is unknown is not there.
	want string
	// notes has the beginning of each note, a line for each.
	notes string
}

// node is a document in which the node has these members.
func node(members string) string { return `{"node":{` + members + `},"pods":[]}` }

// pod is a document with the pod shop/cart, listed once for each body.
func pod(bodies ...string) string {
	for i, members := range bodies {
		bodies[i] = `{"podRef":{"name":"cart","namespace":"shop","uid":"1"},` + members + `}`
	}
	return `{"node":{},"pods":[` + strings.Join(bodies, ",") + `]}`
}

// app is a document with the container app of that pod, listed once for each
// body.
func app(bodies ...string) string { return pod(apps(bodies...)) }

func apps(bodies ...string) string {
	return `"containers":[{"name":"app",` + strings.Join(bodies, `},{"name":"app",`) + `}]`
}

// TestDocumentKinds is where the next kind goes. The order of entries in a
// document never matters: each is also read with its lists reversed.
func TestDocumentKinds(t *testing.T) {
	for name, kind := range map[string]documentKind{
		// One entity.

		"everything of a container": {
			document: app(`"startTime":"2026-11-21T03:14:44Z",
				"cpu":{"time":"2026-11-21T03:14:47.999999999Z","usageNanoCores":1,"usageCoreNanoSeconds":2,"psi":{"full":{"total":3,"avg10":99.5},"some":{"total":4}}},
				"memory":{"time":"2026-11-21T03:14:44Z","availableBytes":18446744073709551615,"usageBytes":5,"workingSetBytes":6,"rssBytes":7,"psi":{"full":{"total":8},"some":{"total":9}}},
				"io":{"psi":{"full":{"total":10},"some":{"total":11}}},"rootfs":{"time":null,"usedBytes":12},"logs":{"usedBytes":13},"swap":{"swapUsageBytes":14}`),
			want: "shop/cart app from 03:14:44: measured 03:14:47, cpu 1, cpuTotal 2, memory 6, memoryUsage 5, rss 7, swap 14, rootfs 12, logs 13, " +
				"psiCpuSome 4, psiCpuFull 3, psiMemorySome 9, psiMemoryFull 8, psiIoSome 11, psiIoFull 10",
		},
		"everything of a pod": {
			document: pod(`"startTime":"2026-11-21T03:14:44Z","cpu":{"usageNanoCores":1},"network":{"name":"eth0","rxBytes":2,"rxErrors":0,"txBytes":3,"txErrors":5},"ephemeral-storage":{"capacityBytes":6,"usedBytes":4}`),
			want:     "shop/cart from 03:14:44: cpu 1, networkRx 2, networkTx 3, ephemeral 4, networkRxErrors 0, networkTxErrors 5",
		},
		"everything of a node": {
			document: node(`"startTime":"2026-11-21T03:14:44Z","cpu":{"usageNanoCores":1},"network":{"name":"eth0","rxBytes":2,"txBytes":3},"fs":{"availableBytes":6,"capacityBytes":10,"usedBytes":4,"inodesFree":7,"inodes":9,"inodesUsed":2},
				"runtime":{"imageFs":{"availableBytes":16,"capacityBytes":30,"usedBytes":8},"containerFs":{"capacityBytes":31}},"swap":{"swapUsageBytes":5}`),
			want: "node from 03:14:44: cpu 1, swap 5, networkRx 2, networkTx 3, rootfs 4, rootfsCapacity 10, rootfsAvailable 6, rootfsInodes 9, rootfsInodesFree 7, " +
				"imagefs 8, imagefsCapacity 30, imagefsAvailable 16",
		},
		"everything of a volume": {
			document: pod(`"volume":[{"time":"2026-11-21T03:13:59Z","availableBytes":1,"capacityBytes":2,"usedBytes":3,"inodesFree":4,"inodes":5,"inodesUsed":6,"name":"data",
				"pvcRef":{"name":"data-cart","namespace":"shop"}},{"capacityBytes":7,"name":"kube-api-access"}]`),
			want: "volume shop/data-cart: rootfsCapacity 2, rootfsAvailable 1, volumeUsed 3, rootfsInodes 5, rootfsInodesFree 4, volumeInodesUsed 6",
		},
		"a volume of two pods": {
			document: pod(`"volume":[{"usedBytes":3,"pvcRef":{"name":"data","namespace":"shop"}}]`,
				`"volume":[{"usedBytes":4,"pvcRef":{"name":"data","namespace":"shop"}},{"pvcRef":{"name":"unknown","namespace":"shop"}}]`),
			want:  "volume shop/data: volumeUsed 4",
			notes: "pod shop/cart: listed more than once",
		},
		"a volume without a usable name or number": {
			document: pod(`"volume":[{"usedBytes":3,"pvcRef":{"name":"a/b","namespace":"shop"}},{"usedBytes":18446744073709551615,"inodes":0,"pvcRef":{"name":"data","namespace":"shop"}}]`),
			want:     "volume shop/data: rootfsInodes 0",
			notes:    "pod shop/cart: volume skipped: pvcRef.name has a slash or a control character: a/b\npod shop/cart: volume[].usedBytes is out of range",
		},
		"a static pod has a hash as UID": {
			document: `{"node":{},"pods":[{"podRef":{"name":"etcd-1","namespace":"kube-system","uid":"3b1a7c9f2d4e5f60718293a4b5c6d7e8"},"cpu":{"usageNanoCores":1}}]}`,
			want:     "kube-system/etcd-1: cpu 1",
		},
		"a pod without numbers of its own": {
			document: app(`"cpu":{"usageNanoCores":1}`),
			want:     "shop/cart app: cpu 1",
		},
		"a pod that has no container yet": {
			document: pod(`"startTime":"2026-11-21T03:14:44Z"`),
		},

		// What is missing is absent, what is 0 is 0.

		"the runtime has no CPU rate yet": {
			document: app(`"cpu":{"usageNanoCores":null,"usageCoreNanoSeconds":2}`),
			want:     "shop/cart app: cpuTotal 2",
		},
		"an idle container": {
			document: app(`"cpu":{"usageNanoCores":0},"memory":{"workingSetBytes":0,"rssBytes":4096},"swap":{"swapUsageBytes":0}`),
			want:     "shop/cart app: cpu 0, memory 0, rss 4096, swap 0",
		},
		"a container that has ended, which the kubelet still lists": {
			document: pod(`"cpu":{"usageNanoCores":1},"containers":[{"name":"app","cpu":{"usageNanoCores":1},"memory":{"rssBytes":4096}},
				{"name":"init","cpu":{"usageNanoCores":0,"usageCoreNanoSeconds":70},"logs":{"usedBytes":9}},
				{"name":"crash","cpu":{"usageNanoCores":0,"usageCoreNanoSeconds":0},"memory":{"usageBytes":0,"workingSetBytes":0,"rssBytes":0}}]`),
			want: "shop/cart: cpu 1\nshop/cart app: cpu 1, rss 4096",
		},
		"a pod that has ended": {
			document: pod(`"cpu":{"usageNanoCores":0,"usageCoreNanoSeconds":0},"memory":{"workingSetBytes":0},"ephemeral-storage":{"usedBytes":4096}`),
		},
		"the kernel measures no pressure": {
			document: `{"node":{"cpu":{"usageNanoCores":1,"psi":{"full":{"total":0},"some":{"total":0}}}},"pods":[{"podRef":{"name":"cart","namespace":"shop","uid":"1"},
				"cpu":{"usageNanoCores":1,"psi":{"full":{"total":0},"some":{"total":0}}},"containers":[{"name":"app","io":{"psi":{"full":{"total":0},"some":{"total":0}}}}]}]}`,
			want: "node: cpu 1\nshop/cart: cpu 1",
		},
		"no pressure yet, as that of the node shows": {
			document: `{"node":{"cpu":{"usageNanoCores":1,"psi":{"full":{"total":0},"some":{"total":7}}}},"pods":[{"podRef":{"name":"cart","namespace":"shop","uid":"1"},
				"cpu":{"usageNanoCores":1,"psi":{"full":{"total":0},"some":{"total":0}}}}]}`,
			want: "node: cpu 1, psiCpuSome 7, psiCpuFull 0\nshop/cart: cpu 1, psiCpuSome 0, psiCpuFull 0",
		},
		"fields that nobody knows": {
			document: app(`"cpu":{"usageCoreNanoSeconds":2,"usageLightYears":[{"a":1}]},"volumeHealthStats":{"abnormal":"who knows"}`),
			want:     "shop/cart app: cpuTotal 2",
		},

		// Times.

		"cpu and memory measured at different times: cpu's": {
			document: app(`"cpu":{"time":"2026-11-21T03:14:44Z","usageNanoCores":1},"memory":{"time":"2026-11-21T03:14:24Z","rssBytes":2}`),
			want:     "shop/cart app: measured 03:14:44, cpu 1, rss 2",
		},
		"cpu without a time: memory's": {
			document: app(`"cpu":{"time":null,"usageNanoCores":1},"memory":{"time":"2026-11-21T03:14:24Z","rssBytes":2}`),
			want:     "shop/cart app: measured 03:14:24, cpu 1, rss 2",
		},
		"no cpu: memory's time": {
			document: app(`"cpu":null,"memory":{"time":"2026-11-21T03:14:24Z","rssBytes":2}`),
			want:     "shop/cart app: measured 03:14:24, rss 2",
		},
		"a pod and its container measured at different times": {
			document: pod(`"cpu":{"time":"2026-11-21T03:14:14Z","usageNanoCores":1},` + apps(`"cpu":{"time":"2026-11-21T03:14:44Z","usageNanoCores":1}`)),
			want:     "shop/cart: measured 03:14:14, cpu 1\nshop/cart app: measured 03:14:44, cpu 1",
		},
		"times null, absent and of the year 1": {
			document: app(`"startTime":null,"cpu":{"time":"0001-01-01T00:00:00Z","usageNanoCores":1},"memory":{"time":null}`),
			want:     "shop/cart app: cpu 1",
		},
		"the runtime gives no time": {
			document: app(`"startTime":"1970-01-01T00:00:00Z","cpu":{"time":"1970-01-01T00:00:00Z","usageNanoCores":1},"memory":{"time":"2026-11-21T03:14:24Z"}`),
			want:     "shop/cart app: measured 03:14:24, cpu 1",
		},
		"a time before 1970": {
			document: app(`"cpu":{"usageNanoCores":1},"memory":{"time":"1969-12-31T23:59:59Z"}`),
			want:     "shop/cart app: cpu 1",
			notes:    "pod shop/cart container app: memory.time is not a valid time",
		},
		"a time that is none costs its pod": {
			document: app(`"startTime":"yesterday","cpu":{"usageNanoCores":1}`),
			notes:    "pod shop/cart: pod skipped: yesterday is not a valid time",
		},
		"the node's times that are none cost only themselves": {
			document: node(`"startTime":"yesterday","cpu":{"time":12,"usageNanoCores":1},"memory":{"time":"","rssBytes":2},"systemContainers":[{"startTime":"x"}]`),
			want:     "node: cpu 1, rss 2",
			notes: "node: startTime skipped: yesterday is not a valid time\nnode: cpu.time skipped: cpu.time is a JSON number\n" +
				"node: memory.time skipped: \"\" is not a valid time\nnode: systemContainers skipped: x is not a valid time",
		},
		"a time with an offset and an escape": {
			document: app(`"cpu":{"time":"2026-11-21\u005403:14:44Z","usageNanoCores":1},"startTime":"2026-11-21T04:14:47+01:00"`),
			want:     "shop/cart app from 03:14:47: measured 03:14:44, cpu 1",
		},
		"a start in the future": {
			document: app(`"startTime":"2996-01-01T00:00:00Z","cpu":{"usageNanoCores":1}`),
			want:     "shop/cart app from 2996-01-01 00:00:00: cpu 1",
		},
		"only times": {
			document: app(`"startTime":"2026-11-21T03:14:44Z","cpu":{"time":"2026-11-21T03:14:44Z"}`),
		},

		// Numbers that cannot be.

		"differences that fell below 0": {
			document: app(`"cpu":{"usageNanoCores":1000000000000001,"usageCoreNanoSeconds":18446744073709551615},
				"memory":{"workingSetBytes":18446744073709547520,"rssBytes":1152921504606846976},"logs":{"usedBytes":1152921504606846977}`),
			want: "shop/cart app: cpuTotal 18446744073709551615, rss 1152921504606846976",
			notes: "pod shop/cart container app: cpu.usageNanoCores is out of range: 1000000000000001\n" +
				"pod shop/cart container app: memory.workingSetBytes is out of range: 18446744073709547520\n" +
				"pod shop/cart container app: logs.usedBytes is out of range: 1152921504606846977",
		},
		"a number that is none costs its pod, and does not become 0": {
			document: app(`"cpu":{"usageNanoCores":1,"usageCoreNanoSeconds":-1},"logs":{"usedBytes":9}`),
			notes:    "pod shop/cart: pod skipped: containers.cpu.usageCoreNanoSeconds is a JSON number -1",
		},
		"the node's numbers that are none cost only themselves": {
			document: node(`"cpu":{"usageNanoCores":"1","usageCoreNanoSeconds":-1},"memory":{"usageBytes":1.5,"workingSetBytes":8,"rssBytes":[7]},
				"swap":{"swapUsageBytes":18446744073709551616},"fs":{"usedBytes":{},"capacityBytes":9}`),
			want: "node: memory 8, rootfsCapacity 9",
			notes: "node: cpu.usageCoreNanoSeconds skipped\nnode: cpu.usageNanoCores skipped\nnode: memory.rssBytes skipped\n" +
				"node: memory.usageBytes skipped\nnode: swap.swapUsageBytes skipped\nnode: fs.usedBytes skipped",
		},
		"another type for a whole part": {
			document: node(`"cpu":"busy","memory":{"rssBytes":1},"io":[1],"swap":{"swapUsageBytes":2}`),
			want:     "node: rss 1, swap 2",
			notes:    "node: cpu skipped: cpu is a JSON string\nnode: io skipped: io is a JSON array",
		},

		// The network.

		"a pod's second interface does not count": {
			document: pod(`"network":{"name":"eth0","rxBytes":1,"txBytes":2,"interfaces":[{"name":"eth0","rxBytes":1,"txBytes":2},{"name":"net1","rxBytes":50,"txBytes":60}]}`),
			want:     "shop/cart: networkRx 1, networkTx 2",
		},
		"half an eth0": {
			document: pod(`"network":{"name":"eth0","rxBytes":1,"interfaces":[{"name":"net1","rxBytes":50,"txBytes":60}]}`),
			want:     "shop/cart: networkRx 1",
		},
		"a pod without eth0": {
			document: pod(`"network":{"name":"","interfaces":[{"name":"lo","rxBytes":1000,"txBytes":1000},{"name":"net0","rxBytes":50},{"name":"net1","rxBytes":5,"txBytes":60}]}`),
			want:     "shop/cart: networkRx 55, networkTx 60",
		},
		"interfaces without numbers": {
			document: pod(`"cpu":{"usageNanoCores":1},"network":{"interfaces":[{"name":"net0"},{"name":"lo","rxBytes":1}]}`),
			want:     "shop/cart: cpu 1",
		},
		"interfaces that don't add up": {
			document: pod(`"cpu":{"usageNanoCores":1},"network":{"interfaces":[{"name":"a","rxBytes":18446744073709551615,"txBytes":1},{"name":"b","rxBytes":1,"txBytes":1},{"name":"c","rxBytes":1,"txBytes":1}]}`),
			want:     "shop/cart: cpu 1, networkTx 3",
			notes:    "pod shop/cart: the sum of networkRx over network.interfaces is out of range",
		},

		"a node without eth0: its hardware, and not the same bytes again": {
			document: node(`"network":{"name":"","interfaces":[{"name":"eno1","rxBytes":5,"txBytes":1},{"name":"eno2","rxBytes":6,"txBytes":2},
				{"name":"bond0","rxBytes":11,"txBytes":3},{"name":"bond0.100","rxBytes":11,"txBytes":3},{"name":"cni0","rxBytes":8,"txBytes":9},
				{"name":"cali7f3a","rxBytes":4,"txBytes":4},{"name":"nginx--1a2b3c","rxBytes":4,"txBytes":5}]}`),
			want: "node: networkRx 11, networkTx 3",
		},
		"a node whose hardware was renamed: not the same bytes again, either": {
			document: node(`"network":{"name":"","interfaces":[{"name":"lo","rxBytes":9,"txBytes":9},{"name":"eno1","rxBytes":0,"txBytes":0},
				{"name":"uplink","rxBytes":5,"txBytes":1},{"name":"storage","rxBytes":2,"txBytes":2},{"name":"storage.7","rxBytes":2,"txBytes":2},
				{"name":"cali7f3a","rxBytes":1,"txBytes":5}]}`),
			want: "node: networkRx 7, networkTx 3",
		},
		"a node that has nothing but software in use: all interfaces": {
			document: node(`"network":{"name":"","interfaces":[{"name":"lo","rxBytes":9,"txBytes":9},{"name":"uplink","rxBytes":0,"txBytes":0},
				{"name":"bond0","rxBytes":5,"txBytes":1},{"name":"cali7f3a","rxBytes":1,"txBytes":5}]}`),
			want: "node: networkRx 6, networkTx 6",
		},
		"pods in the host's network have none of their own": {
			document: `{"node":{"network":{"interfaces":[{"name":"ens5","rxBytes":90,"txBytes":80},{"name":"tunl0","rxBytes":0,"txBytes":0},{"name":"vxlan.calico","rxBytes":7,"txBytes":7},{"name":"cali1","rxBytes":7,"txBytes":7}]}},
				"pods":[{"podRef":{"name":"proxy","namespace":"kube-system","uid":"1"},"cpu":{"usageNanoCores":1},
					"network":{"interfaces":[{"name":"ens5","rxBytes":91,"txBytes":81},{"name":"tunl0","rxBytes":0,"txBytes":0},{"name":"vxlan.calico","rxBytes":8,"txBytes":8},{"name":"cali2","rxBytes":1,"txBytes":1}]}},
				{"podRef":{"name":"cart","namespace":"shop","uid":"2"},
					"network":{"name":"eth0","rxBytes":7,"txBytes":7,"interfaces":[{"name":"eth0","rxBytes":7,"txBytes":7},{"name":"tunl0","rxBytes":0,"txBytes":0}]}}]}`,
			want: "node: networkRx 90, networkTx 80\nkube-system/proxy: cpu 1\nshop/cart: networkRx 7, networkTx 7",
		},
		"a pod in the host's network, where eth0 is the default": {
			document: `{"pods":[{"podRef":{"name":"proxy","namespace":"kube-system","uid":"1"},"cpu":{"usageNanoCores":1},
					"network":{"name":"eth0","rxBytes":91,"txBytes":81,"interfaces":[{"name":"eth0","rxBytes":91,"txBytes":81},{"name":"lxc1","rxBytes":8,"txBytes":7}]}}],
				"node":{"network":{"name":"eth0","rxBytes":90,"txBytes":80,"interfaces":[{"name":"eth0","rxBytes":90,"txBytes":80},{"name":"lxc1","rxBytes":7,"txBytes":7}]}}}`,
			want: "node: networkRx 90, networkTx 80\nkube-system/proxy: cpu 1",
		},

		// What is listed twice.

		"a container restarted": {
			document: app(`"startTime":"2026-11-21T03:00:00Z","cpu":{"usageNanoCores":5},"memory":{"rssBytes":100}`,
				`"startTime":"2026-11-21T03:10:00Z","cpu":{"usageNanoCores":6},"memory":{"rssBytes":200}`),
			want: "shop/cart app from 03:10:00: cpu 6, rss 200",
		},
		"a container was started again and ended at once, the one before goes on": {
			document: app(`"startTime":"2026-11-21T03:00:00Z","cpu":{"usageNanoCores":5},"memory":{"rssBytes":100}`,
				`"startTime":"2026-11-21T03:10:00Z","cpu":{"usageNanoCores":0},"memory":{"rssBytes":0,"workingSetBytes":4096}`),
			want: "shop/cart app from 03:00:00: cpu 5, rss 100",
		},
		"a container restarted within a second": {
			document: app(`"startTime":"2026-11-21T03:10:00Z","cpu":{"usageNanoCores":0,"usageCoreNanoSeconds":900},"memory":{"workingSetBytes":0}`,
				`"startTime":"2026-11-21T03:10:00Z","cpu":{"usageNanoCores":0,"usageCoreNanoSeconds":7},"memory":{"rssBytes":200}`),
			want: "shop/cart app from 03:10:00: cpu 0, cpuTotal 7, rss 200",
		},
		"two containers of one name and second, both in use: the one measured last": {
			document: app(`"cpu":{"time":"2026-11-21T03:14:30Z","usageNanoCores":9}`, `"cpu":{"time":"2026-11-21T03:14:40Z","usageNanoCores":8}`),
			want:     "shop/cart app: measured 03:14:40, cpu 8",
		},
		"two containers of one name that nothing tells apart but their numbers: the greater": {
			document: app(`"cpu":{"usageNanoCores":8}`, `"cpu":{"usageNanoCores":9}`),
			want:     "shop/cart app: cpu 9",
		},
		"a pod's sandbox was replaced within a second": {
			document: pod(`"startTime":"2026-11-21T03:10:00Z","cpu":{"usageNanoCores":5},`+apps(`"cpu":{"usageNanoCores":0}`),
				`"startTime":"2026-11-21T03:10:00Z","cpu":{"usageNanoCores":5},`+apps(`"cpu":{"usageNanoCores":5}`)),
			want:  "shop/cart from 03:10:00: cpu 5\nshop/cart app: cpu 5",
			notes: "pod shop/cart: listed more than once",
		},
		"a pod was replaced by one of the same name": {
			document: `{"node":{},"pods":[
				{"podRef":{"name":"db-0","namespace":"shop","uid":"2"},"startTime":"2026-11-21T03:00:00Z","cpu":{"usageNanoCores":0},"memory":{"workingSetBytes":4096,"rssBytes":0}},
				{"podRef":{"name":"db-0","namespace":"shop","uid":"1"},"startTime":"2026-11-21T03:00:00Z","cpu":{"usageNanoCores":5},"memory":{"workingSetBytes":8192,"rssBytes":4096}}]}`,
			want: "shop/db-0 from 03:00:00: cpu 5, memory 8192, rss 4096",
		},
		"a pod's new sandbox has no container yet": {
			document: pod(`"startTime":"2026-11-21T03:00:00Z","cpu":{"usageNanoCores":5},`+apps(`"cpu":{"usageNanoCores":5}`),
				`"startTime":"2026-11-21T03:10:00Z","cpu":{"usageNanoCores":0}`),
			want:  "shop/cart from 03:00:00: cpu 5\nshop/cart app: cpu 5",
			notes: "pod shop/cart: listed more than once",
		},
	} {
		t.Run(name, func(t *testing.T) { checkKind(t, kind) })
	}
}
