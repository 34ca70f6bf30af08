// Package serving describes how workloads receive requests: through which Services and routes, under which names in the
// metrics of proxies, and with which probes.
//
// Watches feed an [Index], which keeps two relations up to date:
//
//   - A Service has members: the workloads whose pods it selects and which serve one of its ports. Readiness does not
//     matter, because the requests of a workload that is down must stay its own.
//   - A name of a backend has claims: the ports of Services to which its requests go. Most proxies derive a name from
//     a Service, and it can be parsed. The other names come from routes. So do all of Traefik's, which are ambiguous.
//
// A name is attributed to a workload if all its claims lead to that workload only.
package serving
