package container

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// pollInterval is how often the working set is read. The kernel keeps no peak of it.
const pollInterval = 20 * time.Millisecond

// A Usage is the resources that a container used during a measurement.
type Usage struct {
	// CPU is user and system time.
	CPU     time.Duration
	Elapsed time.Duration
	// Peak is the largest working set, in bytes.
	Peak int64
	// Written is the bytes written to disk. The kernel counts a whole page each time that one becomes dirty.
	Written int64
}

// Millicores returns the mean CPU usage.
func (u Usage) Millicores() float64 { return 1000 * u.CPU.Seconds() / u.Elapsed.Seconds() }

// Milliseconds returns the CPU time.
func (u Usage) Milliseconds() float64 { return 1000 * u.CPU.Seconds() }

// MiB returns the largest working set.
func (u Usage) MiB() float64 { return float64(u.Peak) / (1 << 20) }

// WrittenPerDay returns the writes in MB, scaled to a day.
func (u Usage) WrittenPerDay() float64 { return float64(u.Written) / 1e6 * 24 / u.Elapsed.Hours() }

// Measure calls work, and returns the usage of each container during the call.
func Measure(work func() error, containers ...*Container) (map[*Container]Usage, error) {
	usages := make([]Usage, len(containers))
	ctx, done := context.WithCancel(context.Background())
	defer done()
	var watchers errgroup.Group
	for i, c := range containers {
		before, err := c.usageSoFar()
		if err != nil {
			done()
			return nil, errors.Join(err, watchers.Wait())
		}
		began := time.Now()
		watchers.Go(func() error {
			peak, peakErr := c.peak(ctx)
			after, err := c.usageSoFar()
			usages[i] = Usage{CPU: after.CPU - before.CPU, Elapsed: time.Since(began), Peak: peak, Written: after.Written - before.Written}
			return errors.Join(peakErr, err)
		})
	}
	err := work()
	done()
	if err := errors.Join(err, watchers.Wait()); err != nil {
		return nil, err
	}
	result := make(map[*Container]Usage, len(containers))
	for i, c := range containers {
		result[c] = usages[i]
	}
	return result, nil
}

// usageSoFar returns the CPU time and the writes since the program started.
func (c *Container) usageSoFar() (Usage, error) {
	cpu, err := c.CPU()
	if err != nil {
		return Usage{}, err
	}
	written, err := readValue(fmt.Sprintf("/proc/%d/io", c.cmd.Process.Pid), "write_bytes:")
	return Usage{CPU: cpu, Written: written}, err
}

// Anonymous returns the container's anonymous memory in bytes, which the kernel cannot reclaim.
func (c *Container) Anonymous() (int64, error) {
	return c.cgroup.value("memory.stat", c.cgroup.anonymous)
}

// OOMKills returns the number of the container's processes that the kernel has killed for lack of
// memory. It must be called before [Container.Stop] or [Container.Kill].
func (c *Container) OOMKills() (int64, error) { return c.cgroup.value(c.cgroup.events, "oom_kill") }

// peak polls the working set until ctx is done, and returns the maximum.
func (c *Container) peak(ctx context.Context) (int64, error) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var peak int64
	for {
		last := ctx.Err() != nil
		now, err := c.cgroup.workingSet()
		peak = max(peak, now)
		if err != nil || last {
			return peak, err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// CPU returns the CPU time of the program so far. It reads the process's CPU clock, because
// /proc counts ticks of 10 ms, and an idle agent uses only a few of them per minute.
func (c *Container) CPU() (time.Duration, error) {
	if err := c.Err(); err != nil {
		return 0, err
	}
	// MAKE_PROCESS_CPUCLOCK(pid, CPUCLOCK_SCHED) in linux/posix-timers_types.h.
	clock := int32(^c.cmd.Process.Pid)<<3 | 2
	var t unix.Timespec
	if err := unix.ClockGettime(clock, &t); err != nil {
		return 0, fmt.Errorf("read the CPU clock of %s: %w", c.name, err)
	}
	return time.Duration(t.Nano()), nil
}
