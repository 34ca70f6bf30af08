package state

import "testing"

func TestRequest(t *testing.T) {
	cores := func(n float64) Amounts { return Amounts{{Resource: "cpu", Value: n}} }
	container := func(role Role, n float64) Container {
		return Container{Role: role, Resources: Resources{Requests: cores(n)}}
	}
	for name, c := range map[string]struct {
		spec PodSpec
		want float64
	}{
		"main containers":                 {PodSpec{Containers: []Container{container(Main, 1), container(Main, 2)}}, 3},
		"a small init container":          {PodSpec{Containers: []Container{container(Init, 1), container(Main, 2)}}, 2},
		"large init containers":           {PodSpec{Containers: []Container{container(Init, 4), container(Init, 3), container(Main, 2)}}, 4},
		"a sidecar":                       {PodSpec{Containers: []Container{container(Sidecar, 1), container(Main, 2)}}, 3},
		"a sidecar before an init one":    {PodSpec{Containers: []Container{container(Sidecar, 1), container(Init, 4), container(Main, 2)}}, 5},
		"a sidecar after an init one":     {PodSpec{Containers: []Container{container(Init, 4), container(Sidecar, 1), container(Main, 2)}}, 4},
		"pod-level requests and overhead": {PodSpec{Containers: []Container{container(Main, 2)}, Resources: Resources{Requests: cores(6)}, Overhead: cores(0.25)}, 6.25},
	} {
		if got := c.spec.Request("cpu"); got != c.want {
			t.Errorf("%s: got %g cores, want %g", name, got, c.want)
		}
	}
}
