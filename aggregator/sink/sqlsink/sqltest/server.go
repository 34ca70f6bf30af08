// Package sqltest runs real databases for tests, as an ordinary user.
package sqltest

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"
)

// Host is the address on which servers listen. Their root user has no password.
const Host = "127.0.0.1"

// startTimeout is how long a server may take to accept connections.
const startTimeout = 60 * time.Second

// ErrMissing means that the database is not installed. Tests that need it are skipped.
var ErrMissing = errors.New("no database to test with")

// A Server is a MariaDB or MySQL process with its own data directory.
type Server struct {
	Port int
	// Dir is the server's directory. Tests may add files, such as certificates.
	Dir string

	program string
	options []string // of this program alone
	cmd     *exec.Cmd
	output  bytes.Buffer
	as      *syscall.Credential // nil: this process's user
}

// MariaDB initializes a data directory, which takes a few seconds, and starts a server with
// the given arguments. The caller must call [Server.Close].
func MariaDB(args ...string) (*Server, error) {
	install, err := exec.LookPath("mariadb-install-db")
	if err != nil {
		return nil, fmt.Errorf("%w: apt-get install mariadb-server", ErrMissing)
	}
	s := &Server{program: "/usr/sbin/mariadbd", options: []string{"--innodb-log-file-size=8M"}} // not on every PATH
	if found, err := exec.LookPath("mariadbd"); err == nil {
		s.program = found
	}
	return s.install(args, install, "--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve")
}

// MySQL is like [MariaDB], but runs the mysqld that ROLLCALL_MYSQLD names, because the one
// on PATH may be MariaDB. Neither server has TLS unless the arguments enable it.
func MySQL(args ...string) (*Server, error) {
	program := os.Getenv("ROLLCALL_MYSQLD")
	if program == "" {
		return nil, fmt.Errorf("%w: set ROLLCALL_MYSQLD to the mysqld of a MySQL", ErrMissing)
	}
	s := &Server{program: program, options: []string{"--innodb-redo-log-capacity=32M", "--tls-version=", "--mysqlx=OFF", "--performance-schema=OFF"}}
	return s.install(args, program, "--initialize-insecure")
}

// install runs program to create the data directory, and starts the server.
func (s *Server) install(args []string, program string, options ...string) (*Server, error) {
	var err error
	if s.Dir, err = os.MkdirTemp("", "rollcall-sql-"); err != nil {
		return nil, err
	}
	if err := s.disown(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if out, err := s.command(program, options...).CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w: %s", program, err, out), s.Close())
	}
	s.Port = FreePort()
	if err := s.Start(args...); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// FreePort returns an unused port of Host, below the range of ephemeral ports.
func FreePort() int {
	for {
		port := 20_000 + rand.N(12_000)
		if l, err := net.Listen("tcp", net.JoinHostPort(Host, strconv.Itoa(port))); err == nil {
			_ = l.Close()
			return port
		}
	}
}

// disown selects the user nobody if this process is root, because the server refuses to run
// as root.
func (s *Server) disown() error {
	if os.Getuid() != 0 {
		return nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return err
	}
	uid, errUID := strconv.ParseUint(nobody.Uid, 10, 32)
	gid, errGID := strconv.ParseUint(nobody.Gid, 10, 32)
	s.as = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	return errors.Join(errUID, errGID, os.Chown(s.Dir, int(uid), int(gid)))
}

func (s *Server) command(program string, args ...string) *exec.Cmd {
	// nosync: data that a killed process has written survives without a sync.
	// tmpdir: a starting server deletes the temporary tables there, which crashes their
	// owner.
	common := []string{
		"--no-defaults", "--datadir=" + filepath.Join(s.Dir, "data"), "--tmpdir=" + s.Dir,
		"--innodb-buffer-pool-size=64M", "--innodb-flush-method=nosync",
	}
	cmd := exec.Command(program, slices.Concat(common, s.options, args)...)
	cmd.Dir = s.Dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.as}
	return cmd
}

// Start starts the server, for example after [Server.Kill], and waits until it accepts statements.
func (s *Server) Start(args ...string) error {
	s.output.Reset()
	s.cmd = s.command(s.program, append([]string{
		"--socket=" + filepath.Join(s.Dir, "socket"), "--port=" + strconv.Itoa(s.Port), "--bind-address=" + Host,
		"--default-time-zone=+05:45", // exposes code that does not use UTC
	}, args...)...)
	s.cmd.Stdout, s.cmd.Stderr = &s.output, &s.output
	if err := s.cmd.Start(); err != nil {
		return err
	}
	db := s.Open("")
	defer db.Close()
	for deadline := time.Now().Add(startTimeout); ; time.Sleep(20 * time.Millisecond) {
		err := checkReady(db)
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s does not respond: %w\n%s", s.program, err, &s.output)
		}
	}
}

// checkReady returns an error until the server accepts statements. A Galera node accepts connections before that.
func checkReady(db *sql.DB) error {
	_, err := db.Exec("DROP DATABASE IF EXISTS readiness")
	return err
}

// Open returns a handle for a database, as root and with times in UTC.
func (s *Server) Open(database string) *sql.DB {
	c := mysql.NewConfig()
	c.User, c.Net, c.Addr, c.DBName = "root", "tcp", net.JoinHostPort(Host, strconv.Itoa(s.Port)), database
	c.ParseTime = true
	c.Logger = &mysql.NopLogger{}
	c.Params = map[string]string{"time_zone": "'+00:00'"}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		panic(err) // the configuration is always valid
	}
	return sql.OpenDB(connector)
}

// Kill stops the server as a crash would.
func (s *Server) Kill() {
	if s.cmd != nil {
		_ = s.cmd.Process.Kill()
		_ = s.cmd.Wait() // it was killed
		s.cmd = nil
	}
}

// Close stops the server and removes its data.
func (s *Server) Close() error {
	s.Kill()
	return os.RemoveAll(s.Dir)
}
