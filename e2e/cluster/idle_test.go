package main

import (
	"context"
	"fmt"
	"time"
)

const (
	// maxWakeUps limits the wake-ups of an idle process in a slot. Gossip and other work cause about 30, and one work
	// queue of client-go would add as many.
	maxWakeUps = 50
	// shortestSleep separates two wake-ups. Within one, the runtime's threads switch more often on a busy machine.
	shortestSleep = 20 * time.Millisecond
)

// sleepsWhileIdle checks that agents and aggregators have a slot with few wake-ups. These are most of their cost in a small cluster.
func (f *fleet) sleepsWhileIdle() {
	in := installation{namespace: rollcall}
	aggregator, agent := in.programs(len(f.c.Nodes))
	programs := []program{aggregator, agent}
	m := newMeter(f.T, []system{{programs: programs}})
	f.eventually("all processes sleep", func(context.Context) error {
		counts := m.countWakeUps(slot)
		for _, program := range programs {
			for _, p := range m.processes[program] {
				f.Logf("%s woke %d times in %v", program.name, counts[p], slot)
				if counts[p] == 0 || counts[p] > maxWakeUps {
					return fmt.Errorf("%s woke %d times, want up to %d", program.name, counts[p], maxWakeUps)
				}
			}
		}
		return nil
	})
	f.prints("curl --silent http://"+f.aggregator().Status.PodIP+":9812/metrics", "go_sched_gomaxprocs_threads 1\n")
}

// countWakeUps returns how often each process has run, in steps of [shortestSleep]. Work that spans two steps counts once.
func (m *meter) countWakeUps(d time.Duration) map[*process]int {
	m.read()
	counts := map[*process]int{}
	counted := map[*process]bool{} // in the last step
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(shortestSleep) {
		for program, processes := range m.processes {
			for _, p := range processes {
				now := m.cpuClock(program, p.pid)
				counted[p] = now != p.last && !counted[p]
				if counted[p] {
					counts[p]++
				}
				p.last = now
			}
		}
	}
	return counts
}
