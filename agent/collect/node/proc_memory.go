package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// readMemory reads /proc/meminfo.
func readMemory(fs procfs.FS, out *collect.Samples) error {
	m, err := fs.Meminfo()
	if err != nil {
		return err
	}
	if m.MemTotalBytes == nil {
		return errors.New("meminfo lacks MemTotal")
	}
	addPresent(out, map[string]*uint64{
		"node_memory_MemTotal_bytes":      m.MemTotalBytes,
		"node_memory_MemFree_bytes":       m.MemFreeBytes,
		"node_memory_MemAvailable_bytes":  m.MemAvailableBytes,
		"node_memory_Buffers_bytes":       m.BuffersBytes,
		"node_memory_Cached_bytes":        m.CachedBytes,
		"node_memory_Active_bytes":        m.ActiveBytes,
		"node_memory_Inactive_bytes":      m.InactiveBytes,
		"node_memory_Active_anon_bytes":   m.ActiveAnonBytes,
		"node_memory_Inactive_anon_bytes": m.InactiveAnonBytes,
		"node_memory_Active_file_bytes":   m.ActiveFileBytes,
		"node_memory_Inactive_file_bytes": m.InactiveFileBytes,
		"node_memory_AnonPages_bytes":     m.AnonPagesBytes,
		"node_memory_Mapped_bytes":        m.MappedBytes,
		"node_memory_Shmem_bytes":         m.ShmemBytes,
		"node_memory_Dirty_bytes":         m.DirtyBytes,
		"node_memory_Writeback_bytes":     m.WritebackBytes,
		"node_memory_Slab_bytes":          m.SlabBytes,
		"node_memory_SReclaimable_bytes":  m.SReclaimableBytes,
		"node_memory_SUnreclaim_bytes":    m.SUnreclaimBytes,
		"node_memory_KernelStack_bytes":   m.KernelStackBytes,
		"node_memory_PageTables_bytes":    m.PageTablesBytes,
		"node_memory_CommitLimit_bytes":   m.CommitLimitBytes,
		"node_memory_Committed_AS_bytes":  m.CommittedASBytes,
		"node_memory_SwapTotal_bytes":     m.SwapTotalBytes,
		"node_memory_SwapFree_bytes":      m.SwapFreeBytes,
		"node_memory_SwapCached_bytes":    m.SwapCachedBytes,
		"node_memory_Hugepagesize_bytes":  m.HugepagesizeBytes,
		"node_memory_HugePages_Total":     m.HugePagesTotal,
		"node_memory_HugePages_Free":      m.HugePagesFree,
	})
	return nil
}

// readVMStat reads the fields of /proc/vmstat that the catalogue lists.
func readVMStat(proc string, out *collect.Samples) error {
	path := filepath.Join(proc, "vmstat")
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	values := map[string]*float64{}
	for line := range strings.Lines(string(data)) {
		field, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		family := labelled.FamilyOf("node_vmstat_" + field)
		if family == nil {
			continue
		}
		v, err := parseNumber(path, text)
		if err != nil {
			return err
		}
		values[family.Name] = &v
	}
	addPresent(out, values)
	return nil
}
