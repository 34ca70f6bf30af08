// Package remotewrite sends samples to a store that accepts Prometheus remote write, such as
// Mimir, Thanos, VictoriaMetrics, Cortex or Prometheus. Agents and aggregators both use it.
//
// The history is the queue. A [Sender] tracks the last slot that the store has received
// completely, reads the following slots from its [Feed] and sends them, oldest first.
// So no samples accumulate in memory while the store is down. After an outage, the
// sender backfills the missing samples, within the limits of [Backfill]. Its position,
// the [Mark], survives restarts.
//
// Most stores reject a sample that is older than the newest of its series, and some
// then reject the whole request. A request that may have arrived is therefore repeated
// unchanged: the store either has all of it, and may reject it, or has none of it.
//
//	options.go  constructing a sender and its followers
//	config.go   flags and their validation, with sources.go
//	pairs.go    lists of headers and labels
//	drop.go     the selectors of series that are not sent
//	sender.go   the send loop
//	flush.go    sending at once, before a stop
//	backfill.go the limits of a backfill
//	pace.go     the rate of a backfill
//	batch.go    splitting slots into requests
//	feed.go     what a sender reads
//	group.go    the units into which a feed divides its series
//	labels.go   external labels
//	request.go  the message, in both versions of the protocol
//	store.go    the HTTP client, with client_golang's protocol, retries and backoff
//	auth.go     credentials and certificates, with oauth2.go, sigv4.go and secret.go
//	response.go classifying the store's responses
//	mark.go     the saved position
//	trouble.go  what is worth an alert
//	explain.go  suggested fixes for errors
//	status.go   metrics, progress and problems
package remotewrite
