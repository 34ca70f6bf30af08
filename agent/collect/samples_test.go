package collect

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

func TestSamples(t *testing.T) {
	const target = `instance="n", job="j"`
	tests := []struct {
		name          string
		add           func(*Samples)
		want, dropped []string
	}{
		{"final labels", func(s *Samples) { s.Add("node_load1", 2, "job", "mine", "node", "other", "empty", "", "odd") },
			[]string{`{__name__="node_load1", ` + target + `, node="n"} 2 5000`}, nil},
		{"the last duplicate wins", func(s *Samples) {
			s.Add("node_load1", 1, "a", "1", "b", "2")
			s.AddAt(7, "node_load1", 2, "b", "2", "a", "1")
		}, []string{`{__name__="node_load1", a="1", b="2", ` + target + `, node="n"} 2 7`}, nil},
		{"only the source's metrics", func(s *Samples) {
			s.Add("unknown", 1)
			s.Add("node_network_up", 1)
		}, nil, nil},
		{"only sampled namespaces", func(s *Samples) {
			s.Add("node_load1", 1, "namespace", "shop")
			s.Add("node_load1", 2, "namespace", "secret")
		}, []string{`{__name__="node_load1", ` + target + `, namespace="shop", node="n"} 1 5000`}, nil},
		{"invalid UTF-8", func(s *Samples) { s.Add("node_load1", 1, "a", "x\xff") },
			[]string{`{__name__="node_load1", a="x` + "\uFFFD" + `", ` + target + `, node="n"} 1 5000`}, nil},
		{"long labels drop the metric", func(s *Samples) {
			s.Add("node_load1", 1)
			s.Add("node_load1", 1, "a", strings.Repeat("x", maxLabelBytes))
			s.Add("node_load1", 1, "a", "short")
		}, nil, []string{"node_load1"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := NewSamples(Config{Node: "n", Namespaces: []string{"shop"}}, Spec{Name: labelled.Proc, Target: labels.FromStrings("job", "j")}, time.Unix(5, 0))
			tt.add(s)
			samples, dropped := s.Result()
			var got []string
			for _, sample := range samples {
				got = append(got, fmt.Sprint(sample.Labels, " ", sample.V, " ", sample.T))
			}
			if !slices.Equal(got, tt.want) || !slices.Equal(dropped, tt.dropped) {
				t.Errorf("got %q, dropped %q; want %q, dropped %q", got, dropped, tt.want, tt.dropped)
			}
		})
	}
}

func TestSourceCannotEndSeries(t *testing.T) {
	s := NewSamples(Config{}, Spec{Name: labelled.Proc}, time.Time{})
	s.Add("node_load1", math.Float64frombits(value.StaleNaN))
	if samples, _ := s.Result(); !math.IsNaN(samples[0].V) || value.IsStaleNaN(samples[0].V) {
		t.Errorf("got %x, want an ordinary NaN", math.Float64bits(samples[0].V))
	}
}

func TestBudget(t *testing.T) {
	const pleg, pods = "kubelet_pleg_relist_duration_seconds", "kubelet_running_pods"
	histogram := []string{pleg + "_bucket", pleg + "_count", pleg + "_sum"}
	tests := []struct {
		name          string
		each, pods    int // series of each of the histogram's metrics, and of the gauge
		kept          int
		droppedMetric []string
	}{
		{"exactly the budget", 2, 4, 10, nil},
		{"a histogram counts as one", 2, 5, 5, histogram},
		{"the largest goes", 1, 8, 3, []string{pods}},
		{"far too many", 1000, 10, 10, histogram},
		{"both", 4, 11, 0, append(slices.Clone(histogram), pods)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := NewSamples(Config{MaxSeries: 10}, Spec{Name: labelled.Kubelet}, time.Time{})
			add := func(metric string, n int) {
				for i := range n {
					if s.Add(metric, 1, "i", strconv.Itoa(i)); s.series > overdraft*10 {
						t.Fatalf("%d series are in memory", s.series)
					}
				}
			}
			for _, metric := range histogram {
				add(metric, tt.each)
			}
			add(pods, tt.pods)
			if samples, dropped := s.Result(); len(samples) != tt.kept || !slices.Equal(dropped, tt.droppedMetric) {
				t.Errorf("kept %d, dropped %v; want %d, %v", len(samples), dropped, tt.kept, tt.droppedMetric)
			}
		})
	}
}
