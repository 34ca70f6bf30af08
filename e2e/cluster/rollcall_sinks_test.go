package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink/sqltest"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

// Stores are a database and a Prometheus beside the cluster.
type stores struct {
	database   *sqltest.Server
	prometheus *promtest.Server
}

// stores starts them, and creates the Secrets that docs/sql.md and docs/long-history.md name.
func (f *fleet) stores() *stores {
	f.Helper()
	database, err := sqltest.MariaDB("--bind-address=0.0.0.0")
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { f.close(database.Close) })
	const password = `it's "50 %" $HOME\n #1`
	db := database.Open("")
	defer db.Close()
	for _, statement := range []string{
		"CREATE DATABASE nodes",
		"CREATE USER rollcall IDENTIFIED BY '" + `it''s "50 %" $HOME\\n #1` + "'",
		"GRANT SELECT, INSERT, DELETE, CREATE, ALTER, DROP ON nodes.* TO rollcall",
	} {
		if _, err := db.ExecContext(f.Context(), statement); err != nil {
			f.Fatal(err)
		}
	}
	f.kubectl(nil, "create", "secret", "generic", "rollcall-database", "--namespace", rollcall,
		"--from-literal=DB_HOST="+cluster.HostAddress, "--from-literal=DB_PORT="+strconv.Itoa(database.Port),
		"--from-literal=DB_USER=rollcall", "--from-literal=DB_PASSWORD="+password)
	return &stores{database, f.startStore("19090")}
}

// startStore starts a Prometheus that receives remote write, and creates the Secret for it.
func (f *fleet) startStore(port string) *promtest.Server {
	f.Helper()
	prometheus, err := promtest.New(net.JoinHostPort(cluster.HostAddress, port), "storage: {tsdb: {out_of_order_time_window: 1d}}", "--web.enable-remote-write-receiver")
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { f.close(prometheus.Close) })
	f.kubectl(nil, "create", "secret", "generic", "rollcall-remote-write", "--namespace", rollcall,
		"--from-literal=REMOTE_WRITE_URL="+prometheus.URL+"/api/v1/write", "--from-literal=REMOTE_WRITE_LABELS=cluster=test")
	return prometheus
}

func (f *fleet) close(end func() error) {
	if err := end(); err != nil {
		f.Error(err)
	}
}

// filled waits until both have samples of every node.
func (f *fleet) filled(s *stores) {
	f.Helper()
	db := s.database.Open("nodes")
	defer db.Close()
	f.eventually("rows of all nodes", func(ctx context.Context) error {
		var nodes int
		err := db.QueryRowContext(ctx, "SELECT COUNT(DISTINCT node_name) FROM node_metrics").Scan(&nodes)
		if err == nil && nodes != len(f.c.Nodes) {
			err = fmt.Errorf("rows of %d", nodes)
		}
		return err
	})
	f.awaitInStore(s.prometheus, `count(node_cpu_usage_seconds_total{cluster="test"})`, len(f.c.Nodes))
}

// awaitInStore waits until a query in a store has one value.
func (f *fleet) awaitInStore(store *promtest.Server, query string, want int) {
	f.Helper()
	f.eventually(fmt.Sprint("in the store, ", query, " is ", want), func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, store.URL+"/api/v1/query?query="+url.QueryEscape(query), nil)
		if err != nil {
			return err
		}
		client := http.Client{Timeout: 3 * time.Second}
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var answer struct {
			Data struct{ Result []struct{ Value [2]any } }
		}
		if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
			return err
		}
		if r := answer.Data.Result; len(r) != 1 || r[0].Value[1] != strconv.Itoa(want) {
			return fmt.Errorf("it is %v", r)
		}
		return nil
	})
}
