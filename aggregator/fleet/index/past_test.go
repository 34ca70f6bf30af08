package index

import (
	"fmt"
	"testing"
)

// The size is a node's share in a cluster of 5000, and the pods are those of two weeks of daily rollouts.
func TestPastRarelyMatchesOtherPods(t *testing.T) {
	const pods, others = 14 * 110, 20_000
	p := NewPast(pods, 5000)
	p.Until = 100
	for i := range pods {
		p.Add(fmt.Sprint("team-", i%300), fmt.Sprint("pod-", i))
	}
	x := New(nil, []Node{{Name: "a", Listed: true, Through: 200, Past: p}}, nil)
	wrong := 0
	for i := range pods + others {
		found := len(x.Candidates(fmt.Sprint("team-", i%300), fmt.Sprint("pod-", i), 0))
		if i >= pods {
			wrong += found
		} else if found == 0 {
			t.Fatalf("pod %d is missing", i)
		}
	}
	if wrong > others/500 {
		t.Errorf("%d of %d other pods match, want at most 0.2 %%", wrong, others)
	}
}

func TestFiltersOnlyChooseCandidates(t *testing.T) {
	full := NewPast(0, 0)
	full.Until = 100
	for i := range 20_000 {
		full.Add("batch", fmt.Sprint("job-", i))
	}
	x := New(nil, []Node{{Name: "full", Past: full}, {Name: "unlisted", Past: Past{Until: 100, Unlisted: true}}, {Name: "new"}}, []string{"batch"})
	if x.Has("batch", "unknown") || !x.Has("batch", "") {
		t.Error("want only the namespace to be certain")
	}
	for namespace, want := range map[string]string{"batch": "[full unlisted]", "other": "[unlisted]"} {
		if got := fmt.Sprint(x.Uncertain(namespace, "unknown")); got != want {
			t.Errorf("%s: the uncertain nodes are %s, want %s", namespace, got, want)
		}
	}
}
