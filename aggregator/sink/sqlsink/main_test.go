package sqlsink

import (
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink/sqltest"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// A server is one of all tests, which starts with the first one that needs it.
type server struct {
	name string
	new  func(...string) (*sqltest.Server, error)

	*sqltest.Server
	start sync.Once
	err   error
}

var servers = []*server{{name: "MariaDB", new: sqltest.MariaDB}, {name: "MySQL", new: sqltest.MySQL}}

func TestMain(m *testing.M) {
	code := m.Run()
	for _, s := range servers {
		if s.Server == nil {
			continue
		}
		if err := s.Close(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = max(code, 1)
		}
	}
	if err := goleak.Find(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

// password is that of the tests' user, with what escaping may get wrong.
const password = `p@ss:w/or?d#%41&='"\` + "`$ \t;--é€😀"

// A database is a new one on the server, with a user who may do what docs/sql.md says.
type database struct {
	*sql.DB
	t    testing.TB
	on   *server
	name string
}

// onEach runs a test with a database on each of the servers.
func onEach(t *testing.T, test func(*testing.T, *database)) {
	for _, s := range servers {
		t.Run(s.name, func(t *testing.T) { test(t, newDatabase(t, s)) })
	}
}

func newDatabase(t testing.TB, on *server) *database {
	t.Helper()
	testenv.OptionalProgram(t, "a database")
	on.start.Do(func() { on.Server, on.err = on.new() })
	if errors.Is(on.err, sqltest.ErrMissing) {
		testenv.Missing(t, on.err)
	}
	if on.err != nil {
		t.Fatal(on.err)
	}
	name := strings.ToLower(t.Name())
	root := on.Open("")
	t.Cleanup(func() { _ = root.Close() })
	d := &database{root, t, on, name}
	d.exec("DROP DATABASE IF EXISTS " + quote(name)) // benchmarks run several times
	d.exec("CREATE DATABASE " + quote(name))
	d.grant("SELECT, INSERT, DELETE, CREATE, ALTER, DROP", "rollcall")
	_ = root.Close()
	d.DB = on.Open(name)
	t.Cleanup(func() { _ = d.Close() })
	return d
}

// grant gives rights to a user with the password.
func (d *database) grant(rights, user string) {
	d.t.Helper()
	d.exec("CREATE USER IF NOT EXISTS " + user + " IDENTIFIED BY '" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(password) + "'")
	d.exec("GRANT " + rights + " ON " + quote(d.name) + ".* TO " + user)
}

func (d *database) exec(statement string, args ...any) {
	d.t.Helper()
	if _, err := d.Exec(statement, args...); err != nil {
		d.t.Fatalf("%s: %v", statement, err)
	}
}

// read returns rows as texts, each with spaces between its values.
func (d *database) read(query string, args ...any) []string {
	d.t.Helper()
	rows, err := d.Query(query, args...)
	if err != nil {
		d.t.Fatalf("%s: %v", query, err)
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		d.t.Fatal(err)
	}
	var all []string
	for rows.Next() {
		values, into := make([]sql.NullString, len(columns)), make([]any, len(columns))
		for i := range values {
			into[i] = &values[i]
		}
		if err := rows.Scan(into...); err != nil {
			d.t.Fatal(err)
		}
		texts := make([]string, len(values))
		for i, v := range values {
			if texts[i] = v.String; !v.Valid {
				texts[i] = "NULL"
			}
		}
		all = append(all, strings.Join(texts, " "))
	}
	if err := rows.Err(); err != nil {
		d.t.Fatal(err)
	}
	return all
}

// server says how the sink connects.
func (d *database) server() *Server {
	file := d.t.TempDir() + "/password"
	if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return &Server{Host: sqltest.Host, Port: strconv.Itoa(d.on.Port), User: "rollcall", Database: d.name, PasswordFile: file}
}

// A logged writer keeps its log.
type logged struct {
	*writer
	said *strings.Builder
}

// newWriter makes a writer of a table as an aggregator has it.
func newWriter(d *database, f *fleet, t *table) logged {
	var said strings.Builder
	p := pace{slot: 15}
	return logged{&writer{
		table: t, server: d.server(), fleet: f, timeout: time.Second, pace: p, expiry: expiry{retention: 30 * time.Minute},
		log:     obs.NewTransitionLog(slog.New(slog.NewTextHandler(&said, nil)), t.name),
		metrics: newMetrics(prometheus.NewRegistry()), progress: progress{p, map[string]*gap{}},
	}, &said}
}

// must does the work of a slot.
func (w logged) must(t *testing.T) {
	t.Helper()
	if err := w.write(t.Context()); err != nil {
		t.Fatal(err)
	}
}
