// Package remotewrite sends the node's samples to a store that accepts Prometheus
// remote write, such as Mimir, Thanos, VictoriaMetrics, Cortex or Prometheus.
//
// The ring is the queue. A [Sender] tracks the last slot that the store has received
// completely, reads the following slots from the ring and sends them, oldest first.
// So no samples accumulate in memory while the store is down. After an outage, the
// sender backfills the missing samples, within the limits of [Backfill]. Its position,
// the mark, is saved in a small file next to the ring and survives restarts.
//
// Most stores reject a sample that is older than the newest of its series, and some
// then reject the whole request. A request that may have arrived is therefore repeated
// unchanged: the store either has all of it, and may reject it, or has none of it.
//
// Stale markers are derived from the ring, too. They are the same in a backfill, in a repeated
// request and after a restart. An agent sends none when it stops, because it may be restarting. The store
// therefore shows the series of a removed node until its lookback period has passed.
//
// Each source of labelled series has a follower, which is a Sender with its own mark. The store of
// labelled series is its queue, and already has the stale markers. Followers pause while the summary
// cannot be sent, and backfill at the minimum speed while it is behind.
//
//	new.go      constructing a sender and its followers
//	config.go   flags and their validation
//	pairs.go    lists of headers and labels
//	sender.go   the send loop
//	backfill.go the limits of a backfill
//	pace.go     the rate of a backfill
//	batch.go    splitting slots into requests
//	feed.go     what a sender reads
//	source.go   the feed of a source of labelled series
//	scraped.go  the feed of scraped series
//	series.go   reading samples from the history, by entity
//	entity.go   an entity's samples as series of pkg/exposition
//	samples.go  the samples and stale markers of one series
//	timeline.go the slots in which series can end
//	request.go  the message, in both versions of the protocol
//	store.go    the HTTP client, with client_golang's protocol, retries and backoff
//	auth.go     credentials and certificates, with oauth2.go and sigv4.go
//	response.go classifying the store's responses
//	mark.go     the saved position
//	explain.go  suggested fixes for errors
//	status.go   metrics and /debug/remotewrite
package remotewrite
