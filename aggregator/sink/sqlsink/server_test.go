package sqlsink

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink/sqltest"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
)

// TestRemedies: whoever reads /debug/sinks hears what to do about what users get wrong.
func TestRemedies(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		f := newFleet("a")
		w := newWriter(d, f, nodeMetrics)
		right := *w.server
		for name, c := range map[string]struct {
			wrong func(*Server)
			want  string
		}{
			"password":       {func(s *Server) { s.PasswordFile = os.DevNull }, "the password is read again"},
			"no file":        {func(s *Server) { s.PasswordFile = "/nowhere" }, "--sql-password-file"},
			"database":       {func(s *Server) { s.Database = "nowhere" }, "Grant"},
			"port":           {func(s *Server) { s.Port = "1" }, "Check that the database is running"},
			"no certificate": {func(s *Server) { s.TLS = tlsVerify }, "--sql-tls=off"},
		} {
			t.Run(name, func(t *testing.T) {
				s := right
				c.wrong(&s)
				w.server = &s
				w.log.Set(w.write(t.Context()))
				p := Sink{writers: []*writer{w.writer}}
				if problems := p.data().(sinksPage).Problems; len(problems) != 1 || !strings.Contains(problems[0], c.want) || strings.Contains(problems[0], password) {
					t.Errorf("%q, want %q", problems, c.want)
				}
			})
		}
		w.server = &right
		w.must(t)
		w.log.Set(nil)
		p := Sink{writers: []*writer{w.writer}}
		if s := p.data().(sinksPage); len(s.Problems) != 0 || s.Tables[0].Newest.Unix() != f.slot {
			t.Errorf("%+v", s)
		}
	})
}

// TestSilentServer: one that accepts connections and says nothing is given up.
func TestSilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer server.Close()
		w := writer{server: &Server{Host: sqltest.Host, User: "rollcall", dial: func(context.Context, string, string) (net.Conn, error) { return client, nil }}, table: nodeMetrics}
		began := time.Now()
		if err := w.write(t.Context()); !errors.Is(err, errTimeout) || remedy(err) == "" || time.Since(began) != statementTimeout {
			t.Errorf("after %v: %v: %s", time.Since(began), err, remedy(err))
		}
	})
}

// TestTLS: the server's certificate is verified if that is asked for.
func TestTLS(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		f := newFleet("a")
		dir := d.on.Dir // the server can read it
		ca, err := identitytest.New(dir)
		if err != nil {
			t.Fatal(err)
		}
		files, err := ca.IssueServer("mariadb", net.ParseIP(sqltest.Host))
		if err != nil {
			t.Fatal(err)
		}
		other, err := identitytest.New(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range []string{files.Cert, files.Key, ca.CA()} {
			if err := os.Chmod(file, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		d.on.Kill()
		if err := d.on.Start("--tls-version=TLSv1.2,TLSv1.3", "--ssl-ca="+ca.CA(), "--ssl-cert="+files.Cert, "--ssl-key="+files.Key); err != nil {
			t.Fatal(err)
		}
		d.exec("ALTER USER rollcall REQUIRE SSL")
		defer d.exec("ALTER USER rollcall REQUIRE NONE")
		w := newWriter(d, f, nodeMetrics)
		right := *w.server
		for _, c := range []struct {
			tls, ca, want string // in the error; empty: there is none
		}{
			{tlsPreferred, "", ""},
			{tlsVerify, ca.CA(), ""},
			{tlsVerify, other.CA(), "certificate"},
			{tlsVerify, filepath.Join(dir, "nowhere"), "--sql-tls-ca-file"},
			{tlsOff, "", "Access denied"},
		} {
			s := right
			s.TLS, s.CAFile = c.tls, c.ca
			w.server = &s
			err := w.write(t.Context())
			if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
				t.Errorf("--sql-tls=%s --sql-tls-ca-file=%s: %v, want %q", c.tls, c.ca, err, c.want)
			}
		}
	})
}

// TestServerValidate names the flags that are wrong.
func TestServerValidate(t *testing.T) {
	for name, c := range map[string]struct {
		server Server
		want   []string
	}{
		"right": {Server{Host: "db", Port: "3306", User: "u"}, nil},
		// What Kubernetes sets for a Service of the name db.
		"port of a Service": {Server{Host: "db", Port: "tcp://10.0.0.1:3306", User: "u"}, []string{"--sql-port"}},
		"nothing else":      {Server{Host: "db", TLS: "yes", CAFile: "ca"}, []string{"--sql-port", "--sql-user", "--sql-tls ", "--sql-tls-ca-file"}},
	} {
		var lines []string
		if err := c.server.validate(); err != nil {
			lines = strings.Split(err.Error(), "\n")
		}
		if !slices.EqualFunc(lines, c.want, strings.Contains) {
			t.Errorf("%s: %q, want %q", name, lines, c.want)
		}
	}
}
