// Package client queries an aggregator's /api/v1 and its debug pages.
package client

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// LongTimeout is the highest value of the parameter timeout, and Timeout that of earlier releases.
const Timeout, LongTimeout = "1m", "2m"

// A Client queries one aggregator. HTTP and API must be set.
type Client struct {
	HTTP *http.Client
	// API is the base URL of /api/v1, such as http://127.0.0.1:8000.
	API string
	// Debug is the base URL of /debug/, or "" if it is unreachable.
	Debug string
}

// Get requests a path below /api/v1, such as "node/node-1". For a status other
// than 200 it returns an [*Error]. If the aggregator rejects [LongTimeout], Get retries with [Timeout].
func (c *Client) Get(ctx context.Context, path string, query url.Values) (*Response, error) {
	var body struct {
		Response
		Kind string // set if another server responds at apiv1.ThroughPath
	}
	err := c.get(ctx, c.API+"/api/v1/"+path+"?"+query.Encode(), &body)
	if IsInvalid(err, "timeout") && query.Get("timeout") == LongTimeout {
		query = maps.Clone(query)
		query.Set("timeout", Timeout)
		return c.Get(ctx, path, query)
	}
	if err != nil {
		return nil, err
	}
	if body.Kind != "" {
		return nil, &Error{Status: http.StatusOK, Message: "the response is of kind " + body.Kind}
	}
	return &body.Response, nil
}

// Prometheus requests a route of Prometheus' API below /api/v1, such as "rules". It returns the data and
// the warnings of the response.
func Prometheus[T any](ctx context.Context, c *Client, path string, query url.Values) (data T, warnings []string, err error) {
	var body struct {
		Data     T
		Warnings []string
		Kind     string // as in Get
	}
	if err = c.get(ctx, c.API+"/api/v1/"+path+"?"+query.Encode(), &body); err == nil && body.Kind != "" {
		err = &Error{Status: http.StatusOK, Message: "the response is of kind " + body.Kind}
	}
	return body.Data, body.Warnings, err
}

// A Sample is a series in the result of an instant PromQL query.
type Sample struct {
	Labels map[string]string
	Value  float64
}

// Query evaluates an instant PromQL query at a time, or now if that is zero. The warnings describe
// what the result lacks.
func (c *Client) Query(ctx context.Context, query string, at time.Time) (result []Sample, warnings []string, err error) {
	parameters := url.Values{"query": {query}}
	if !at.IsZero() {
		parameters.Set("time", strconv.FormatInt(at.Unix(), 10))
	}
	response, err := c.PromQL(ctx, "query", parameters)
	if err != nil {
		return nil, nil, err
	}
	all, err := response.Series()
	if err != nil {
		return nil, nil, err
	}
	for _, series := range all {
		value, err := series.Points[0].Float()
		if err != nil {
			return nil, nil, fmt.Errorf("read the result of a PromQL query: %w", err)
		}
		result = append(result, Sample{series.Labels, value})
	}
	return result, response.Warnings, nil
}

// Labels evaluates an instant PromQL query, and returns the labels of each resulting series. It
// fails if the result has a warning, because series may then be missing.
func (c *Client) Labels(ctx context.Context, query string) ([]map[string]string, error) {
	result, warnings, err := c.Query(ctx, query, time.Time{})
	if err != nil {
		return nil, err
	}
	if len(warnings) > 0 {
		return nil, fmt.Errorf("the result is incomplete: %s", warnings[0])
	}
	labels := make([]map[string]string, len(result))
	for i, series := range result {
		labels[i] = series.Labels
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
