package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// leakLimitText marks a search for leaks that has found more candidates than it checks. That is no failure, because
// many simulated pods share a recording whose memory grows.
const leakLimitText = "pods that grow fastest"

// A checker checks that the results of an aggregator are complete, except for the nodes that have left.
type checker struct {
	cluster    *cluster
	aggregator *pod
	// settled is when the aggregator was ready. It has no earlier states of the objects without a node.
	settled time.Time
}

// A check is a request, with the validation of its response.
type check struct {
	name string
	run  func(context.Context) error
}

// firstView returns the requests below /api/v1 with which the page shows the last hour of a cluster.
func firstView(nodes int) []string {
	// The page takes the shortest step that gives at most 60,000 points for all nodes.
	nodeStep := 300
	for _, step := range []int{120, 60, 30} {
		if nodes*3600/step <= 60_000 {
			nodeStep = step
		}
	}
	return []string{
		"problem",
		"node?latest=true",
		"top/namespaces?window=3585&step=30&sort=memory&by=peak&limit=1000&p95=means",
		fmt.Sprintf("top/nodes?window=3600&step=%d&limit=0", nodeStep),
		"node?window=120&step=60&metrics=measured,psiCpuSome,psiMemorySome,psiIoSome",
		"event?window=3600&limit=1000",
	}
}

// run runs all checks in turn, and reports the cost and the outcome of each.
func (k checker) run(ctx context.Context) error {
	checks := []check{
		{"rules", k.checkRules}, {"targets", k.checkTargets},
		{"metrics.k8s.io, all nodes and pods", k.checkLists}, {"the page's first view", k.checkFirstView},
	}
	var rows [][]string
	var errs []error
	for _, c := range checks {
		outcome := "complete"
		usage, err := container.Measure(func() error {
			if err := c.run(ctx); err != nil {
				outcome = "**failed**"
				errs = append(errs, fmt.Errorf("%s: %w", c.name, err))
			}
			return nil
		}, k.aggregator.Container)
		if err != nil {
			errs = append(errs, err)
			break
		}
		used := usage[k.aggregator.Container]
		rows = append(rows, []string{c.name, number(used.Milliseconds()), number(1000 * used.Elapsed.Seconds()), number(used.MiB()), outcome})
	}
	k.cluster.report.addTable([]string{fmt.Sprintf("request, %d nodes", k.cluster.nodes), "CPU, ms", "wall time, ms", "memory, MiB", "result"}, rows)
	return errors.Join(errs...)
}

// checkRules returns an error if a rule is not healthy, or lacks more nodes than have left. It logs all warnings.
func (k checker) checkRules(ctx context.Context) error {
	rules, err := rulesOf(ctx, k.aggregator)
	if err != nil {
		return err
	}
	warned := map[string][]string{}
	for _, g := range rules.Data.Groups {
		for _, r := range g.Rules {
			if r.Warning != "" {
				warned[r.Warning] = append(warned[r.Warning], r.Name)
			}
		}
	}
	errs := []error{rules.Healthy()}
	for warning, names := range warned {
		k.cluster.log.Info("rules have a warning", "warning", warning, "rules", len(names), "first", names[0])
		if missingNodes(warning) > len(k.cluster.departedNodes()) {
			errs = append(errs, fmt.Errorf("%s: %s", strings.Join(names, ", "), warning))
		}
	}
	return errors.Join(errs...)
}

// missingNodes returns the number of missing nodes in a rule's warning.
func missingNodes(warning string) int {
	for clause := range strings.SplitSeq(warning, ", and ") {
		var missing, expected int
		if _, err := fmt.Sscanf(clause, "data of %d of %d nodes", &missing, &expected); err == nil {
			return missing
		}
	}
	return 0
}

// checkTargets returns an error unless a target of each kind of monitor is up. A virtual agent reports
// a target as down if the labels of its series differ.
func (k checker) checkTargets(ctx context.Context) error {
	for _, pool := range []string{"serviceMonitor/product-0/service-0/0", "podMonitor/product-3/service-3/0"} {
		body, err := k.aggregator.get(ctx, "targets?scrapePool="+pool)
		if err != nil {
			return err
		}
		if !strings.Contains(string(body), `"health":"`+targets.HealthUp+`"`) {
			return fmt.Errorf("no target of %s is up: %.1000s", pool, body)
		}
	}
	return nil
}

func (k checker) checkLists(ctx context.Context) error {
	// The successor of a node joins later.
	return k.cluster.listAll(ctx, k.cluster.newProxyClient(), k.aggregator, k.cluster.nodes-1)
}

// checkFirstView sends the requests of the page together, as a browser does.
func (k checker) checkFirstView(ctx context.Context) error {
	paths := firstView(k.cluster.nodes)
	errs := make([]error, len(paths))
	var requests sync.WaitGroup
	for i, path := range paths {
		requests.Go(func() {
			if err := k.checkCoverage(ctx, path); err != nil {
				errs[i] = fmt.Errorf("%s: %w", path, err)
			}
			k.cluster.log.Info("a request has ended", "path", path)
		})
	}
	requests.Wait()
	return errors.Join(errs...)
}

// checkCoverage requests a path below /api/v1, and returns an error for the first gap that the simulation does not explain.
func (k checker) checkCoverage(ctx context.Context, path string) error {
	body, err := k.aggregator.get(ctx, path)
	if err != nil {
		return err
	}
	var response struct {
		Unchecked []problems.Unchecked
		Coverage  struct {
			Expected, Answered           int
			Missing                      []struct{ Node, Outcome, Error string }
			Lost, Unwatched, Uncollected []coverage.Absence
		}
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return err
	}
	covered := response.Coverage
	departed := k.cluster.departedNodes()
	for _, m := range covered.Missing {
		if !slices.Contains(departed, m.Node) {
			return fmt.Errorf("%d of %d nodes responded; %s: %s %s", covered.Answered, covered.Expected, m.Node, m.Outcome, m.Error)
		}
	}
	for _, a := range slices.Concat(covered.Lost, covered.Unwatched, covered.Uncollected) {
		precedesRun := a.Node == "" && a.To <= k.settled.Unix()
		if !precedesRun && !slices.Contains(departed, a.Node) {
			return fmt.Errorf("%d s of %s are absent: %s", a.To-a.From, cmp.Or(a.Node, a.Kind), a.Reason())
		}
	}
	for _, u := range response.Unchecked {
		if !strings.Contains(u.Why, leakLimitText) {
			return fmt.Errorf("%v are unchecked: %s", u.Types, u.Why)
		}
		k.cluster.log.Info("the search for leaks has reached its limit", "why", u.Why)
	}
	return nil
}
