package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// Capacity requests /api/v1/capacity, whose fields differ from those of a [Response]. Errors are those of [Client.Get].
func (c *Client) Capacity(ctx context.Context, query url.Values) (*apiv1.Capacity, Coverage, error) {
	var body struct {
		apiv1.Capacity
		Coverage Coverage
		Kind     string // as in Get
	}
	if err := c.get(ctx, c.API+"/api/v1/capacity?"+query.Encode(), &body); err != nil {
		return nil, Coverage{}, err
	}
	if body.Kind != "" {
		return nil, Coverage{}, &Error{Status: http.StatusOK, Message: "the response is of kind " + body.Kind}
	}
	return &body.Capacity, body.Coverage, nil
}
