package web

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// testRestarts looks at the pods in which the kubelet said that a container started again. In
// 18 minutes, those of all pods called leaky do.
func testRestarts(b *tab, f *fleet) {
	to := time.Now().Unix()/resolution*resolution - 4*resolution
	from := to - 18*60
	starts := map[[2]string][]int64{} // by pod and container, each once
	ended := map[[2]string]int64{}    // the last slot of the first start
	for _, s := range f.truth("node-1", from, to) {
		for _, e := range s.Entities {
			of := [2]string{e.Pod, e.Container}
			if e.Container != "" && e.Namespace == "batch" && !slices.Contains(starts[of], e.Start) {
				starts[of] = append(starts[of], e.Start)
			}
			if len(starts[of]) == 1 {
				ended[of] = s.Slot
			}
		}
	}
	maps.DeleteFunc(starts, func(_ [2]string, all []int64) bool { return len(all) < 2 })
	if len(starts) == 0 {
		b.t.Fatal("no container started again")
	}
	for of, all := range starts {
		for _, from := range []int64{from, ended[of]} {
			b.open(f.page + "/#/pod/batch/" + of[0] + "?start=" + strconv.FormatInt(from, 10) + "&end=" + strconv.FormatInt(to, 10))
			row := b.rows()[of[1]]
			last := time.Unix(all[len(all)-1], 0).Format("15:04")
			if !strings.HasSuffix(row["started"], last) || !strings.HasPrefix(row["restarts"], strconv.Itoa(len(all)-1)+", last ") || !strings.Contains(row["restarts"], last) {
				b.t.Errorf("from %d on, %s of %s started at %v: %q", from, of[1], of[0], all, row)
			}
		}
	}
}
