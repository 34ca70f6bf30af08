package node

import (
	"errors"
	"path/filepath"

	"github.com/prometheus/procfs"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// readProtocols reads the counters of TCP and UDP in a process's network namespace.
func readProtocols(p procfs.Proc, out *collect.Samples) error {
	snmp, err := p.Snmp()
	if err != nil {
		return err
	}
	ext, err := p.Netstat()
	if err != nil {
		return err
	}
	addPresent(out, map[string]*float64{
		"node_netstat_Tcp_CurrEstab":          snmp.CurrEstab,
		"node_netstat_Tcp_ActiveOpens":        snmp.ActiveOpens,
		"node_netstat_Tcp_PassiveOpens":       snmp.PassiveOpens,
		"node_netstat_Tcp_InSegs":             snmp.InSegs,
		"node_netstat_Tcp_OutSegs":            snmp.OutSegs,
		"node_netstat_Tcp_RetransSegs":        snmp.RetransSegs,
		"node_netstat_Tcp_InErrs":             snmp.InErrs,
		"node_netstat_Tcp_OutRsts":            snmp.OutRsts,
		"node_netstat_TcpExt_TCPSynRetrans":   ext.TCPSynRetrans,
		"node_netstat_TcpExt_TCPTimeouts":     ext.TCPTimeouts,
		"node_netstat_TcpExt_ListenDrops":     ext.ListenDrops,
		"node_netstat_TcpExt_ListenOverflows": ext.ListenOverflows,
		"node_netstat_Udp_InDatagrams":        snmp.Udp.InDatagrams,
		"node_netstat_Udp_OutDatagrams":       snmp.Udp.OutDatagrams,
		"node_netstat_Udp_InErrors":           snmp.Udp.InErrors,
		"node_netstat_Udp_NoPorts":            snmp.Udp.NoPorts,
		"node_netstat_Udp_RcvbufErrors":       snmp.Udp.RcvbufErrors,
		"node_netstat_Udp_SndbufErrors":       snmp.Udp.SndbufErrors,
	})
	return nil
}

// readConntrack reads the use of the table of tracked connections. node_exporter reads
// nf_conntrack_count, which would be the pod's count here. The statistics of process 1 have the node's,
// in each row, if the kernel has CONFIG_NF_CONNTRACK_PROCFS. The limit is the same in all namespaces.
func readConntrack(proc string, out *collect.Samples) error {
	first, err := procfs.NewFS(filepath.Join(proc, "1"))
	if err != nil {
		return err
	}
	rows, err := first.ConntrackStat()
	if err != nil {
		return err
	}
	if len(rows) == 0 {
		return errors.New("net/stat/nf_conntrack has no rows")
	}
	limit, err := readNumber(filepath.Join(proc, "sys/net/netfilter/nf_conntrack_max"))
	if err != nil {
		return err
	}
	out.Add("node_nf_conntrack_entries", float64(rows[0].Entries))
	out.Add("node_nf_conntrack_entries_limit", limit)
	return nil
}
