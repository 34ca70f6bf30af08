package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
)

// A PromQLResult is the response to a PromQL query, in Prometheus' format.
type PromQLResult struct {
	Status string `json:"status"`
	Data   struct {
		// ResultType is vector, matrix, scalar or string.
		ResultType string          `json:"resultType"`
		Result     json.RawMessage `json:"result"`
	} `json:"data"`
	// Warnings describe what the result lacks. Infos are other remarks.
	Warnings []string `json:"warnings,omitempty"`
	Infos    []string `json:"infos,omitempty"`
}

// A PromQLSeries is a series of a [PromQLResult].
type PromQLSeries struct {
	Labels map[string]string
	// Points is sorted by time. A series of a vector has one.
	Points []PromQLPoint
}

// A PromQLPoint is a value at a time in Unix seconds. The value is a number, unless the result is a string.
type PromQLPoint struct {
	Time  float64
	Value string
}

// UnmarshalJSON implements [json.Unmarshaler].
func (p *PromQLPoint) UnmarshalJSON(text []byte) error {
	var pair [2]json.RawMessage
	if err := json.Unmarshal(text, &pair); err != nil {
		return err
	}
	if err := json.Unmarshal(pair[0], &p.Time); err != nil {
		return err
	}
	return json.Unmarshal(pair[1], &p.Value)
}

// Float returns the value as a number.
func (p PromQLPoint) Float() (float64, error) { return strconv.ParseFloat(p.Value, 64) }

// PromQL requests the route "query" or "query_range".
func (c *Client) PromQL(ctx context.Context, route string, parameters url.Values) (*PromQLResult, error) {
	var body struct {
		PromQLResult
		Kind string // as in Get
	}
	if err := c.get(ctx, c.API+"/api/v1/"+route+"?"+parameters.Encode(), &body); err != nil {
		return nil, err
	}
	if body.Kind != "" {
		return nil, &Error{Status: http.StatusOK, Message: "the response is of kind " + body.Kind}
	}
	return &body.PromQLResult, nil
}

// Series returns the series of the result. A scalar or a string is one series without labels.
func (r *PromQLResult) Series() ([]PromQLSeries, error) {
	if r.Data.ResultType == "scalar" || r.Data.ResultType == "string" {
		var p PromQLPoint
		if err := json.Unmarshal(r.Data.Result, &p); err != nil {
			return nil, fmt.Errorf("read the result of a PromQL query: %w", err)
		}
		return []PromQLSeries{{Points: []PromQLPoint{p}}}, nil
	}
	var listed []struct {
		Metric map[string]string
		Value  *PromQLPoint
		Values []PromQLPoint
	}
	if err := json.Unmarshal(r.Data.Result, &listed); err != nil {
		return nil, fmt.Errorf("read the result of a PromQL query: %w", err)
	}
	var all []PromQLSeries
	for _, s := range listed {
		if s.Value != nil {
			s.Values = append(s.Values, *s.Value)
		}
		if len(s.Values) > 0 {
			all = append(all, PromQLSeries{Labels: s.Metric, Points: s.Values})
		}
	}
	return all, nil
}
