package workload

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestPatternMatches(t *testing.T) {
	generate := func(prefix string) string { return prefix[:min(len(prefix), 58)] + "x7k2p" }
	long := strings.Repeat("a", 63)
	for _, c := range []struct {
		pod, kind, name string
		want            bool
	}{
		{"web-5d7bc94f68-x7k2p", "Deployment", "web", true},
		{"web-6b4f7c9-x7k2p", "Deployment", "web", true},
		{"web-frontend-x7k2p", "Deployment", "web", false},
		{"web-api-5d7bc94f68-x7k2p", "Deployment", "web", false},
		{"web-x7k2p", "Deployment", "web", false},
		{"web-zq8vwx2m-x7k2p", "Rollout", "web", true},
		{"web-2", "Cluster", "web", true},
		{"log-x7k2p", "DaemonSet", "log", true},
		{"log-proxy", "DaemonSet", "log", false},
		{"db-12", "StatefulSet", "db", true},
		{"db-x7k2p", "StatefulSet", "db", false},
		{"once-3-x7k2p", "Job", "once", true},
		{"report-29912345-x7k2p", "CronJob", "report", true},
		{"report-29912345-0-x7k2p", "CronJob", "report", true},
		{"report-manual-x7k2p", "CronJob", "report", false},
		{"etcd-node-1", "StaticPod", "etcd", true},
		{"alone-x7k2p", "Pod", "alone", false},
		{generate(long[:47] + "-5d7bc94f68-"), "Deployment", long[:47], true}, // only the dash is cut
		{generate(long[:52] + "-5d7bc94f68-"), "Deployment", long[:52], true},
		{generate(long[:57] + "-5d7bc94f68-"), "Deployment", long[:57], true},
		{generate(long + "-5d7bc94f68-"), "Deployment", long, true},
		{generate(long[:52] + "-proxy-5d7bc94f68-"), "Deployment", long[:52], false},
		{generate(long[:52] + "-29912345-"), "CronJob", long[:52], true},
		{generate(long + "-"), "DaemonSet", long, true},
		{generate(long + "-"), "DaemonSet", long[:50], false},
	} {
		p := PatternOf(c.pod, "node-1")
		if got := slices.Contains(p.Stems(), Stem(c.name)) && p.Matches(state.Owner{Kind: state.Kind(c.kind), Name: c.name}); got != c.want {
			t.Errorf("%s as a pod of %s %s: %v, want %v", c.pod, c.kind, c.name, got, c.want)
		}
	}
}
