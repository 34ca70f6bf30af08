package ring

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
)

// options returns Pebble's options for a small store that is mostly idle.
func options(s *store, l listener) *pebble.Options {
	o := &pebble.Options{
		// Pebble adds no disk health checks to an explicit FS. Their tickers would cost more than
		// all of the agent's work.
		FS:     &s.wal,
		Logger: &logger{l},
		// Pinned, so that a rollback of the agent by one version can read it.
		FormatMajorVersion: pebble.FormatValueSeparation,
		// About the size of one block's chunks. A larger memtable makes the recycled
		// logs larger, and a smaller one causes more writes.
		MemTableSize: 256 << 10,
		CacheSize:    1 << 20,
		MaxOpenFiles: 64,
		// Four flushes of records and chunks before anything is compacted.
		L0CompactionThreshold:      4,
		CompactionConcurrencyRange: func() (int, int) { return 1, 1 },
		MaxConcurrentDownloads:     func() int { return 1 },
		DisableTableStats:          true,
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { s.fail(fmt.Errorf("background work: %w", err)) },
			// Pebble's default is Fatalf; a block that cannot be read is no
			// reason to lose the others.
			DataCorruption: func(i pebble.DataCorruptionInfo) { s.fail(fmt.Errorf("damaged: %s: %w", i.Path, i.Details)) },
		},
	}
	// Queries skip most columns, which a speculative readahead would read.
	o.Local.ReadaheadConfig = objstorageprovider.NewReadaheadConfig()
	o.Local.ReadaheadConfig.Set(objstorageprovider.SysReadahead, objstorageprovider.NoReadahead)
	for i := range o.TargetFileSizes {
		o.TargetFileSizes[i] = 1 << 20
		// A query reads whole blocks, and most directories and columns have 1 to 7 KiB. Smaller
		// blocks take more disk space.
		o.Levels[i].BlockSize = 4 << 10
		// A block that is this full, in percent, ends before a value that does not fit. By default,
		// Pebble would add that value, and a small column would cost as much as its large neighbor.
		o.Levels[i].BlockSizeThreshold = 10
		// The index of a table then has one level. Pebble tries to flip each bit of a damaged
		// block, so a larger one would take too long.
		o.Levels[i].IndexBlockSize = 16 << 10
	}
	// Chunks are delta-encoded, and do not compress further.
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	// Otherwise Pebble logs an Excise and applies it at the next flush. That flush fails if it
	// needs a table that the frozen guard discarded, and Pebble retries it forever without a pause.
	o.Experimental.DisableIngestAsFlushable = func() bool { return true }
	o.Experimental.CompactionScheduler = scheduler{pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest(), s}
	return o
}

// A scheduler is Pebble's compaction scheduler without its 100 ms ticker. It runs after flushes and
// compactions, which suffices for a single store. It starts no compaction on a broken store,
// because Pebble retries a failed one without a pause.
type scheduler struct {
	*pebble.ConcurrencyLimitScheduler
	store *store
}

// TrySchedule implements [pebble.CompactionScheduler].
func (s scheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	if s.store.broken() != nil {
		return false, nil
	}
	return s.ConcurrencyLimitScheduler.TrySchedule()
}

// A logger receives Pebble's log messages.
type logger struct{ listener }

// Infof discards Pebble's routine messages.
func (*logger) Infof(string, ...any) {}

// Errorf logs at debug level, because each error also reaches the listener.
func (l *logger) Errorf(format string, args ...any) {
	l.log.Debug("pebble", "message", fmt.Sprintf(format, args...))
}

// Fatalf is called when Pebble cannot continue.
func (l *logger) Fatalf(format string, args ...any) {
	l.fatal(fmt.Errorf(format, args...))
}
