package app

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/agent/collect/node"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

func agentWithFlags(t *testing.T, flags ...string) *Agent {
	const host = "127.98.4.2"
	return newAgent(t, append(flags, "--node-name=node-1", "--kubelet-address="+host, "--gossip-bind="+host, "--data-dir="+t.TempDir(),
		"--peer-listen="+host+":9810", "--local-listen="+host+":9811", "--metrics-listen="+host+":9812",
		"--enrol="+host+":9810", "--tls-ca-file=none", "--gossip-key-file=none")...)
}

func TestFlagsChooseSources(t *testing.T) {
	for flags, want := range map[string][]labelled.Source{
		"":               nil,
		"--sources=proc": {labelled.Proc},
		"--sources=cadvisor,kubelet --sources=host,proc --sources=proc": labelled.Sources(),
	} {
		t.Run(flags, func(t *testing.T) {
			var got []labelled.Source
			for _, s := range agentWithFlags(t, strings.Fields(flags)...).sources() {
				got = append(got, s.Spec().Name)
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

func TestExtraSourceReplacesBuiltIn(t *testing.T) {
	a := agentWithFlags(t, "--sources=proc")
	a.cfg.ExtraSources = []collect.Source{node.NewProc(node.Dirs{}, "node-1", time.Minute)}
	if got := a.sources(); !slices.Equal(got, a.cfg.ExtraSources) {
		t.Errorf("got %v, want only the extra source", got)
	}
}

func TestProcReachesTheStore(t *testing.T) {
	proc := t.TempDir()
	if err := os.WriteFile(filepath.Join(proc, "stat"), []byte("cpu0 250 0 0 0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a, now := agentWithFlags(t, "--sources=proc", "--proc-dir="+proc), time.Now()
	a.Collector().Collect(t.Context(), now)
	matchers := []*labels.Matcher{
		labels.MustNewMatcher(labels.MatchEqual, "__name__", "node_cpu_seconds_total"),
		labels.MustNewMatcher(labels.MatchEqual, "mode", "user"),
		labels.MustNewMatcher(labels.MatchEqual, "instance", "node-1"),
	}
	var got []float64
	for s, err := range a.Series().Reader("node-1").Select(t.Context(), now.UnixMilli(), now.UnixMilli(), matchers) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, s.Points[0].V)
	}
	if !slices.Equal(got, []float64{2.5}) {
		t.Errorf("got %v, want 2.5 seconds", got)
	}
}
