package apiv1

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
)

// someTrends reports that each requested pod grows.
type someTrends struct{}

func (someTrends) Growth(_ context.Context, q TrendRequest) (all []growth.Container, _ coverage.Coverage, _ error) {
	for _, pod := range q.Pods {
		all = append(all, growth.Container{Namespace: pod.Namespace, Pod: pod.Name, Name: "app", Growth: growth.Growth{PerHour: 7, Since: q.At.Unix()}})
	}
	return all, coverage.Coverage{}, nil
}

func (someTrends) Volumes(_ context.Context, q TrendRequest) (VolumeList, coverage.Coverage, error) {
	v := Volume{Namespace: q.Namespace, Node: q.Node, Name: "data", Capacity: 100, Available: 4, Used: 0.96, Growth: &growth.Growth{PerHour: 1, FullAt: t0}}
	return VolumeList{Volumes: []Volume{v}, Total: 1}, coverage.Coverage{}, nil
}

func TestPodsOfATrend(t *testing.T) {
	for parameters, want := range map[string]string{
		"":                            `"containers":[]`,
		"pods=shop/a,data/b&end=1000": `{"namespace":"data","pod":"b","name":"app","perHour":7,"since":1000}`,
		"pods=cart":                   "is not a namespace and a name",
		"pods=":                       "is not a namespace and a name",
		"pods=shop/%ff":               "is not a namespace and a name",
		"pods=shop/a&pods=shop/b":     "given 2 times",
		"pods=" + strings.Repeat("shop/a,", MaxTrendPods) + "shop/b": "more than 100 pods",
	} {
		w := request(fleet(t), "/api/v1/growth", parameters)
		if !strings.Contains(w.Body.String(), want) || (w.Code == http.StatusOK) != strings.Contains(want, `"`) {
			t.Errorf("%.40s: got %d %s, want %s", parameters, w.Code, w.Body, want)
		}
	}
}
