package scraper

import "fmt"

// The reasons of markers; see [targets.Outline.Marker]. Anyone who may query the target's series can read them.
const (
	whyNodeFull      = "the node had no room for the target's series; drop metrics with metricRelabelings, or raise --scrape-max-series"
	whyNamespaceFull = "the namespace had no room for the target's series on its node; drop metrics with metricRelabelings, or raise --scrape-max-namespace-series"
	whyMakingRoom    = "the agent had to make room for the target's series first; if that recurs, raise --scrape-max-series or --scrape-max-namespace-series"
	whyChurn         = "the namespace replaced too many series on the node; drop the labels whose values keep changing, or see the limits of scraping"
	whyParsing       = "the namespace's targets on the node took too much CPU to parse; return fewer lines, or use fewer metricRelabelings"
	whyRelabelling   = "the target's metricRelabelings took too much work; use fewer or shorter rules"
	whyResponse      = "the target's response was too large; return fewer lines"
	whyLine          = "a line of the target's response was too long; shorten its labels"
	whyLabels        = "a series of the target had too many or too long labels; drop them with metricRelabelings"
	whyTimestamp     = "a timestamp of the target was too far from the node's time; scrape it with a monitor, and set honorTimestamps to false"
	whyCredentials   = "the agent lacked the target's credentials or token; check that an aggregator runs and may read them"
	whySkipped       = "the agent rejected the target's settings; kubectl rollcall targets shows why"
	whyPaused        = "the agent did not run when the scrape was due; check the load of its node"
	whyLate          = "the target reached its agent late; check that an aggregator runs and can reach the agent"
	whyUnconfirmed   = "no aggregator had confirmed the node's targets, so new pods may not have been scraped; check that an aggregator runs and can reach the agent"
)

// A limitError means that a scrape was discarded for a limit of Rollcall's own. Prometheus would have stored it, so it
// gets a marker.
type limitError struct {
	why string
	// detail is for the target's status.
	detail string
}

func overLimit(why, format string, args ...any) error {
	return &limitError{why, fmt.Sprintf(format, args...)}
}

func (e *limitError) Error() string { return e.detail }

// A monitorLimitError means that a scrape has exceeded a limit that its monitor sets. It fails as in Prometheus.
type monitorLimitError string

func overMonitorLimit(format string, args ...any) error {
	return monitorLimitError(fmt.Sprintf(format, args...))
}

func (e monitorLimitError) Error() string { return string(e) }
