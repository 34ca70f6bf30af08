package main

import (
	"context"
	"slices"
)

// A part is a part of the benchmark that can run alone.
type part struct {
	name  string
	peers []peer
	// packages are Debian's. Each has a program of the same name.
	packages []string
	// wholeBlock is set if the part measures a block's writes in a simulated cluster. Its stage waits for the next block.
	wholeBlock bool
	run        func(*bench, context.Context) error
}

// A stage is the parts that run at the same time.
type stage []part

// stackPart is the name of the part that needs a real cluster.
const stackPart = "stack"

// stages lists all parts in their order. The stack needs most from the machine, so it comes first.
var stages = []stage{
	{{name: stackPart, peers: []peer{prometheusServer, stateMetrics}, packages: []string{nodeExporter, alertmanager}, run: (*bench).measureStack}},
	{ // Each of these takes more than a block, mostly of waiting.
		{name: "copies", peers: []peer{metricsServer}, wholeBlock: true, run: (*bench).measureCopies},
		{name: "sources", peers: []peer{prometheusServer}, packages: []string{nodeExporter}, wholeBlock: true, run: (*bench).measureSources},
		{name: "scraping", peers: []peer{prometheusServer}, wholeBlock: true, run: (*bench).measureScraping},
		{name: "agentless", peers: []peer{metricsServer}, run: (*bench).measureAgentless},
	},
	{{name: "100", run: func(b *bench, ctx context.Context) error { return b.measureLarge(ctx, 100, false) }}},
	{{name: "1000", peers: []peer{metricsServer}, run: func(b *bench, ctx context.Context) error { return b.measureLarge(ctx, 1000, true) }}},
	{{name: "5000", peers: []peer{metricsServer}, run: func(b *bench, ctx context.Context) error { return b.compareInTurn(ctx, 5000) }}},
	{{name: "gossip", run: (*bench).measureGossip}},
	{{name: "turnover", peers: []peer{stateMetrics}, run: (*bench).measureTurnover}},
	{{name: "dashboards", peers: []peer{prometheusServer, victoriaMetrics}, run: (*bench).measureDashboards}},
	{{name: "alerts-100", run: func(b *bench, ctx context.Context) error { return b.measureAlerts(ctx, 100) }}},
	{{name: "alerts", peers: []peer{prometheusServer}, run: func(b *bench, ctx context.Context) error { return b.compareAlerts(ctx, b.alertsNodes) }}},
	{{name: "alerts-5000", run: func(b *bench, ctx context.Context) error { return b.measureAlerts(ctx, 5000) }}},
	{{name: "autoscalers", run: (*bench).measureAutoscalers}},
	{{name: "two-weeks", peers: []peer{prometheusServer}, run: (*bench).measureTwoWeeks}},
	{{name: "departed", run: (*bench).measureDeparted}},
	{{name: "scraping-disk", peers: []peer{prometheusServer}, run: (*bench).measureScrapingDisk}},
	{{name: "scraping-dashboard", peers: []peer{prometheusServer}, run: (*bench).measureScrapingDashboard}},
}

// selectStages returns the stages of the named parts, without other parts.
func selectStages(names []string) (selected []stage) {
	for _, s := range stages {
		s = slices.DeleteFunc(slices.Clone(s), func(p part) bool { return !slices.Contains(names, p.name) })
		if len(s) > 0 {
			selected = append(selected, s)
		}
	}
	return selected
}

func (s stage) names() (names []string) {
	for _, p := range s {
		names = append(names, p.name)
	}
	return names
}

func partNames() []string { return slices.Concat(stages...).names() }
