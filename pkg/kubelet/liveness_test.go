package kubelet

import (
	"reflect"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestEndedContainersKeepTheirCounter(t *testing.T) {
	r := Response{Body: []byte(`{"node":{},"pods":[{"podRef":{"name":"cart","namespace":"shop","uid":"1"},"containers":[
		{"name":"app","cpu":{"usageNanoCores":1,"usageCoreNanoSeconds":5},"memory":{"rssBytes":4096}},
		{"name":"init","cpu":{"usageNanoCores":0,"usageCoreNanoSeconds":70},"logs":{"usedBytes":9}},
		{"name":"crash","cpu":{"usageNanoCores":0,"usageCoreNanoSeconds":0},"memory":{"workingSetBytes":0}}]}]}`)}
	if err := decodeResponse(&r); err != nil {
		t.Fatal(err)
	}
	last := model.Sample{Name: "init"}
	last.Set(model.CPU, 0)
	last.Set(model.CPUTotal, 70)
	want := []model.PodSamples{{Pod: model.PodRef{Namespace: "shop", Name: "cart", UID: "1"}, Samples: []model.Sample{last}}}
	if !reflect.DeepEqual(r.Ended, want) || r.Scrape.Entities() != 1 {
		t.Errorf("ended %v and %d running entities, want %v and 1", r.Ended, r.Scrape.Entities(), want)
	}
}
