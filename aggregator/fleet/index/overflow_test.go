package index

import (
	"fmt"
	"testing"
)

func TestOverflow(t *testing.T) {
	const day = 86400
	pod := func(i int) Change {
		return Change{Namespace: fmt.Sprint("team-", i%100), Location: Location{Pod: fmt.Sprint("job-", i)}}
	}
	var o Overflow
	const pods = 1200 // over four days
	now := int64(10 * day)
	for i := range pods {
		now += 4 * day / pods
		o = o.With([]Change{pod(i)}, now, day)
	}
	x := New(nil, []Node{{Name: "a", Listed: true, Through: now, Overflow: o}}, nil)
	count := func(first, end int, from int64) (found int) {
		for i := first; i < end; i++ {
			found += len(x.Candidates(pod(i).Namespace, pod(i).Pod, from))
		}
		return found
	}
	if got := count(pods*3/4, pods, 0); got != pods/4 {
		t.Errorf("found %d of the last day's %d pods", got, pods/4)
	}
	if got := count(0, pods/4, 0) + count(pods, 2*pods, 0); got > 5 {
		t.Errorf("found %d expired or unknown pods", got)
	}
	if got := count(0, pods, now); got != 0 {
		t.Errorf("found %d pods after their end", got)
	}
	if len(x.Uncertain("team-7", "")) != 1 || len(x.Without(func(string) bool { return false }, 0)) != 0 {
		t.Error("the node is ruled out for a namespace")
	}
	if o = o.With(nil, now+day+1, day); o.current != nil || o.previous != nil {
		t.Error("the filters have not expired")
	}
}
