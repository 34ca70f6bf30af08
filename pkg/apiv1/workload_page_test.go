package apiv1

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

// listedWorkloads is a source of fixed workloads.
type listedWorkloads struct{ all []Workload }

func (l *listedWorkloads) Select(context.Context, WorkloadRequest) (*WorkloadResult, error) {
	return &WorkloadResult{Workloads: slices.Clone(l.all)}, nil
}

func (l *listedWorkloads) get(query string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	New(Config{Resolution: 15 * time.Second, Workload: l}, &fake{}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/workload?"+query, nil))
	return w
}

func unusedBy(kind, name string, cpu, memory uint64) Workload {
	containers := []WorkloadContainer{{Name: "app", Unused: Amounts{CPU: cpu, Memory: memory}}}
	return Workload{Namespace: "shop", Kind: kind, Name: name, WorkloadPods: WorkloadPods{Containers: containers}}
}

func TestPagesOfWorkloads(t *testing.T) {
	all := []Workload{unusedBy("CronJob", "a", 1, 9), unusedBy("Job", "a", 5, 0), unusedBy("Job", "a-1", 5, 1), unusedBy("Job", "b", 7, 2)}
	for query, want := range map[string]string{
		"":                          "4: CronJob/a Job/a Job/a-1 Job/b;",
		"limit=1":                   "4: CronJob/a;3: Job/a;2: Job/a-1;1: Job/b;",
		"limit=2&sort=unusedCpu":    "4: Job/b Job/a;2: Job/a-1 CronJob/a;",
		"limit=3&sort=unusedMemory": "4: CronJob/a Job/b Job/a-1;1: Job/a;",
		"limit=2&q=shop/a":          "3: CronJob/a Job/a;1: Job/a-1;",
	} {
		source := &listedWorkloads{all: all}
		var got, next string
		for isLast := false; !isLast; isLast = next == "" {
			var page struct {
				Workloads []Workload
				Total     int
				Continue  string
			}
			w := source.get(query + "&continue=" + next)
			if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil || w.Code != http.StatusOK {
				t.Fatalf("%s: status %d: %s", query, w.Code, w.Body)
			}
			got += fmt.Sprint(page.Total, ":")
			for _, listed := range page.Workloads {
				got += " " + listed.Kind + "/" + listed.Name
			}
			got += ";"
			next = page.Continue
			if other := source.get("window=1h&continue=" + next); next != "" && other.Code != http.StatusBadRequest {
				t.Errorf("%s: another request accepts the token", query)
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}

func TestUnpagedWorkloadsAreWholeOrRefused(t *testing.T) {
	large := Workload{WorkloadPods: WorkloadPods{Containers: make([]WorkloadContainer, maxUnpagedContainers)}}
	source := &listedWorkloads{all: []Workload{unusedBy("Job", "a", 0, 0), large}}
	for _, query := range []string{"", "format=csv"} {
		if w := source.get(query); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), `"parameter":"limit"`) {
			t.Errorf("%q: status %d: %.300s", query, w.Code, w.Body)
		}
	}
	if w := source.get("limit=1"); w.Code != http.StatusOK {
		t.Errorf("a page has the status %d: %s", w.Code, w.Body)
	}
}
