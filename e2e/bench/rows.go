package main

import "github.com/rollcall-metrics/rollcall/e2e/bench/report"

// names are the measurements in the order in which they are done.
const names = "binary, decode, store, moving, read, reopen, speed, idle, pace, remote, gossip, resident, crowd, cluster, days"

// rows are all figures with a row of their own, in the order of the table. Keys
// begin with the name of the measurement that sets them.
func rows() []*report.Row {
	return []*report.Row{
		{Key: "store/disk", What: "disk after 24 h", Unit: "MB", Target: 24},
		{Key: "store/number", What: "– per number stored", Unit: "B", Target: 0.9},
		{Key: "store/peak", What: "– at most, in 48 h", Unit: "MB", Target: 32},
		{Key: "moving/number", What: "– per number, if all counters move", Unit: "B", Target: 1.6},
		{Key: "moving/disk", What: "– in all, if all counters move", Unit: "MB"},
		{Key: "store/cpu", What: "store a sample, synced", Unit: "ms CPU", Target: 0.5},
		{Key: "store/written", What: "written to disk per day", Unit: "MB", Target: 150},
		{Key: "read/container", What: "read 15 min of a container", Unit: "ms CPU", Target: 0.05},
		{Key: "read/pod", What: "read 24 h of a pod", Unit: "ms CPU", Target: 3},
		{Key: "read/all", What: "read 15 min of all pods", Unit: "ms CPU", Target: 2.5},
		{Key: "decode/cpu", What: "decode a kubelet's full answer", Unit: "ms CPU", Target: 1.2},
		{Key: "decode/allocs", What: "– allocations", Unit: "allocations", Target: 500},
		{Key: "decode/json-cpu", What: "– with encoding/json and Kubernetes' types", Unit: "ms CPU"},
		{Key: "decode/json-allocs", What: "– with encoding/json, allocations", Unit: "allocations"},
		{Key: "idle/agent", What: "between samples, without gossip", Unit: "millicores", Target: 0.1},
		{Key: "idle/frozen", What: "– with gossip at a standstill", Unit: "millicores"},
		{Key: "idle/roster", What: "– gossip with no other member", Unit: "millicores"},
		{Key: "gossip/member", What: "gossip among three members", Unit: "millicores", Target: 0.3},
		{Key: "speed/agent", What: "sampling every 15 s, measured at speed", Unit: "millicores", Target: 0.35},
		{Key: "pace/agent", What: "sampling every 15 s", Unit: "millicores", Target: 0.35},
		{Key: "remote/cpu", What: "remote write over TLS adds", Unit: "millicores", Target: 0.1},
		{Key: "remote/resident", What: "– to memory", Unit: "MiB"},
		{Key: "remote/history-cpu", What: "while it sends history, it adds", Unit: "millicores"},
		{Key: "remote/history-resident", What: "– to memory then", Unit: "MiB"},
		{Key: "resident/child", What: "memory after 24 h", Unit: "MiB", Target: 25},
		{Key: "resident/agent", What: "– after a restart", Unit: "MiB", Target: 25},
		{Key: "crowd/agent", What: "– among 5000 members of gossip", Unit: "MiB", Target: 42},
		{Key: "reopen/cpu", What: "open 24 h of history", Unit: "ms CPU", Target: 100},
		{Key: "binary/size", What: "binary", Unit: "MB", Target: 30},
		{Key: "cluster/cpu", What: "three agents and two aggregators: CPU", Unit: "millicores", Target: 5},
		{Key: "cluster/resident", What: "– memory", Unit: "MiB", Target: 110},
		{Key: "cluster/one-cpu", What: "with one aggregator: CPU", Unit: "millicores", Target: 5},
		{Key: "cluster/one-resident", What: "– memory", Unit: "MiB", Target: 110},
		{Key: "days/disk", What: "7 days: disk on the last, as part of the second", Unit: "×", Target: 1.1},
		{Key: "days/memory", What: "7 days: resident on the last, as part of the second", Unit: "×", Target: 1.1},
	}
}
