package agents

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Probe checks that a node responds. It requests the newest scrape, because that request waits for no query, either
// for a connection or in the agent. Cancellation and errors work as in [Client.Select].
func (c *Client) Probe(ctx context.Context, node string) error {
	now := time.Now().Unix()
	q := wire.Latest{To: now, Since: now}
	_, err := c.fetch(ctx, node, request{
		path: wire.LatestPath, rawQuery: q.Values().Encode(), limit: min(c.budget, maxLatest),
	}, func(wire.Item) {})
	return err
}
