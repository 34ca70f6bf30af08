package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
)

// measureDelays reports how late each installation shows values, an alert and the loss of a node. Less CPU time
// must not come from longer delays. The cluster lacks a node afterwards.
func (s *stack) measureDelays() {
	header := []string{"delay, s"}
	for _, in := range s.installations {
		header = append(header, in.namespace)
	}
	rows := [][]string{header, s.delayRow("median age in metrics.k8s.io", s.medianAge)}

	created := time.Now()
	s.kubectl(nil, "run", "leak", "--namespace="+healthyNamespace, "--image="+build.WorkloadImage, "--override-type=strategic",
		`--overrides={"spec":{"containers":[{"name":"leak","resources":{"limits":{"memory":"32Mi"}}}]}}`,
		"--", "leak", "--after=1s", "--marker=/dev/shm/leaked")
	rows = append(rows, s.delayRow("from a leaking pod to its alert", func(in *installation) time.Duration {
		return s.timeUntil(created, func() bool { return len(in.hook.named("ContainerOOMKilled")) > 0 })
	}))

	node := s.spare()
	survivor := func(in *installation) string {
		i := slices.IndexFunc(in.aggregators, func(p corev1.Pod) bool { return p.Spec.NodeName != node.Name })
		return "http://" + in.aggregators[i].Status.PodIP + ":8000"
	}
	for _, in := range s.installations {
		s.present(survivor(in), "node_memory_working_set_bytes") // Each then has this slot's snapshot.
	}
	if err := node.CutNetwork(s.Context()); err != nil {
		s.Fatal(err)
	}
	died := time.Now()
	replaced := make(chan []string)
	go func() {
		replaced <- s.delayRow("until a copy replaces a dead node", func(in *installation) time.Duration {
			return s.timeUntil(died, func() bool {
				r, err := queryAt(s.Context(), survivor(in)+"/strict", "node_memory_working_set_bytes", died.Add(-time.Minute))
				return err == nil && len(r.Data.Result) == len(s.c.Nodes)
			})
		})
	}()
	named := s.delayRow("until a query of the present names it", func(in *installation) time.Duration {
		return s.timeUntil(died, func() bool {
			r, err := queryAt(s.Context(), survivor(in), "node_memory_working_set_bytes", time.Now())
			return err == nil && strings.Contains(strings.Join(r.Warnings, " "), node.Name)
		})
	})
	s.addTable(append(rows, <-replaced, named))
}

// delayRow measures all installations at the same time.
func (s *stack) delayRow(name string, measure func(*installation) time.Duration) []string {
	cells := make([]string, len(s.installations))
	var all sync.WaitGroup
	for i, in := range s.installations {
		all.Go(func() { cells[i] = fmt.Sprintf("%.1f", measure(in).Seconds()) })
	}
	all.Wait()
	return append([]string{name}, cells...)
}

// timeUntil polls a condition, and returns the time from began until it holds.
func (s *stack) timeUntil(began time.Time, holds func() bool) time.Duration {
	s.Helper()
	for !holds() {
		if time.Since(began) > patience {
			s.Errorf("the condition does not hold after %v", patience)
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(began)
}

// medianAge lists all nodes and pods once a second for two slots.
func (s *stack) medianAge(in *installation) time.Duration {
	b := newBook(false)
	for range 2 * slot / time.Second {
		if err := b.ask(s.Context(), in.metrics); err != nil || len(b.ages) == 0 {
			s.Errorf("%s returns no values: %v", in.namespace, err)
			return 0
		}
		time.Sleep(time.Second)
	}
	slices.Sort(b.ages)
	return b.ages[len(b.ages)/2]
}
