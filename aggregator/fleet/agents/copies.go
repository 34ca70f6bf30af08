package agents

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// maxReport limits an agent's report, in bytes. A copy takes about 1 kB, mostly for its grant.
const maxReport = 4 << 20

// Report returns the history that a node's agent can serve. The content is not validated. Errors are
// of type [*Error].
func (c *Client) Report(ctx context.Context, node string) (copies.Report, error) {
	return c.report(ctx, node, nil)
}

// Order sends orders to a node's agent, and returns its report after it has applied them. It works
// like [Client.Report] otherwise.
func (c *Client) Order(ctx context.Context, node string, orders copies.Orders) (copies.Report, error) {
	body, err := json.Marshal(orders)
	if err != nil {
		return copies.Report{}, &Error{Node: node, Outcome: coverage.Refused, Err: fmt.Errorf("encode the orders: %w", err)}
	}
	return c.report(ctx, node, body)
}

func (c *Client) report(ctx context.Context, node string, orders []byte) (copies.Report, error) {
	to, err := c.locate(node)
	if err != nil {
		return copies.Report{}, err
	}
	resp, err := c.transport.send(ctx, to.Target, copies.Path, "", orders)
	if err != nil {
		return copies.Report{}, nodeError(ctx, to, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.Status != http.StatusOK {
		return copies.Report{}, nodeError(ctx, to, checkHead(node, resp))
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxReport+1))
	var r copies.Report
	switch {
	case err != nil:
	case len(body) > maxReport:
		err = &Error{Node: node, Outcome: coverage.OverBudget, Err: fmt.Errorf("its report is larger than %d bytes", maxReport)}
	default:
		err = json.Unmarshal(body, &r)
	}
	if err != nil {
		return copies.Report{}, nodeError(ctx, to, fmt.Errorf("read the report: %w", err))
	}
	return r, nil
}
