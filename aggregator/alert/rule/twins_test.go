package rule_test

import (
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestTwinsNameBuiltinAlerts(t *testing.T) {
	for _, twin := range rule.Twins() {
		cfg := rule.Config{Disabled: twin.Builtin}
		if err := cfg.Validate(); err != nil {
			t.Errorf("%s: %v", twin.Stack, err)
		}
	}
}

func TestSilenceCoversTwins(t *testing.T) {
	index := silence.NewIndex(nil)
	index.Twins = rule.SilencingTwins()
	for _, tt := range []struct {
		silenced, alert, severity string
		want                      bool
	}{
		{"ContainerCrashLooping", "KubePodCrashLooping", "warning", true},
		{"KubePodCrashLooping", "ContainerCrashLooping", "warning", true},
		{"VolumeFillingUp", "KubePersistentVolumeFillingUp", "warning", true},
		{"VolumeFillingUp", "KubePersistentVolumeFillingUp", "critical", false},
		{"VolumeAlmostFull", "KubePersistentVolumeFillingUp", "critical", true},
		{"KubeJobFailed", "CronJobFailing", "warning", true},
		{"JobFailed", "CronJobFailing", "warning", false}, // They only have the same twin.
		{"KubePodCrashLooping", "ContainerOOMKilled", "warning", false},
	} {
		namespace := state.Ref{Kind: state.KindNamespace, Name: "shop"}
		index.Set(namespace, []silence.Silence{{ID: "s", Object: namespace, Alert: tt.silenced}})
		found := index.Find(labels.FromStrings(labels.AlertName, tt.alert, "namespace", "shop", "severity", tt.severity), labels.EmptyLabels())
		if (found != nil) != tt.want {
			t.Errorf("a silence of %s covers %s: %t", tt.silenced, tt.alert, found != nil)
		}
	}
}
