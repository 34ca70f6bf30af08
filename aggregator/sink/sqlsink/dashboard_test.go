package sqlsink

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink/sqltest"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// TestDashboard has each panel of the Grafana dashboard find rows, by way of the data source.
func TestDashboard(t *testing.T) {
	queries := dashboardQueries(t)
	onEach(t, func(t *testing.T, d *database) {
		f := newFleet("a", "b")
		f.pods = []model.PodRef{{Namespace: "shop", Name: "cart"}, {Namespace: "shop", Name: "till"}}
		newWriter(d, f, nodeMetrics).must(t)
		newWriter(d, f, podMetrics).must(t)
		grafana := d.grafana()
		for title, query := range queries {
			if n := len(grafana.read(query)); n < 2 { // one of each node, or of each pod
				t.Errorf("%s: %d rows:\n%s", title, n, query)
			}
		}
		if _, err := grafana.Exec("DELETE FROM node_metrics"); err == nil {
			t.Error("Grafana's user can delete rows")
		}
	})
}

// grafana returns the database as Grafana's data source connects to it, with a user who may
// do what docs/sql.md says.
func (d *database) grafana() *database {
	d.t.Helper()
	d.grant("SELECT", "grafana")
	environment := map[string]string{
		"ROLLCALL_SQL_URL": net.JoinHostPort(sqltest.Host, strconv.Itoa(d.on.Port)), "ROLLCALL_SQL_DATABASE": d.name,
		"ROLLCALL_SQL_USER": "grafana", "ROLLCALL_SQL_PASSWORD": password,
	}
	value := func(text string) string {
		return os.Expand(text, func(name string) string { return environment[name] })
	}
	text, err := os.ReadFile("../../../manifests/chart/files/sql-dashboard/datasource.yaml")
	if err != nil {
		d.t.Fatal(err)
	}
	var provisioned struct {
		Datasources []struct {
			URL, User      string
			JSONData       struct{ Database, Timezone string }
			SecureJSONData struct{ Password string }
		}
	}
	if err := yaml.Unmarshal(text, &provisioned); err != nil || len(provisioned.Datasources) != 1 {
		d.t.Fatal(provisioned, err)
	}
	source := provisioned.Datasources[0]
	c := mysql.NewConfig()
	c.Net, c.Addr, c.DBName = "tcp", value(source.URL), value(source.JSONData.Database)
	c.User, c.Passwd = value(source.User), value(source.SecureJSONData.Password)
	c.Params = map[string]string{"time_zone": "'" + source.JSONData.Timezone + "'"}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		d.t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	d.t.Cleanup(func() { _ = db.Close() })
	return &database{db, d.t, d.on, d.name}
}

// dashboardQueries returns the query of each panel, as Grafana sends it.
func dashboardQueries(t *testing.T) map[string]string {
	text, err := os.ReadFile("../../../manifests/chart/files/sql-dashboard/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ RawSQL string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	group, filter := regexp.MustCompile(`\$__timeGroupAlias\((\S+), \$__interval\)`), regexp.MustCompile(`\$__timeFilter\((\S+?)\)`)
	queries := map[string]string{}
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			query := group.ReplaceAllString(target.RawSQL, `UNIX_TIMESTAMP($1) DIV 15 * 15 AS "time"`)
			queries[p.Title] = filter.ReplaceAllString(query, fmt.Sprintf("$1 BETWEEN FROM_UNIXTIME(%d) AND FROM_UNIXTIME(%d)", time.Now().Unix()-1800, time.Now().Unix()))
		}
	}
	if len(queries) == 0 {
		t.Error("no panels")
	}
	return queries
}
