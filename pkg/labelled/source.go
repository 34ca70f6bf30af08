package labelled

import "time"

// A Source is where an agent reads labelled series.
type Source string

// The sources. Their names are stored, and are values of --sources.
const (
	// Proc is the part of /proc in which a restricted pod sees the node's values.
	Proc Source = "proc"
	// Host is the node's network interfaces, connections and file systems. It needs the host's namespaces.
	Host Source = "host"
	// Cadvisor is the kubelet's /metrics/cadvisor.
	Cadvisor Source = "cadvisor"
	// Kubelet is the kubelet's /metrics.
	Kubelet Source = "kubelet"
)

// Scrape is the source of the series that agents scrape from pods. It has no catalogue, and each of its targets has a
// schedule of its own. Its series end only with a stale marker, and its batches have no samples: they record that
// the agent was scraping, at least once per [ScrapeSlot].
const Scrape Source = "scrape"

const (
	// ScrapeSlot is the interval of [Scrape] in records and collections.
	ScrapeSlot = 15 * time.Second
	// ScrapedLifetime is how long a scraped sample stands for a series that has no later one. It is the default
	// lookback of Prometheus.
	ScrapedLifetime = 5 * time.Minute
)

// Sources returns the sources of the catalogue.
func Sources() []Source { return []Source{Proc, Host, Cadvisor, Kubelet} }
