// Package apiv1 implements the HTTP API /api/v1: its routes, parameters, JSON
// and errors. An agent serves it for its own node, and an aggregator for the
// fleet. They pass different implementations of [query.Source] to [New].
//
// [Routes] lists the paths. The handler and the response of a route are in the
// file with its name, except that handler.go and render.go serve the series of
// nodes and pods. Package aggregator/report has a table of the code that
// computes each response.
//
// The JSON of node, namespace and pod responses is streamed series by series.
package apiv1
