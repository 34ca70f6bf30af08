// Package promtest runs a real Prometheus for tests.
package promtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// startTimeout is how long a server may take to become ready.
const startTimeout = 2 * time.Minute

// ErrMissing is returned by [New] if Prometheus is not installed.
var ErrMissing = errors.New("prometheus is not installed: apt-get install --no-install-recommends prometheus")

// A Server is a Prometheus process with its own data directory.
type Server struct {
	// URL is its address, without a path.
	URL string

	args   []string
	dir    string
	cmd    *exec.Cmd
	stderr bytes.Buffer
}

// Run is like [New] for a test. It calls [testenv.Missing] if Prometheus is not
// installed, and closes the server when the test ends.
func Run(t testing.TB, address, config string, args ...string) *Server {
	t.Helper()
	testenv.OptionalProgram(t, "Prometheus")
	s, err := New(address, config, args...)
	if errors.Is(err, ErrMissing) {
		testenv.Missing(t, err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// New starts a Prometheus that listens on address, with a YAML configuration
// and additional arguments. The caller must call Close.
func New(address, config string, args ...string) (*Server, error) {
	if _, err := exec.LookPath("prometheus"); err != nil {
		return nil, ErrMissing
	}
	dir, err := os.MkdirTemp("", "rollcall-prometheus-")
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "prometheus.yml")
	s := &Server{URL: "http://" + address, dir: dir, args: append([]string{
		"--config.file=" + file, "--storage.tsdb.path=" + filepath.Join(dir, "data"), "--web.listen-address=" + address,
	}, args...)}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if err := s.Start(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Start restarts a stopped server with its data, and waits until it is ready.
func (s *Server) Start() error {
	s.stderr.Reset()
	s.cmd = exec.Command("prometheus", s.args...)
	s.cmd.Stderr = &s.stderr
	if err := s.cmd.Start(); err != nil {
		s.cmd = nil
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	for {
		err := s.ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("start Prometheus: %w", err), s.Stop())
		case <-time.After(50 * time.Millisecond): // polls another process, so the time is real
		}
	}
}

func (s *Server) ready(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+"/-/ready", nil)
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
}

// Stop stops the server and keeps its data. An error includes the server's log.
func (s *Server) Stop() error {
	if s.cmd == nil {
		return nil
	}
	cmd := s.cmd
	s.cmd = nil
	if err := errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
		return fmt.Errorf("stop Prometheus: %w\n%s", err, &s.stderr)
	}
	return nil
}

// Close stops the server and removes its data.
func (s *Server) Close() error { return errors.Join(s.Stop(), os.RemoveAll(s.dir)) }
