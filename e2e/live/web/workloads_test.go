package web

import (
	"encoding/csv"
	"fmt"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// workloadOf is the workload that the fleet's API server has for a pod, by its name.
func workloadOf(pod string) string {
	return regexp.MustCompile(`-[0-9a-f]{8,10}-[0-9a-z]{5}$|-[0-9]+$`).ReplaceAllString(pod, "")
}

// testWorkloads compares what the page, the API and the CSV say of workloads with what the
// kubelets said of their pods.
func testWorkloads(b *tab, f *fleet) {
	address, from, to := past()
	truth := map[string][]uint64{} // memory in bytes, by workload and container
	for _, node := range []string{"node-1", "node-2", "node-3"} {
		for _, s := range f.truth(node, from, to) {
			for _, e := range s.Entities {
				if memory, ok := e.Values["memory"]; ok && e.Container != "" {
					of := e.Namespace + "/" + workloadOf(e.Pod) + "/" + e.Container
					truth[of] = append(truth[of], memory)
				}
			}
		}
	}
	var answer struct {
		Workloads []struct {
			Namespace, Name string
			Containers      []struct {
				Name     string
				Requests struct{ Memory uint64 }
				P95, Max struct{ Memory uint64 }
				Covered  float64
			}
		}
		Coverage struct{ Complete bool }
	}
	query := fmt.Sprintf("/api/v1/workload?start=%d&end=%d", from, to)
	f.do(http.MethodGet, f.page+query, &answer)
	if !answer.Coverage.Complete || len(answer.Workloads) == 0 {
		b.t.Fatalf("got %+v", answer)
	}
	containers := 0
	for _, w := range answer.Workloads {
		for _, c := range w.Containers {
			containers++
			of := w.Namespace + "/" + w.Name + "/" + c.Name
			used := slices.Sorted(slices.Values(truth[of]))
			if len(used) == 0 {
				b.t.Errorf("%s: no kubelet knows it", of)
				continue
			}
			p95 := used[int(math.Ceil(0.95*float64(len(used))))-1]
			if c.Max.Memory != used[len(used)-1] || c.P95.Memory < p95 || c.P95.Memory > p95+p95/64 || c.Requests.Memory != 64<<20 {
				b.t.Errorf("%s: %+v, want %d at most, and %d 95 %% of the time", of, c, used[len(used)-1], p95)
			}
		}
	}

	b.open(f.page + "/#/workloads" + address)
	await(b, `document.querySelector("#containers h2")?.innerText ?? ""`, fmt.Sprintf("%d containers", containers))
	if rows := eval[int](b, `(() => {
		for (let more; more = document.querySelector("main .more");) more.click();
		return document.querySelectorAll("#containers tbody tr").length;
	})()`); rows != containers {
		b.t.Errorf("%d rows, want %d", rows, containers)
	}
	eval[any](b, `URL.createObjectURL = file => { file.text().then(text => { window.csv = text; }); return "#/workloads`+address+`"; }; document.querySelector("#containers .csv").click()`)
	await(b, `typeof csv`, "string")
	table, err := csv.NewReader(strings.NewReader(eval[string](b, `csv`))).ReadAll()
	if err != nil || len(table) != containers+1 {
		b.t.Fatalf("%d lines, %v", len(table), err)
	}
	first := answer.Workloads[0]
	row := slices.IndexFunc(table, func(row []string) bool { return row[2] == first.Name && row[3] == first.Containers[0].Name })
	column := slices.Index(table[0], "memoryHighest")
	if row < 0 || table[row][column] != strconv.FormatUint(first.Containers[0].Max.Memory, 10) {
		b.t.Errorf("%q, want %+v", table, first)
	}
	checkPagesOfWorkloads(b, address, len(answer.Workloads), containers)
}

// checkPagesOfWorkloads opens Right-sizing with a page size that leaves one workload for a second page.
func checkPagesOfWorkloads(b *tab, address string, workloads, containers int) {
	eval[any](b, `location.hash = "#/events"`)
	await(b, `String(document.querySelector("#containers"))`, "null")
	eval[any](b, fmt.Sprintf(`(() => {
		window.plainFetch = window.fetch;
		window.fetch = (url, options) => plainFetch(String(url).replace("limit=10000", "limit=%d"), options);
		location.hash = %q;
	})()`, workloads-1, "#/workloads"+address))
	await(b, `document.querySelector("#unlisted button")?.innerText ?? ""`, "Load more workloads")
	eval[any](b, `window.fetch = plainFetch; null`)
	eval[any](b, `document.querySelector("#unlisted button").click()`)
	await(b, `document.querySelector("#unlisted").innerText.trim()`, "This view is no longer refreshed.")
	await(b, `document.querySelector("#containers h2").innerText`, fmt.Sprintf("%d containers", containers))
}
