// Package query defines how samples are read, independently of the client's protocol.
//
// A [Request] selects series by their labels and a time range. A [Source] serves it: an agent
// for its own node, an aggregator for the fleet. The [Result] is a sorted stream of the chunks
// that the nodes sent, with their coverage. A [Reader] decodes it into series: as points for
// output, and as runs for operations.
//
// A Reader decodes one node or pod at a time, so the points of a result are never all in
// memory. Agents may filter and downsample chunks before sending them (see package columnar).
// The Reader does whatever remains, with the same result.
//
// Each port has a [Policy], which gives every request a [Scope]. The scope combines the served
// namespaces with the rights of the [Caller]. It returns a [Grant] for each query, and every
// protocol reads only the data that this grant allows.
package query
