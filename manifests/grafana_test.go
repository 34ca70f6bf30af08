package manifests

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// TestGrafana checks that dashboards have only what Grafana knows, and that they are told
// apart.
func TestGrafana(t *testing.T) {
	known := cog.NewRuntime()
	known.RegisterDataqueryVariant(prometheus.VariantConfig())
	known.RegisterPanelcfgVariant(stat.VariantConfig())
	known.RegisterPanelcfgVariant(table.VariantConfig())
	known.RegisterPanelcfgVariant(timeseries.VariantConfig())
	files, err := filepath.Glob("chart/files/*/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	uids := map[string]bool{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var d dashboard.Dashboard                                                //nolint:staticcheck // the form that all versions of Grafana load
		if err := d.UnmarshalJSONStrict(text); err != nil && err.Error() != "" { // an empty one is none
			t.Errorf("%s: %v", file, err)
			continue
		}
		if d.Uid == nil || uids[*d.Uid] {
			t.Errorf("%s has no uid of its own", file)
			continue
		}
		uids[*d.Uid] = true
	}
}

// dataSource returns the data source that the objects provision.
func dataSource(t *testing.T, all objects) any {
	t.Helper()
	file := field(all["ConfigMap rollcall/rollcall-grafana-datasource"], "data", "rollcall.yaml").(string)
	return read(t, file)["datasources"].([]any)[0]
}

func TestGrafanaInterval_Slow(t *testing.T) {
	t.Parallel()
	for scrape, want := range map[string]string{
		"{interval: 1m}":                  "15s",
		"{enabled: true}":                 "30s",
		"{enabled: true, interval: null}": "30s",
		"{enabled: true, interval: 1m}":   "1m",
	} {
		source := dataSource(t, rendered(t, switches["grafana"]+"\nscrape: "+scrape))
		if got := field(source, "jsonData", "timeInterval"); got != want {
			t.Errorf("%s: the interval is %v, want %s", scrape, got, want)
		}
	}
	for _, scrape := range []string{"scrape", "scrape-two-weeks"} {
		got := dataSource(t, parse(t, kustomize(t, "grafana "+scrape)))
		want := dataSource(t, rendered(t, switches["grafana"]+"\n"+switches[scrape]))
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the data source is %v, and in the chart %v", scrape, got, want)
		}
	}
}

func TestGrafanaNamespace_Slow(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		grafana, namespace string
		configMaps         int
		admitted           bool
	}{
		{"{enabled: true}", "rollcall", 4, false},
		{"{enabled: true, namespace: graphs}", "graphs", 4, true},
		{"{namespace: graphs}", "graphs", 2, false},
	} {
		all := rendered(t, switches["sql-dashboard"]+"\ngrafana: "+tt.grafana)
		configMaps := 0
		for _, name := range []string{"grafana-datasource", "grafana-dashboards", "sql-datasource", "sql-dashboard"} {
			if all["ConfigMap "+tt.namespace+"/rollcall-"+name] != nil {
				configMaps++
			}
		}
		policy := text(t, all["NetworkPolicy rollcall/rollcall-api"])
		admitted := strings.Contains(policy, "kubernetes.io/metadata.name: "+tt.namespace)
		if configMaps != tt.configMaps || admitted != tt.admitted {
			t.Errorf("%+v: got %d ConfigMaps and the policy\n%s", tt, configMaps, policy)
		}
	}
}

// The values for Grafana's chart repeat the settings of our chart's data source.
func TestGrafanaValuesMatchRecipe_Slow(t *testing.T) {
	t.Parallel()
	values := read(t, readRecipe(t, "grafana-values.yaml"))
	got := field(values, "datasources", "default.yaml", "datasources").([]any)[0]
	want := dataSource(t, rendered(t, readRecipe(t, "values-replace.yaml")))
	for _, name := range []string{"type", "access", "url", "jsonData"} {
		if !reflect.DeepEqual(field(got, name), field(want, name)) {
			t.Errorf("%s is %v, want %v", name, field(got, name), field(want, name))
		}
	}
}
