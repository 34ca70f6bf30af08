package deps

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// routesWithoutReport lists the routes that only render what another package of the aggregator returns.
var routesWithoutReport = map[string]string{"node": "fleet", "retention": "copies/inventory"}

// foldersWithoutRoute lists the other folders of aggregator/report. Package alerts serves routes of Prometheus' API, and the rest
// are readers that several reports share.
var foldersWithoutRoute = []string{"alerts", "current", "podlog", "trend"}

// routeNames returns the first segment of each route of /api/v1.
func routeNames() (names []string) {
	for _, route := range apiv1.Routes() {
		name, _, _ := strings.Cut(strings.TrimPrefix(route, "/api/v1/"), "/")
		names = append(names, name)
	}
	return slices.Compact(names)
}

func TestEachRouteHasItsPackage(t *testing.T) {
	g := load(t, false)
	for _, name := range routeNames() {
		want := "aggregator/report/" + name
		if other, isException := routesWithoutReport[name]; isException {
			want = "aggregator/" + other
		}
		if _, ok := g[module+want]; !ok {
			t.Errorf("/api/v1/%s has no package %s", name, want)
		}
	}
}

func TestReportsHaveTheNamesOfRoutes(t *testing.T) {
	entries, err := os.ReadDir("../../aggregator/report")
	if err != nil {
		t.Fatal(err)
	}
	known := slices.Concat(routeNames(), foldersWithoutRoute)
	for _, entry := range entries {
		if entry.IsDir() && !slices.Contains(known, entry.Name()) {
			t.Errorf("aggregator/report/%s has the name of no route", entry.Name())
		}
	}
}

func TestTheTableOfReportsHasEachRoute(t *testing.T) {
	table, err := os.ReadFile("../../aggregator/report/doc.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range routeNames() {
		if !strings.Contains(string(table), "//\t/"+name+" ") {
			t.Errorf("aggregator/report/doc.go lacks /%s", name)
		}
	}
}

// Handlers belong in pkg/apiv1 and aggregator/api.
func TestReportsDoNotImportHTTP(t *testing.T) {
	g := load(t, false)
	for _, folder := range []string{"aggregator/report", "aggregator/requests"} {
		for _, p := range g.below(folder) {
			for _, imported := range g[p] {
				if imported == "net/http" || under(imported, "github.com/gin-gonic/gin") {
					t.Errorf("%s imports %s", p, imported)
				}
			}
		}
	}
}
