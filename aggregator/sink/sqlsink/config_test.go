package sqlsink

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink/sqltest"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// configure returns a Config with settings, each a flag or NAME=VALUE of the environment.
func configure(t *testing.T, settings ...string) *Config {
	t.Helper()
	for _, name := range []string{"DB_HOST", "DB_PORT", "DB_USER", "DB_NAME", "DB_PASSWORD", "DB_PASSWORD_FILE", "METRICS_RESOLUTION_TIME"} {
		t.Setenv(name, "")
	}
	var flags []string
	for _, s := range settings {
		if name, value, _ := strings.Cut(s, "="); strings.HasPrefix(s, "--") {
			flags = append(flags, s)
		} else {
			t.Setenv(name, value)
		}
	}
	f, fs := &Config{}, pflag.NewFlagSet("", pflag.ContinueOnError)
	f.AddFlags(fs)
	if err := fs.Parse(flags); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestSettings(t *testing.T) {
	for _, c := range []struct {
		settings []string
		want     string // user, password and name
	}{
		{[]string{"DB_HOST=db\n", "DB_PORT=1\r\n", "DB_USER=\ufeffme\r\n", "DB_NAME=\"n\"", "DB_PASSWORD= pw \n", "METRICS_RESOLUTION_TIME=60\n"}, "me  pw  db:1/n"},
		{[]string{"DB_HOST=db:1", "DB_USER=me@server"}, "me@server  db:1/nodes"},
		{[]string{"DB_HOST=db:1", "DB_PORT=1", "DB_USER=me"}, "me  db:1/nodes"},
		{[]string{"DB_HOST=tcp://db/", "DB_PORT=1", "DB_USER=me"}, "me  db:1/nodes"},
		{[]string{"DB_HOST=fd00::1", "DB_USER=me"}, "me  [fd00::1]:3306/nodes"},
		{[]string{"DB_HOST=[fd00::1]", "DB_USER=me"}, "me  [fd00::1]:3306/nodes"},
		{[]string{"DB_HOST=[fd00::1]:1", "DB_USER=me"}, "me  [fd00::1]:1/nodes"},
		{[]string{"DB_HOST=jdbc:mariadb://db:1/n", "DB_USER=me", "DB_PASSWORD=pw"}, "me pw db:1/n"},
		{[]string{"DB_HOST=mysql://me:p%40w%3F@db:1/n\n"}, "me p@w? db:1/n"},
		{[]string{"DB_HOST=mysql+pymysql://me:12/#@:%w@db"}, "me 12/#@:%w db:3306/nodes"},
		{[]string{"DB_HOST=me:pw@db", "DB_USER=me", "DB_PASSWORD=pw"}, "me pw db:3306/nodes"},
	} {
		s, err := configure(t, c.settings...).resolve()
		if err != nil {
			t.Errorf("%q: %v", c.settings, err)
			continue
		}
		password, err := s.password(false)
		if got := s.User + " " + password + " " + s.name(); err != nil || got != c.want {
			t.Errorf("%q: got %q, %v; want %q", c.settings, got, err, c.want)
		}
	}
}

// TestInvalidSettings checks that the aggregator starts, and that its log and its debug page
// have the cause and no password.
func TestInvalidSettings(t *testing.T) {
	for setting, cause := range map[string]string{
		"DB_HOST=postgres://me:hunter2@db/n":         "only MariaDB and MySQL",
		"DB_HOST=mysql://me:hunter2@db?ssl=true":     "has parameters",
		"DB_HOST=jdbc:mysql://db?password=a@hunter2": "has parameters",
		"DB_HOST=me:hunter2@tcp(db:3306)/n":          "is not HOST",
		"DB_HOST=Server=db;Password=hunter2":         "is not HOST",
		"DB_HOST=db1,db2":                            "is not HOST",
		"DB_HOST=db:99999":                           "is not HOST",
		"DB_HOST=/run/mysqld/mysqld.sock":            "is not HOST",
		"DB_HOST=mysql://other:hunter2@db":           "--sql-user (DB_USER) differs",
		"DB_PORT=mysql://me:hunter2@db":              "not a port number",
		"DB_NAME=mysql://me:hunter2@db":              "is a URL",
		"DB_USER=":                                   "needs --sql-user",
		"METRICS_RESOLUTION_TIME=often":              "METRICS_RESOLUTION_TIME",
		"--sql-retention=1mo":                        "--sql-retention: ",
		"--sql-tls=true":                             "--sql-tls ",
	} {
		f := configure(t, "DB_HOST=db", "DB_USER=me", setting)
		var log strings.Builder
		sink := New(*f, Source{}, slog.New(slog.NewTextHandler(&log, nil)), nil)
		if sink == nil || len(sink.writers) != 0 {
			t.Fatalf("%s: sink %v, want one without writers", setting, sink)
		}
		page, err := json.Marshal(sink.Page().Data())
		if err != nil || !strings.Contains(string(page), cause) || !strings.Contains(log.String(), cause) {
			t.Errorf("%s: want %q in the page %s and the log %s", setting, cause, page, &log)
		}
		if all := fmt.Sprint(string(page), &log, cli.Settings(f.fs)); strings.Contains(all, "hunter2") {
			t.Errorf("%s: the password is shown: %s", setting, all)
		}
	}
}

// TestPasswordWithNewline logs in with DB_PASSWORD as echo writes it, whether or not the
// database's password has the newline.
func TestPasswordWithNewline(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		d.grant("ALL", "echo")
		s, err := configure(t, fmt.Sprintf("DB_HOST=mysql://echo@%s:%d/%s\n", sqltest.Host, d.on.Port, url.PathEscape(d.name)), "DB_PASSWORD="+password+"\n").resolve()
		if err != nil {
			t.Fatal(err)
		}
		w := newWriter(d, newFleet("a"), nodeMetrics)
		w.server = s
		w.must(t)
		d.exec(`ALTER USER echo IDENTIFIED BY 'pw\n'`)
		defer d.exec("DROP USER echo")
		t.Setenv("DB_PASSWORD", "pw\n")
		if err := w.write(t.Context()); !hasCode(err, codeAccessDenied) {
			t.Errorf("without the newline: %v", err)
		}
		w.must(t)
		w.must(t)
	})
}
