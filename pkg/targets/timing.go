package targets

import "time"

// These limits state how late each step between a change in the cluster and a stored scrape may be. Agents and aggregators
// use them to decide whether a scrape is missing; see docs/internals/coverage.md.
const (
	// DeliveredWithin is how soon a running agent has a new target.
	DeliveredWithin = 2 * time.Second
	// RemovedWithinSeconds is how long after its end a target may still be scraped.
	RemovedWithinSeconds = 60
	// Grace is how late a scrape may be before results count as lacking it. It is Prometheus' default timeout, for which
	// its own results lack a scrape too.
	Grace = 10 * time.Second

	// RestartWithin is how long a node may lack its agent during an update. Until then, its remote targets need not move,
	// and its targets are not logged as unscraped. An update would otherwise move or log every target of the cluster.
	RestartWithin = 30 * time.Second
	// ShortPauseSeconds is the usual gap in scraping while an agent restarts. In a longer gap,
	// a target whose first scrape may have been due in it counts as never scraped.
	ShortPauseSeconds = 20
	// CatchUpSeconds is how long a new agent takes to begin its overdue scrapes. It spreads them over two seconds.
	CatchUpSeconds = 3

	// NoticeSeconds is how long Kubernetes may take to report a node that is down. Its default is 50 s.
	NoticeSeconds = 90
	// InstallSeconds is how long after a node's first data the aggregators of a new installation may start. No scrape is due
	// before that. This also excuses a node that joins at the end of an outage of all aggregators.
	InstallSeconds = 90
)
