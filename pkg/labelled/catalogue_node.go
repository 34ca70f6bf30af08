package labelled

// procFamilies returns the metrics of [Proc], which have node_exporter's names. They lack
// node_uname_info, because a pod has its own host name.
func procFamilies() []Family {
	core, device := []string{"cpu", "mode"}, []string{"device"}
	return []Family{
		{"node_cpu_seconds_total", Counter, Proc, "Seconds that a core spent in each mode.", core},
		{"node_cpu_guest_seconds_total", Counter, Proc, "Seconds that a core ran virtual machines. They are included in the modes user and nice.", core},
		{"node_cpu_core_throttles_total", Counter, Proc, "Times that a core was slowed because of its temperature.", []string{"package", "core"}},
		{"node_cpu_package_throttles_total", Counter, Proc, "Times that a processor was slowed because of its temperature.", []string{"package"}},
		{"node_boot_time_seconds", Gauge, Proc, "Unix time at which the node started.", nil},
		{"node_context_switches_total", Counter, Proc, "Context switches.", nil},
		{"node_forks_total", Counter, Proc, "Processes and threads that were created.", nil},
		{"node_intr_total", Counter, Proc, "Interrupts that were serviced.", nil},
		{"node_procs_running", Gauge, Proc, "Threads that run or wait for a core.", nil},
		{"node_procs_blocked", Gauge, Proc, "Threads that wait for I/O.", nil},
		{"node_load1", Gauge, Proc, "Load average over one minute.", nil},
		{"node_load5", Gauge, Proc, "Load average over 5 minutes.", nil},
		{"node_load15", Gauge, Proc, "Load average over 15 minutes.", nil},

		{"node_memory_MemTotal_bytes", Gauge, Proc, "Usable memory.", nil},
		{"node_memory_MemFree_bytes", Gauge, Proc, "Memory that is not used at all.", nil},
		{"node_memory_MemAvailable_bytes", Gauge, Proc, "The kernel's estimate of the memory that new work can use without swapping.", nil},
		{"node_memory_Buffers_bytes", Gauge, Proc, "Cache of block devices.", nil},
		{"node_memory_Cached_bytes", Gauge, Proc, "Page cache, including tmpfs.", nil},
		{"node_memory_Active_bytes", Gauge, Proc, "Memory that was used recently.", nil},
		{"node_memory_Inactive_bytes", Gauge, Proc, "Memory that was not used recently.", nil},
		{"node_memory_Active_anon_bytes", Gauge, Proc, "Anonymous memory that was used recently.", nil},
		{"node_memory_Inactive_anon_bytes", Gauge, Proc, "Anonymous memory that was not used recently.", nil},
		{"node_memory_Active_file_bytes", Gauge, Proc, "Page cache that was used recently.", nil},
		{"node_memory_Inactive_file_bytes", Gauge, Proc, "Page cache that was not used recently.", nil},
		{"node_memory_AnonPages_bytes", Gauge, Proc, "Anonymous memory of processes.", nil},
		{"node_memory_Mapped_bytes", Gauge, Proc, "Files that are mapped into processes.", nil},
		{"node_memory_Shmem_bytes", Gauge, Proc, "Shared memory and tmpfs.", nil},
		{"node_memory_Dirty_bytes", Gauge, Proc, "Memory that waits to be written to disk.", nil},
		{"node_memory_Writeback_bytes", Gauge, Proc, "Memory that is being written to disk.", nil},
		{"node_memory_Slab_bytes", Gauge, Proc, "Data structures of the kernel.", nil},
		{"node_memory_SReclaimable_bytes", Gauge, Proc, "Data structures of the kernel that it can free.", nil},
		{"node_memory_SUnreclaim_bytes", Gauge, Proc, "Data structures of the kernel that it cannot free.", nil},
		{"node_memory_KernelStack_bytes", Gauge, Proc, "Stacks of the kernel.", nil},
		{"node_memory_PageTables_bytes", Gauge, Proc, "Page tables.", nil},
		{"node_memory_CommitLimit_bytes", Gauge, Proc, "Memory that can be allocated if overcommit is off.", nil},
		{"node_memory_Committed_AS_bytes", Gauge, Proc, "Memory that processes have allocated, whether or not they use it.", nil},
		{"node_memory_SwapTotal_bytes", Gauge, Proc, "Swap space.", nil},
		{"node_memory_SwapFree_bytes", Gauge, Proc, "Unused swap space.", nil},
		{"node_memory_SwapCached_bytes", Gauge, Proc, "Memory that is also in swap space.", nil},
		{"node_memory_Hugepagesize_bytes", Gauge, Proc, "Default size of a huge page.", nil},
		{"node_memory_HugePages_Total", Gauge, Proc, "Huge pages of the default size.", nil},
		{"node_memory_HugePages_Free", Gauge, Proc, "Unused huge pages of the default size.", nil},

		{"node_vmstat_oom_kill", Counter, Proc, "Processes that were killed for lack of memory.", nil},
		{"node_vmstat_pgfault", Counter, Proc, "Page faults.", nil},
		{"node_vmstat_pgmajfault", Counter, Proc, "Page faults that needed a read from disk.", nil},
		{"node_vmstat_pgpgin", Counter, Proc, "Kibibytes that were read from disks.", nil},
		{"node_vmstat_pgpgout", Counter, Proc, "Kibibytes that were written to disks.", nil},
		{"node_vmstat_pswpin", Counter, Proc, "Pages that were read from swap space.", nil},
		{"node_vmstat_pswpout", Counter, Proc, "Pages that were written to swap space.", nil},

		{"node_pressure_cpu_waiting_seconds_total", Counter, Proc, "Seconds in which some threads waited for a core.", nil},
		{"node_pressure_io_waiting_seconds_total", Counter, Proc, "Seconds in which some threads waited for I/O.", nil},
		{"node_pressure_io_stalled_seconds_total", Counter, Proc, "Seconds in which all active threads waited for I/O.", nil},
		{"node_pressure_memory_waiting_seconds_total", Counter, Proc, "Seconds in which some threads waited for memory.", nil},
		{"node_pressure_memory_stalled_seconds_total", Counter, Proc, "Seconds in which all active threads waited for memory.", nil},

		{"node_disk_reads_completed_total", Counter, Proc, "Reads that the disk completed.", device},
		{"node_disk_read_bytes_total", Counter, Proc, "Bytes that were read from the disk.", device},
		{"node_disk_read_time_seconds_total", Counter, Proc, "Sum of the durations of all reads.", device},
		{"node_disk_writes_completed_total", Counter, Proc, "Writes that the disk completed.", device},
		{"node_disk_written_bytes_total", Counter, Proc, "Bytes that were written to the disk.", device},
		{"node_disk_write_time_seconds_total", Counter, Proc, "Sum of the durations of all writes.", device},
		{"node_disk_io_now", Gauge, Proc, "Requests in progress.", device},
		{"node_disk_io_time_seconds_total", Counter, Proc, "Seconds in which the disk had a request in progress.", device},
		{"node_disk_io_time_weighted_seconds_total", Counter, Proc, "Seconds in which the disk had requests in progress, multiplied by their number.", device},
		{"node_md_disks", Gauge, Proc, "Disks of a software RAID that are active, failed or spare.", []string{"device", "state"}},
		{"node_md_disks_required", Gauge, Proc, "Disks that a complete software RAID has.", device},

		{"node_filefd_allocated", Gauge, Proc, "Open files.", nil},
		{"node_filefd_maximum", Gauge, Proc, "Limit of open files.", nil},
		{"node_time_seconds", Gauge, Proc, "Unix time of the node's clock.", nil},
		{"node_timex_sync_status", Gauge, Proc, "1 if the clock is synchronized, else 0.", nil},
		{"node_timex_offset_seconds", Gauge, Proc, "Offset between the clock and its reference.", nil},
		{"node_timex_maxerror_seconds", Gauge, Proc, "Maximum error of the clock.", nil},
		{"node_timex_estimated_error_seconds", Gauge, Proc, "Estimated error of the clock.", nil},

		{"node_scrape_collector_success", Gauge, Proc, "1 if a part of the source proc was read, else 0.", []string{"collector"}},
		{"node_scrape_collector_duration_seconds", Gauge, Proc, "Time to read a part of the source proc.", []string{"collector"}},
	}
}

