package remotewrite

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

const (
	// noSources is the value of [Config.Sources] that selects no source.
	noSources = "none"
	// defaultSources omits proc and host, because a store that also receives node_exporter's series
	// would count each node twice.
	defaultSources = "cadvisor,kubelet,scrape"
)

// parseSources returns the sources whose series may be sent.
func parseSources(text string) ([]labelled.Source, error) {
	names := strings.Fields(strings.ReplaceAll(text, ",", " "))
	if len(names) == 0 {
		return parseSources(defaultSources)
	}
	if slices.Equal(names, []string{noSources}) {
		return nil, nil
	}
	known := append(labelled.Sources(), labelled.Scrape)
	var sources []labelled.Source
	for _, name := range names {
		if !slices.Contains(known, labelled.Source(name)) {
			return nil, invalid("sources", "has the unknown source %q: use some of %v, or only %s", name, known, noSources)
		}
		sources = append(sources, labelled.Source(name))
	}
	return sources, nil
}

// SelectedSources returns the sources whose series an agent sends. It returns none if the setting is invalid.
func (c *Config) SelectedSources() []labelled.Source {
	sources, _ := parseSources(c.Sources) // Validate reports the error
	return sources
}
