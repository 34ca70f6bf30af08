package requests

import (
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const traefikServices, traefikRouters = "traefik_service_requests_total", "traefik_router_requests_total"

var (
	// In Istio, the code 0 usually means that the client has left.
	istioStatuses   = []status{{"response_code", httpCodes}, {"grpc_response_status", grpcNumbers}}
	linkerdStatuses = []status{{"classification", outcomes}, {"status_code", httpCodes}}
)

// proxies lists the conventions of meshes and ingress controllers. Each comment names the source of the facts.
var proxies = []convention{
	{ // istio.io: reference/config/metrics.
		proxy: "Istio's sidecar", counter: "istio_requests_total", duration: "istio_request_duration_milliseconds", inMilliseconds: true,
		where: model.Matchers{model.Equal("reporter", "destination")}, statuses: istioStatuses,
	},
	{ // The same, in ambient mode.
		proxy: "Istio's waypoint", counter: "istio_requests_total", duration: "istio_request_duration_milliseconds", inMilliseconds: true,
		where: model.Matchers{model.Equal("reporter", "waypoint")}, statuses: istioStatuses,
		naming: serving.ByService, backends: []backend{{"destination_service_namespace", "destination_service_name"}},
	},
	{ // linkerd.io: reference/proxy-metrics. 4191 is the proxy's own port.
		proxy: "Linkerd's sidecar", counter: "response_total", duration: "response_latency_ms", inMilliseconds: true,
		where:    model.Matchers{model.Equal("direction", "inbound"), model.Not(model.Equal("target_port", "4191"))},
		statuses: linkerdStatuses, endpoints: []string{"route_name"}, probes: "probe",
	},
	{ // ingress-nginx: internal/ingress/metric/collectors/socket.go. Despite its help text, the duration is in seconds.
		proxy: "ingress-nginx", counter: "nginx_ingress_controller_requests", duration: "nginx_ingress_controller_request_duration_seconds",
		statuses: []status{{"status", httpCodes}}, endpoints: []string{"ingress"},
		naming:   serving.ByService,
		backends: []backend{{"namespace", "service"}, {"exported_namespace", "exported_service"}, {"exported_namespace", "service"}},
	},
	{ // traefik: pkg/middlewares/metrics. For gRPC, it reports an error whenever the status is in a trailer.
		proxy: "Traefik", counter: traefikServices, duration: "traefik_service_request_duration_seconds",
		where:    model.Matchers{model.Equal("protocol", "http")},
		statuses: []status{{"code", httpCodes}}, endpoints: []string{"exported_service", "service"},
		naming: serving.ByTraefik, backends: serviceBackends,
	},
	{ // The same, with addRoutersLabels. Only routers count the requests to a Service without a ready pod.
		proxy: "Traefik", counter: traefikRouters, duration: "traefik_router_request_duration_seconds",
		where:    model.Matchers{model.Equal("protocol", "http")},
		statuses: []status{{"code", httpCodes}}, endpoints: []string{"router"},
		naming: serving.ByTraefik, backends: serviceBackends,
	},
	{ // Kong: kong/plugins/prometheus/exporter.lua.
		proxy: "Kong", counter: "kong_http_requests_total", duration: "kong_request_latency_ms", inMilliseconds: true,
		statuses: []status{{"code", httpCodes}}, endpoints: []string{"route"},
		naming: serving.ByKong, backends: serviceBackends,
	},
	{ // haproxy: addons/promex. It has only averages of durations.
		proxy: "HAProxy", counter: "haproxy_backend_http_responses_total",
		statuses: []status{{"code", httpCodes}}, endpoints: []string{"proxy"}, probes: "stats",
		naming: serving.ByHAProxy, backends: []backend{{"", "proxy"}},
	},
	{ // envoy: cluster_stats.rst, with the clusters of Contour and Envoy Gateway.
		proxy: "Envoy", counter: "envoy_cluster_upstream_rq_xx", duration: "envoy_cluster_upstream_rq_time", inMilliseconds: true,
		where:    model.Matchers{model.Matching("envoy_cluster_name", ".+_.+_[0-9]+|httproute/.+")},
		statuses: []status{{"envoy_response_code_class", httpClasses}}, endpoints: []string{"envoy_cluster_name"},
		naming: serving.ByEnvoy, backends: []backend{{"", "envoy_cluster_name"}},
	},
	{ // Only the caller's sidecar or gateway counts a request that reaches no pod. It then names no workload, but still the Service.
		proxy: "Istio's proxies of the callers", counter: "istio_requests_total", duration: "istio_request_duration_milliseconds", inMilliseconds: true,
		where: model.Matchers{model.Equal("reporter", "source")}, statuses: istioStatuses, isOutbound: true,
		naming: serving.ByService, backends: []backend{{"destination_service_namespace", "destination_service_name"}},
	},
	{ // linkerd.io: reference/proxy-metrics.
		proxy: "Linkerd's proxies of the callers", counter: "response_total", duration: "response_latency_ms", inMilliseconds: true,
		where: model.Matchers{model.Equal("direction", "outbound")}, statuses: linkerdStatuses, isOutbound: true,
		naming: serving.ByService, backends: []backend{{"dst_namespace", "dst_service"}},
	},
}
