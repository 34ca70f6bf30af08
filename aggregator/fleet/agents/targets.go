package agents

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// UpdateTargets sends an update to a node's agent. Errors are of type [*Error], as for the following methods, and may
// wrap [targets.ErrOff].
func (c *Client) UpdateTargets(ctx context.Context, node string, u *targets.Update) (targets.Reply, error) {
	body, err := json.Marshal(u)
	if err != nil {
		return targets.Reply{}, &Error{Node: node, Outcome: coverage.Refused, Err: fmt.Errorf("encode the targets: %w", err)}
	}
	return exchangeTargets[targets.Reply](ctx, c, node, targets.Path, "", body)
}

// TargetStatuses returns the status of each target of a node's agent.
func (c *Client) TargetStatuses(ctx context.Context, node string) ([]targets.Status, error) {
	return exchangeTargets[[]targets.Status](ctx, c, node, targets.Path, "", nil)
}

// TargetCatalog returns the metrics of a catalog that a node's agent has reported. There are none if it has changed since.
func (c *Client) TargetCatalog(ctx context.Context, node, hash string) ([]targets.Metric, error) {
	return exchangeTargets[[]targets.Metric](ctx, c, node, targets.CatalogPath, url.Values{targets.HashParam: {hash}}.Encode(), nil)
}

// exchangeTargets sends a GET if body is nil, and otherwise a POST. It decodes the response.
func exchangeTargets[T targets.Reply | []targets.Status | []targets.Metric](ctx context.Context, c *Client, node, path, query string, body []byte) (result T, _ error) {
	to, err := c.locate(node)
	if err != nil {
		return result, err
	}
	resp, err := c.transport.send(ctx, to.Endpoint, shortLane, path, query, body)
	if err != nil {
		return result, nodeError(ctx, to, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.Status == http.StatusNotFound {
		return result, &Error{Node: node, Outcome: coverage.Refused, Err: targets.ErrOff}
	}
	if resp.Status != http.StatusOK {
		return result, nodeError(ctx, to, statusError(node, resp))
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, targets.MaxBody))
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	if err != nil {
		return result, nodeError(ctx, to, err)
	}
	return result, nil
}
