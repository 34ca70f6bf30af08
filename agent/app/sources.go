package app

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/agent/collect/node"
	"github.com/rollcall-metrics/rollcall/agent/collect/scrape"
	"github.com/rollcall-metrics/rollcall/agent/scraper"
	"github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// sources returns the sources of labelled series that are on.
func (a *Agent) sources() []collect.Source {
	cfg := &a.cfg
	builtIn := []collect.Source{
		node.NewProc(cfg.NodeFiles, cfg.Node, cfg.Resolution),
		node.NewHost(cfg.NodeFiles, cfg.Node, cfg.Resolution),
		scrape.NewCadvisor(a.kubelet, cfg.Node, cfg.Resolution),
		scrape.NewKubelet(a.kubelet, cfg.Node, cfg.Resolution),
	}
	on := slices.Clone(cfg.ExtraSources)
	for _, source := range builtIn {
		name := source.Spec().Name
		replaced := slices.ContainsFunc(cfg.ExtraSources, func(s collect.Source) bool { return s.Spec().Name == name })
		if cfg.Collect.Enabled(name) && !replaced {
			on = append(on, source)
		}
	}
	return on
}

func sourceNames(sources []collect.Source, scrapes bool) []labelled.Source {
	var names []labelled.Source
	for _, source := range sources {
		names = append(names, source.Spec().Name)
	}
	if scrapes {
		names = append(names, labelled.Scrape)
	}
	return names
}

// Collector returns the agent's collector. A test fleet uses it to generate history before Run.
func (a *Agent) Collector() *collect.Collector { return a.collector }

// Scraper returns the agent's scraper, or nil if scraping is off. A test fleet gives it targets before Run.
func (a *Agent) Scraper() *scraper.Scraper { return a.scraper }

// Series returns the store of the agent's labelled series.
func (a *Agent) Series() *series.Store { return a.holder.Series() }
