// Package container runs a program in a memory cgroup of its own, and measures it as the kubelet
// measures a container: by CPU time and working set. It needs Linux and root.
package container

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// A Config describes a container.
type Config struct {
	// Dir is the container's own directory. It receives a copy of the program and its output,
	// and may hold its data.
	Dir       string
	Program   string
	Args, Env []string
	// MemoryLimit is in bytes. Zero means no limit.
	MemoryLimit int64
}

// A Container is a running program.
type Container struct {
	name   string
	log    string
	cgroup cgroup
	cmd    *exec.Cmd
	exited chan struct{}
}

// Start starts a container. The caller must call [Container.Stop] or [Container.Kill].
//
// The kernel charges a cached page to the first cgroup that reads it. Start therefore copies
// the program and evicts cfg.Dir from the page cache, as if the container had a node to itself.
func Start(cfg Config) (*Container, error) {
	c := &Container{name: filepath.Base(cfg.Dir), log: filepath.Join(cfg.Dir, "log"), exited: make(chan struct{})}
	program := filepath.Join(cfg.Dir, "program")
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, err
	}
	// A copy by this process could leak its descriptor into a concurrent fork, and exec
	// would then fail with ETXTBSY.
	if out, err := exec.Command("cp", cfg.Program, program).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("copy %s: %w: %s", cfg.Program, err, out)
	}
	if err := evict(cfg.Dir); err != nil {
		return nil, fmt.Errorf("evict %s from the page cache: %w", cfg.Dir, err)
	}
	log, err := os.Create(c.log)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	if c.cgroup, err = newCgroup(cfg.MemoryLimit); err != nil {
		return nil, fmt.Errorf("create a memory cgroup, which needs root: %w", err)
	}
	c.cmd = exec.Command("sh", append([]string{"-c", `echo $$ >"$0" && exec "$@"`, c.cgroup.procs(), program}, cfg.Args...)...)
	c.cmd.Env = append([]string{}, cfg.Env...) // An inherited GOGC would change the result.
	c.cmd.Stdout, c.cmd.Stderr = log, log
	if err := c.cmd.Start(); err != nil {
		return nil, errors.Join(err, c.cgroup.remove())
	}
	go func() {
		defer close(c.exited)
		_ = c.cmd.Wait() // Err reports the state.
	}()
	return c, nil
}

// Err returns an error with the end of the program's output if it has exited, and nil otherwise.
func (c *Container) Err() error {
	select {
	case <-c.exited:
		out, _ := os.ReadFile(c.log)
		return fmt.Errorf("%s exited (%v): %s", c.name, c.cmd.ProcessState, out[max(0, len(out)-2000):])
	default:
		return nil
	}
}

// Stop sends SIGTERM and waits for the program to exit. It may be called more than once.
func (c *Container) Stop() error { return c.end(syscall.SIGTERM) }

// Kill is like [Container.Stop], but sends SIGKILL.
func (c *Container) Kill() error { return c.end(syscall.SIGKILL) }

func (c *Container) end(signal syscall.Signal) error {
	if err := c.cmd.Process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", c.name, err)
	}
	<-c.exited
	return c.cgroup.remove()
}

// evict drops the files below dir from the page cache.
func evict(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		// Only clean pages can be dropped.
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
	})
}
