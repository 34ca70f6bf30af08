package app

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// An agent that stops before its turn to send has come still delivers its samples.
func TestStopFlushesRemoteWrite(t *testing.T) {
	store := remotewritetest.NewStore()
	server := httptest.NewServer(store.Handler())
	defer server.Close()
	t.Run("agent", func(t *testing.T) {
		a := runAgent(t, "127.98.3.5", func() string { return "cart" }, "--metric-resolution=1m", "--remote-write-url="+server.URL)
		for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
			if a.sampler.Ready() == nil {
				return
			}
		}
	})
	const series = `__name__="pod_memory_working_set_bytes",namespace="shop",node="node-1",pod="cart"`
	if len(store.Got[series]) == 0 || store.Refused > 0 {
		t.Errorf("the store lacks %s among %d series, and has refused %d requests", series, len(store.Got), store.Refused)
	}
}
