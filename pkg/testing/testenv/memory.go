package testenv

import "runtime"

// Allocated returns the bytes that the process allocates while f runs, including garbage. The test must
// not run in parallel with others.
func Allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
