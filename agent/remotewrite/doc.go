// Package remotewrite sends the node's samples to a store, with the sender of pkg/remotewrite.
//
// The ring is the queue of the kubelet's summary. The sender's position, the mark, is saved in a small
// file next to the ring, and is handed to the node's next agent.
//
// Stale markers are derived from the ring, too. They are the same in a backfill, in a repeated
// request and after a restart. An agent that stops does not end the series of running pods or of the node, because
// it may be restarting. The store therefore shows a removed node's series until its lookback period has passed.
//
// Each source of labelled series has a follower, which is a Sender with its own mark. The store of
// labelled series is its queue, and already has the stale markers. Followers pause while the summary
// cannot be sent, and backfill at the minimum speed while it is behind.
//
// The marks of scraped and cAdvisor's samples stay up to two minutes behind, because a later reading may have older samples.
// Each batch also has the samples up to the present, and the feed records for each series what it has sent.
//
// The aggregator that exports may assign two jobs, each with a follower: the states of the node's pods, and the recording rules
// of its containers. See package delegation.
//
//	sender.go   constructing the senders
//	source.go   the feed of a source of labelled series
//	scraped.go  the feed of scraped series
//	lagging.go  the samples after the marks of these feeds
//	early.go    the record of which of those were sent
//	exchange.go the report to aggregators, and their assignments
//	job.go      the feed of a job, with states.go and rules.go
//	series.go   reading samples from the history, by entity
//	entity.go   an entity's samples as series of pkg/exposition
//	samples.go  the samples and stale markers of one series
//	timeline.go the slots in which series can end
//	mark.go     the saved position
//	status.go   the metrics of sources, and /debug/remotewrite
package remotewrite
