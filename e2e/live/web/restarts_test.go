package web

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// testRestarts checks the containers that the kubelet reported with a new start time. In 18
// minutes, one pod of each node has such a container.
func testRestarts(b *tab, f *fleet) {
	to := time.Now().Unix()/resolution*resolution - 4*resolution
	from := to - 18*60
	type container struct{ namespace, pod, name string }
	starts := map[container][]int64{} // each once
	ended := map[container]int64{}    // the last slot of the first start
	uids := map[container]string{}
	for _, s := range f.truth("node-1", from, to) {
		for _, e := range s.Entities {
			of := container{e.Namespace, e.Pod, e.Container}
			if uids[of] != e.UID { // a new pod of the same name is not a restart
				uids[of], starts[of] = e.UID, nil
			}
			if e.Container != "" && !slices.Contains(starts[of], e.Start) {
				starts[of] = append(starts[of], e.Start)
			}
			if len(starts[of]) == 1 {
				ended[of] = s.Slot
			}
		}
	}
	maps.DeleteFunc(starts, func(_ container, all []int64) bool { return len(all) < 2 })
	if len(starts) == 0 {
		b.t.Fatal("no container started again")
	}
	for of, all := range starts {
		for _, from := range []int64{from, ended[of]} {
			path := fmt.Sprintf("pod/%s/%s?start=%d&end=%d", of.namespace, of.pod, from, to)
			// Kubernetes also counts the restarts before the period.
			var response struct {
				Pods []struct {
					Containers []struct {
						Name     string
						Restarts int
					}
				}
			}
			f.do(http.MethodGet, f.page+"/api/v1/"+path, &response)
			var restarts int
			for _, c := range response.Pods[0].Containers {
				if c.Name == of.name {
					restarts = c.Restarts
				}
			}
			b.open(f.page + "/#/" + path)
			row := b.rows()[of.name]
			last := time.Unix(all[len(all)-1], 0).Format("15:04")
			if restarts < len(all)-1 || !strings.HasSuffix(row["started"], last) ||
				!strings.HasPrefix(row["restarts"], fmt.Sprint(restarts, ", last ")) || !strings.Contains(row["restarts"], last) {
				b.t.Errorf("from %d on, %v started at %v, and the API has %d restarts: %q", from, of, all, restarts, row)
			}
		}
	}
}
