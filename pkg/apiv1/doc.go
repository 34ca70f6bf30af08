// Package apiv1 implements the HTTP API /api/v1: its routes, parameters, JSON
// and errors. An agent serves it for its own node, and an aggregator for the
// fleet. They pass different implementations of [query.Source] to [New].
//
//	GET /api/v1/node
//	GET /api/v1/node/{node}
//	GET /api/v1/namespace
//	GET /api/v1/namespace/{namespace}
//	GET /api/v1/pod
//	GET /api/v1/pod/{namespace}
//	GET /api/v1/pod/{namespace}/{pod}
//	GET /api/v1/pod/{namespace}/{pod}/{container}
//	GET /api/v1/workload
//	GET /api/v1/workload/{namespace}
//	GET /api/v1/workload/{namespace}/{kind}/{name}
//	GET /api/v1/event
//	GET /api/v1/event/{namespace}
//
// The JSON of node, namespace and pod responses is streamed series by series.
package apiv1
