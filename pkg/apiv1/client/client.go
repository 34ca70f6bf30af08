// Package client queries an aggregator's /api/v1 and its debug pages.
package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// maxError limits the bytes of a non-JSON error response that are shown.
const maxError = 300

// A Client queries one aggregator. HTTP and API must be set.
type Client struct {
	HTTP *http.Client
	// API is the base URL of /api/v1, such as http://127.0.0.1:8000.
	API string
	// Debug is the base URL of /debug/, or "" if it is unreachable.
	Debug string
}

// An Error describes an unsuccessful response.
type Error struct {
	Status int
	// Code is the kind of error, such as not_found. It is empty if the response
	// is not in the format of /api/v1.
	Code    string
	Message string
}

func (e *Error) Error() string { return e.Message }

// Get requests a path below /api/v1, such as "node/node-1". For a status other
// than 200 it returns an [*Error].
func (c *Client) Get(ctx context.Context, path string, query url.Values) (*Response, error) {
	var body struct {
		Response
		Kind string // set if another server responds at apiv1.ThroughPath
	}
	if err := c.get(ctx, c.API+"/api/v1/"+path+"?"+query.Encode(), &body); err != nil {
		return nil, err
	}
	if body.Kind != "" {
		return nil, &Error{Status: http.StatusOK, Message: "the response is of kind " + body.Kind}
	}
	return &body.Response, nil
}

// Labels evaluates an instant PromQL query, and returns the labels of each resulting series. It
// fails if the result has a warning, because series may then be missing.
func (c *Client) Labels(ctx context.Context, query string) ([]map[string]string, error) {
	var body struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
		Warnings []string
	}
	if err := c.get(ctx, c.API+"/api/v1/query?query="+url.QueryEscape(query), &body); err != nil {
		return nil, err
	}
	if len(body.Warnings) > 0 {
		return nil, fmt.Errorf("the result is incomplete: %s", body.Warnings[0])
	}
	labels := make([]map[string]string, len(body.Data.Result))
	for i, series := range body.Data.Result {
		labels[i] = series.Metric
	}
	return labels, nil
}

// Problems returns the problems that a node's agent reports. If the aggregator
// cannot reach the agent, it returns an [*Error].
func (c *Client) Problems(ctx context.Context, node string) ([]string, error) {
	var page struct{ Problems []string }
	if err := c.get(ctx, c.Debug+"/debug/nodes/"+url.PathEscape(node)+"/?format=json", &page); err != nil {
		return nil, err
	}
	return page.Problems, nil
}

func (c *Client) get(ctx context.Context, address string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	response, err := c.HTTP.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return parseError(response)
	}
	if err := json.NewDecoder(response.Body).Decode(into); err != nil {
		return fmt.Errorf("%s did not return an aggregator's response: %w", request.URL.Host, err)
	}
	return nil
}

// parseError returns the error that a response describes.
func parseError(response *http.Response) error {
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20)) // a partial body is still useful
	var body struct {
		Error struct{ Code, Message string }
	}
	if json.Unmarshal(text, &body) == nil && body.Error.Message != "" {
		return &Error{Status: response.StatusCode, Code: body.Error.Code, Message: body.Error.Message}
	}
	message := strings.TrimSpace(string(text[:min(len(text), maxError)]))
	if message == "" {
		message = response.Status
	}
	return &Error{Status: response.StatusCode, Message: message}
}
