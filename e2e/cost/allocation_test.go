package cost

import (
	"runtime"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// ownAllocations returns the bytes that Rollcall's code has allocated so far for aggregations. It omits Pebble's allocations,
// which follow the bytes that are read.
func ownAllocations() (bytes int64) {
	runtime.GC() // The profile may be two collections old.
	runtime.GC()
	records := make([]runtime.MemProfileRecord, 0)
	n, fits := runtime.MemProfile(records, true)
	for !fits {
		records = make([]runtime.MemProfileRecord, 2*n)
		n, fits = runtime.MemProfile(records, true)
	}
	for _, record := range records[:n] {
		if isOwn(record.Stack()) {
			bytes += record.AllocBytes
		}
	}
	return bytes
}

// isOwn reports whether a stack has a frame of the product, and none of Pebble.
func isOwn(stack []uintptr) bool {
	hasOwnFrame := false
	for frames, more := runtime.CallersFrames(stack), true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.Contains(frame.Function, "cockroachdb/pebble") {
			return false
		}
		isOfProduct := strings.Contains(frame.Function, "/rollcall/pkg/") || strings.Contains(frame.Function, "/rollcall/agent/")
		hasOwnFrame = hasOwnFrame || isOfProduct
	}
	return hasOwnFrame
}

// checkAllocations checks the bytes that a sum of the rates of all containers allocates for each sample.
func checkAllocations(t *testing.T, disk vfs.FS, end int64) {
	// released is the figure of 9bb9f453. To repeat it, copy this package to that commit and run the test with -v.
	const released = 3.65
	const containers = nodePods * 3 / 2
	samples := containers * (end - begin) / int64(resolution.Seconds())
	r := openRing(disk)
	defer r.Close()

	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 1
	before := ownAllocations()
	run(t, r, sumOfRates(cpu, model.Matchers{model.Present(model.ContainerLabel)}, "namespace"), end)
	got := float64(ownAllocations()-before) / float64(samples)
	t.Logf("%.2f bytes for each sample, %.2f of the release's", got, got/released)
	if got == 0 || got > released/2 {
		t.Errorf("allocated %.2f bytes for each sample, want more than 0 and at most %.2f", got, released/2)
	}
}
