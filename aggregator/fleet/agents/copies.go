package agents

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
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
	resp, err := c.transport.send(ctx, to.Endpoint, shortLane, copies.Path, "", orders)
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
		r, err = parseReport(body)
		if errors.Is(err, errTooManyCopies) {
			err = &Error{Node: node, Outcome: coverage.OverBudget, Err: err}
		}
	}
	if err != nil {
		return copies.Report{}, nodeError(ctx, to, fmt.Errorf("read the report: %w", err))
	}
	return r, nil
}

func parseReport(text []byte) (copies.Report, error) {
	var r struct {
		copies.Report
		Copies copyList `json:"copies"`
	}
	err := json.Unmarshal(text, &r)
	r.Report.Copies = r.Copies
	return r.Report, err
}

var errTooManyCopies = fmt.Errorf("its report has more than %d copies", copies.MaxCopies)

// A copyList limits its length while it is decoded. Three bytes of JSON can become one copy, so the
// limit on a report's size is not enough.
type copyList []copies.Copy

// UnmarshalJSON implements [json.Unmarshaler].
func (l *copyList) UnmarshalJSON(text []byte) error {
	in := json.NewDecoder(bytes.NewReader(text))
	if first, err := in.Token(); err != nil || first != nil && first != json.Delim('[') {
		return errors.New("the copies are not a list")
	}
	for in.More() {
		if len(*l) == copies.MaxCopies {
			return errTooManyCopies
		}
		*l = append(*l, copies.Copy{})
		if err := in.Decode(&(*l)[len(*l)-1]); err != nil {
			return err
		}
	}
	return nil
}