// hostFamilies returns the metrics of [Host]. They have node_exporter's names, except the two
// node_host_scrape_collector_*, because a family belongs to one source.
func hostFamilies() []Family {
	device := []string{"device"}
	mount := []string{"device", "fstype", "mountpoint"}
	failed := []string{"device", "device_error", "fstype", "mountpoint"}
	return []Family{
		{"node_network_receive_bytes_total", Counter, Host, "Bytes that the interface received.", device},
		{"node_network_receive_packets_total", Counter, Host, "Packets that the interface received.", device},
		{"node_network_receive_errs_total", Counter, Host, "Incoming packets with errors.", device},
		{"node_network_receive_drop_total", Counter, Host, "Incoming packets that were dropped.", device},
		{"node_network_transmit_bytes_total", Counter, Host, "Bytes that the interface sent.", device},
		{"node_network_transmit_packets_total", Counter, Host, "Packets that the interface sent.", device},
		{"node_network_transmit_errs_total", Counter, Host, "Outgoing packets with errors.", device},
		{"node_network_transmit_drop_total", Counter, Host, "Outgoing packets that were dropped.", device},
		{"node_network_up", Gauge, Host, "1 if the interface's operational state is up, else 0.", device},
		{"node_bonding_slaves", Gauge, Host, "Interfaces of a bond.", []string{"master"}},
		{"node_bonding_active", Gauge, Host, "Interfaces of a bond whose link is up.", []string{"master"}},

		{"node_netstat_Tcp_CurrEstab", Gauge, Host, "Established TCP connections.", nil},
		{"node_netstat_Tcp_ActiveOpens", Counter, Host, "Outgoing TCP connections that were opened.", nil},
		{"node_netstat_Tcp_PassiveOpens", Counter, Host, "Incoming TCP connections that were opened.", nil},
		{"node_netstat_Tcp_InSegs", Counter, Host, "TCP segments that were received.", nil},
		{"node_netstat_Tcp_OutSegs", Counter, Host, "TCP segments that were sent.", nil},
		{"node_netstat_Tcp_RetransSegs", Counter, Host, "TCP segments that were sent again.", nil},
		{"node_netstat_Tcp_InErrs", Counter, Host, "Incoming TCP segments with errors.", nil},
		{"node_netstat_Tcp_OutRsts", Counter, Host, "TCP resets that were sent.", nil},
		{"node_netstat_TcpExt_TCPSynRetrans", Counter, Host, "TCP SYN segments that were sent again.", nil},
		{"node_netstat_TcpExt_TCPTimeouts", Counter, Host, "TCP retransmission timeouts.", nil},
		{"node_netstat_TcpExt_ListenDrops", Counter, Host, "Incoming TCP connections that were dropped.", nil},
		{"node_netstat_TcpExt_ListenOverflows", Counter, Host, "Times that the queue of a listening socket was full.", nil},
		{"node_netstat_Udp_InDatagrams", Counter, Host, "UDP datagrams that were received over IPv4.", nil},
		{"node_netstat_Udp_OutDatagrams", Counter, Host, "UDP datagrams that were sent over IPv4.", nil},
		{"node_netstat_Udp_InErrors", Counter, Host, "Incoming UDP datagrams over IPv4 with errors.", nil},
		{"node_netstat_Udp_NoPorts", Counter, Host, "Incoming UDP datagrams over IPv4 for a closed port.", nil},
		{"node_netstat_Udp_RcvbufErrors", Counter, Host, "Incoming UDP datagrams over IPv4 that found the buffer full.", nil},
		{"node_netstat_Udp_SndbufErrors", Counter, Host, "Outgoing UDP datagrams over IPv4 that found the buffer full.", nil},
		{"node_nf_conntrack_entries", Gauge, Host, "Tracked connections.", nil},
		{"node_nf_conntrack_entries_limit", Gauge, Host, "Limit of tracked connections.", nil},

		{"node_filesystem_size_bytes", Gauge, Host, "Size of the file system.", mount},
		{"node_filesystem_free_bytes", Gauge, Host, "Free space, including that reserved for root.", mount},
		{"node_filesystem_avail_bytes", Gauge, Host, "Free space for users other than root.", mount},
		{"node_filesystem_files", Gauge, Host, "Inodes of the file system.", mount},
		{"node_filesystem_files_free", Gauge, Host, "Free inodes.", mount},
		{"node_filesystem_readonly", Gauge, Host, "1 if the file system is read-only, else 0.", failed},
		{"node_filesystem_device_error", Gauge, Host, "1 if the size of the file system could not be read, else 0.", failed},

		{"node_host_scrape_collector_success", Gauge, Host, "1 if a part of the source host was read, else 0.", []string{"collector"}},
		{"node_host_scrape_collector_duration_seconds", Gauge, Host, "Time to read a part of the source host.", []string{"collector"}},
	}
}
