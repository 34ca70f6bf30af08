// Package agents is the aggregator's client for the peer API. Each call queries one agent
// over mutual TLS. Package fanout queries many.
//
// The roster supplies an agent's address and capabilities. The agent's certificate and
// the header of its response must both name the expected node. If an agent lacks a
// capability, the [Client] fetches its samples and does the work itself.
//
// Connections are opened when an agent joins the roster and then kept open, because a
// handshake costs each side about a millisecond. A connection belongs to one node at one
// address, so it is not used after the agent has moved. A [Dialer] opens the connections,
// and a [Transport] sends requests over them.
//
// The request for the newest values also carries the polls of copies and the confirmations of targets; see [PollFunc].
//
// A failed request returns an [Error], which holds the node's [coverage.Outcome].
package agents
