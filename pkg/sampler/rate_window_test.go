package sampler

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// What CPU rate is believed, and of what time it is: the kubelet's where it is of the time
// between two measurements, and beside it the mean by the counter where it is not.
func TestRateWindow(t *testing.T) {
	const (
		start = 1000
		none  = -1
		month = 648_000e9 // nanoseconds of a quarter of a core
	)
	type step struct {
		measured, cpu, total int64 // as the kubelet says
		start                int64
		want, window, mean   int64 // CPU, CPUWindow, CPUMean
	}
	container, pod, node := "container", "pod", "node"
	for name, c := range map[string]struct {
		of    string
		steps []step
	}{
		"the kubelet's rate tells the milliseconds": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {3005, 100e6, 50e9 + 1.5432e9, start, 100e6, 15432, none}}},
		"an idle one": {container, []step{{2990, 0, 1e9, start, 0, none, none}, {3005, 0, 1e9, start, 0, 15000, none}}},
		"one that rounds to 0": {container, []step{
			{2990, 0, 1e9, start, 0, none, none}, {3005, 0, 1e9 + 6e6, start, 0, 15000, 4e5}}},
		"the kubelet measured in between": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {3015, 300e6, 50e9 + 5e9, start, 300e6, 25000, 200e6}}},
		"0 while the counter moved": {container, []step{
			{2990, 0, 1e9, start, 0, none, none}, {3005, 0, 1e9 + 15e7, start, 1e7, 15000, none},
			{3005, 0, 1e9 + 15e7, start, 1e7, 15000, none}, {3035, 0, 1e9 + 15e7, start, 0, 30000, none}}},
		"no rate": {container, []step{
			{2990, none, 1e9, start, none, none, none}, {3005, none, 1e9 + 15e7, start, 1e7, 15000, none},
			{3005, none, 1e9 + 15e7, start, 1e7, 15000, none}, {3020, none, 1e9 + 15e7, start, 0, 15000, none}}},
		"no rate, and next to nothing used": {container, []step{
			{2990, none, 1e9, start, none, none, none}, {3005, none, 1e9 + 1000, start, 66, 15000, none},
			{3020, none, 1e9 + 1007, start, 0, 15000, none}}},
		"the same measurement again": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {3005, 100e6, 50e9 + 1.5e9, start, 100e6, 15000, none},
			{3005, 100e6, 50e9 + 1.5e9, start, 100e6, 15000, none}}},
		"after minutes the kubelet's rate is newer": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {3090, 300e6, 51e9, start, 300e6, none, none}}},
		"after minutes without a rate": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {3090, 0, 51e9, start, 1e7, 100000, none}}},
		"after an outage, without a rate": {container, []step{
			{2000, 100e6, 50e9, start, 100e6, none, none}, {2900, 0, 59e9, start, none, none, none}}},
		"the counter began anew": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {3005, 100e6, 1e9, start, 100e6, none, none}, {3020, 100e6, 2.5e9, start, 100e6, 15000, none}}},
		"the counter began anew, and the rate is 0": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {3005, 0, 1e9, start, none, none, none}}},
		"the clock was set back": {container, []step{
			{2990, 100e6, 50e9, start, 100e6, none, none}, {2980, 100e6, 51e9, start, 100e6, none, none}}},

		"first seen, long started": {container, []step{{3005, 100e6, 50e9, start, 100e6, none, none}}},
		"9 s old":                  {container, []step{{3009, 0, 9e8, 3000, none, none, none}}},
		"10 s old":                 {container, []step{{3010, 0, 1e9, 3000, 1e8, 10000, none}}},
		"14 s old":                 {container, []step{{3014, none, 14e8, 3000, 1e8, 14000, none}}},
		"15 s old, with a rate":    {container, []step{{3015, 1e8, 15e8, 3000, 1e8, 15000, none}}},
		"16 s old":                 {container, []step{{3016, 2e8, 16e8, 3000, 2e8, 16000, 1e8}}},
		"started in the future":    {container, []step{{3016, 2e8, 16e8, 3020, 2e8, none, none}}},
		"start not known": {container, []step{
			{3016, 2e8, 16e8, 0, 2e8, none, none}, {3031, 2e8, 46e8, 0, 2e8, 15000, none}}},
		"restarted since": {container, []step{
			{2990, 1e8, 50e9, start, 1e8, none, none}, {3016, none, 16e8, 3000, 1e8, 16000, none}, {3031, none, 46e8, 3000, 2e8, 15000, none}}},

		"a node whose start is always recent": {node, []step{
			{3005, 250e6, month, 2959, 250e6, none, none}, {3020, 250e6, month + 3.75e9, 2974, 250e6, 15000, none}}},
		"such a node without a rate": {node, []step{
			{3005, none, month, 2959, none, none, none}, {3020, none, month + 3.75e9, 2974, 250e6, 15000, none}}},
		"a pod whose sandbox was made anew": {pod, []step{
			{2990, 250e6, month, start, 250e6, none, none}, {3005, 250e6, month + 3.75e9, 2992, 250e6, 15000, none}}},
		"first seen after that": {pod, []step{
			{3005, 250e6, month, 2985, 250e6, none, none}, {3020, 250e6, month + 3.75e9, 2985, 250e6, 15000, none}}},
		"a container older than its start": {container, []step{
			{3005, 250e6, month, 2985, 250e6, none, none}, {3020, 250e6, month + 3.75e9, 2985, 250e6, 15000, none}}},
		"a sum that lacked a container": {pod, []step{
			{2990, 250e6, 50e9, start, 250e6, none, none}, {3015, 250e6, month, start, 250e6, none, none}}},
		"a job that has just ended": {container, []step{
			{2990, 900e6, 50e9, start, 900e6, none, none}, {3015, 1e6, 50e9 + 15e9, start, 1e6, 25000, 600e6}}},
	} {
		t.Run(name, func(t *testing.T) {
			ref, live, recalled := model.PodRef{Namespace: "shop", Name: "cart", UID: "u"}, RateWindow{}, RateWindow{}
			if c.of == node {
				ref = model.PodRef{}
			}
			for i, st := range c.steps {
				s := model.Sample{Start: st.start}
				if c.of == container {
					s.Name = "app"
				}
				s.Set(model.Measured, uint64(st.measured))
				s.Set(model.CPUTotal, uint64(st.total))
				if st.cpu != none {
					s.Set(model.CPU, uint64(st.cpu))
				}
				live.See(ref, &s)
				for m, want := range map[model.Metric]int64{model.CPU: st.want, model.CPUWindow: st.window, model.CPUMean: st.mean} {
					got, ok := s.Get(m)
					if ok != (want != none) || ok && int64(got) != want {
						t.Errorf("step %d: %v %d (present: %v), want %d", i, m, got, ok, want)
					}
				}
				// What is stored of it says the same to a reader.
				stored := s
				for _, m := range []model.Metric{model.CPUWindow, model.CPUMean} {
					stored.Unset(m)
				}
				if doubted := recalled.See(ref, &stored); doubted || stored != s {
					t.Errorf("step %d: read again it is %+v, was %+v; doubted: %v", i, stored, s, doubted)
				}
			}
		})
	}
}
