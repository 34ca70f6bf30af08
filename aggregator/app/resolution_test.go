package app_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

// This resolution allows no cache of the fleet.
func TestRunsWithAResolutionOfOneSecond(t *testing.T) {
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig, []byte(nobody), 0o600); err != nil {
		t.Fatal(err)
	}
	a := withFlags(t, "--metric-resolution=1s", "--name=aggregator-1", "--own-namespace=rollcall", "--kubeconfig="+kubeconfig, "--authority",
		"--expected-nodes=kubernetes", "--gossip-bind=127.98.2.3", "--gossip-advertise=127.98.2.3", "--listen=127.98.2.3:8000",
		"--debug-listen=127.98.2.3:9811", "--metrics-listen=127.98.2.3:9812", "--enrol-listen=127.98.2.3:9810", "--prometheus-compat-listen=")
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // Each task still starts.
	if err := a.Run(ctx); err != nil {
		t.Error(err)
	}
}
