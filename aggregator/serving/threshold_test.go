package serving

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestParseThreshold(t *testing.T) {
	const noNumber = "is not a share"
	for text, want := range map[string]Threshold{
		"25%": {Share: 0.25}, "25 %": {Share: 0.25}, "0.25": {Share: 0.25}, " .5% ": {Share: 0.005}, "100%": {Share: 1}, "off": {Share: 1},
		"": {Invalid: noNumber}, "NaN": {Invalid: noNumber}, "-5%": {Invalid: noNumber}, "0,25": {Invalid: noNumber}, "false": {Invalid: noNumber},
		"0%": {Invalid: "is not above 0"}, "101%": {Invalid: "is above 100%"},
		"25": {Invalid: "has no percent sign"}, "1": {Invalid: "has no percent sign"},
	} {
		got := ParseThreshold(map[string]string{ThresholdAnnotation: text})
		hasCause := strings.Contains(got.Invalid, want.Invalid) && (got.Invalid == "") == (want.Invalid == "")
		if got.Share != want.Share || !hasCause {
			t.Errorf("%q: got %+v, want %+v", text, got, want)
		}
	}
}

func TestThresholds(t *testing.T) {
	x := NewIndex(nil)
	want := func(ofWeb, lowest float64) {
		t.Helper()
		if got := x.Workload("shop", deployment("web")).ErrorThreshold; got != ofWeb || x.LowestThreshold() != lowest {
			t.Errorf("got %v and the lowest %v, want %v and %v", got, x.LowestThreshold(), ofWeb, lowest)
		}
	}
	want(0, 0)
	p := newPod("shop/web", "web")
	p.Template.Threshold.Share = 0.5
	x.SetPod(p)
	want(0.5, 0.5)
	x.SetThreshold(state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "web"}, Threshold{Share: 0.25})
	want(0.25, 0.25)
	x.ReplaceThresholds(state.KindStatefulSet, map[state.Ref]Threshold{{Kind: state.KindStatefulSet, Namespace: "bank", Name: "web"}: {Share: 0.01}})
	want(0.25, 0.01)
	x.ReplaceThresholds(state.KindStatefulSet, nil)
	x.ReplaceThresholds(state.KindDeployment, nil)
	want(0.5, 0.5)
}
