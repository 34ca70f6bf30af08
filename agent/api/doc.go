// Package api implements the HTTP handlers that only an agent has. [Local] is the source of the
// node's own /api/v1, [Resource] serves the newest samples to Prometheus, and [Debug] serves the
// debug pages. Package peer serves aggregators.
package api
