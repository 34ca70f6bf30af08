package requests

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// The values of status labels. Only a fault of the server counts as an error, as in OpenTelemetry's semantic conventions.
var (
	httpCodes   = codes{known: `[1-5]..`, failed: `5..`} // also classes such as 5xx
	httpClasses = codes{known: `[1-5]`, failed: `5`}
	grpcNumbers = codes{known: `[0-9]+`, failed: `2|4|12|13|14|15`}
	grpcNames   = codes{known: `[A-Z_]+`, failed: `UNKNOWN|DEADLINE_EXCEEDED|UNIMPLEMENTED|INTERNAL|UNAVAILABLE|DATA_LOSS`}
	grpcGoNames = codes{known: `[A-Za-z]+`, failed: `(?i)Unknown|Deadline_?Exceeded|Unimplemented|Internal|Unavailable|Data_?Loss`}
	outcomes    = codes{known: `success|failure`, failed: `failure`}
	errorTypes  = codes{known: `.+`, failed: `.+`}
)

// The usual endpoints of probes and scrapes, whose requests are left out even if the pod does not declare them.
const (
	httpProbes = `/(healthz?|healthcheck|livez|readyz?|metrics|health/.*|api/health|-/healthy|-/ready)`
	grpcProbes = `/?grpc.health.v1.Health(/.*)?`
)

// Prometheus' client libraries leave the labels to the application. A monitor may have renamed one that is called endpoint.
var (
	usualStatuses  = []status{{"code", httpCodes}, {"status", httpCodes}, {"status_code", httpCodes}, {"http_status", httpCodes}}
	usualEndpoints = []string{"handler", "route", "path", "uri", "url_rule", "exported_endpoint", portLabel}
)

// conventions lists the known metrics. If several have the same figure, the first is used: an application's own metrics have
// more detail than a proxy's. Each comment names the source of the facts.
var conventions = slices.Concat(
	// open-telemetry/semantic-conventions: the metrics of HTTP and RPC, and their migration guides.
	openTelemetry(convention{
		duration:  "http.server.request.duration",
		statuses:  []status{{"http.response.status_code", httpCodes}, {"error.type", errorTypes}},
		endpoints: []string{"http.route"}, probes: httpProbes + `|/actuator/.*`,
	}),
	openTelemetry(convention{
		duration: "http.server.duration", inMilliseconds: true,
		statuses:  []status{{"http.status_code", httpCodes}},
		endpoints: []string{"http.route", "http.target"}, probes: httpProbes,
	}),
	openTelemetry(convention{
		duration:  "rpc.server.call.duration",
		statuses:  []status{{"rpc.response.status_code", grpcNames}, {"rpc.status_code", grpcNames}},
		endpoints: []string{"rpc.method"}, probes: grpcProbes, includesStreams: true,
	}),
	openTelemetry(convention{
		duration: "rpc.server.duration", inMilliseconds: true,
		statuses:  []status{{"rpc.grpc.status_code", grpcNumbers}},
		endpoints: []string{"rpc.method", "rpc.service"}, probes: grpcProbes, includesStreams: true,
	}),
	// grpc/proposal: A66-otel-stats.md.
	openTelemetry(convention{
		duration:  "grpc.server.call.duration",
		statuses:  []status{{"grpc.status", grpcNames}},
		endpoints: []string{"grpc.method"}, probes: grpcProbes, includesStreams: true,
	}),
	[]convention{
		{ // prometheus/client_golang: examples/middleware. Also prometheus-fastapi-instrumentator.
			counter: "http_requests_total", duration: "http_request_duration_seconds", mayHavePrefix: true,
			statuses: usualStatuses, endpoints: usualEndpoints, probes: httpProbes,
		},
		{ // express-prom-bundle, fastify-metrics, prometheus-net and, with a prefix, prometheus_flask_exporter.
			duration: "http_request_duration_seconds", mayHavePrefix: true,
			statuses: usualStatuses, endpoints: usualEndpoints, probes: httpProbes,
		},
		{ // axum-prometheus, whose default prefix is axum. Its counter has the usual name, which other libraries would match too.
			duration: "http_requests_duration_seconds", mayHavePrefix: true,
			statuses: []status{{"status", httpCodes}}, endpoints: []string{"exported_endpoint", portLabel}, probes: httpProbes,
		},
		{ // go-gin-prometheus: middleware.go. The application chooses the prefix, and gin is the documented one.
			counter: "gin_requests_total", duration: "gin_request_duration_seconds",
			statuses: []status{{"code", httpCodes}}, endpoints: []string{"url"}, probes: httpProbes,
		},
		{ // echo-contrib: echoprometheus, with its default prefix.
			counter: "echo_requests_total", duration: "echo_request_duration_seconds",
			statuses: []status{{"code", httpCodes}}, endpoints: []string{"url"}, probes: httpProbes,
		},
		{ // yabeda-rails: lib/yabeda/rails.rb. Rails' own health check is the controller rails/health.
			counter: "rails_requests_total", duration: "rails_request_duration_seconds",
			statuses: []status{{"status", httpCodes}}, endpoints: []string{"controller"}, probes: `(?i)(.*[/:])?health(z|_?checks?)?(Controller)?`,
		},
		{ // starlette_exporter: middleware.py.
			duration: "starlette_request_duration_seconds",
			statuses: []status{{"status_code", httpCodes}}, endpoints: []string{"path"}, probes: httpProbes,
		},
		{ // django-prometheus: middleware.py.
			counter: "django_http_responses_total_by_status_view_method_total", duration: "django_http_requests_latency_seconds_by_view_method",
			statuses: []status{{"status", httpCodes}}, endpoints: []string{"view"}, probes: `prometheus-django-metrics|(.*[.:])?(healthz?|livez|readyz?)`,
		},
		{ // prometheus/client_ruby: middleware/collector.rb.
			counter: "http_server_requests_total", duration: "http_server_request_duration_seconds",
			statuses: []status{{"code", httpCodes}}, endpoints: []string{"path"}, probes: httpProbes,
		},
		{ // Micrometer in Spring (DefaultServerRequestObservationConvention) and Quarkus.
			duration: "http_server_requests_seconds",
			statuses: []status{{"status", httpCodes}}, endpoints: []string{"uri"}, probes: httpProbes + `|/actuator.*|/q/(health|metrics).*`,
			bucketsHint: "In Spring Boot, set management.metrics.distribution.percentiles-histogram.http.server.requests=true. In Quarkus, use a MeterFilter.",
		},
		{ // Ktor: MicrometerMetrics.kt. By default, it has only quantiles.
			duration: "ktor_http_server_requests_seconds",
			statuses: []status{{"status", httpCodes}}, endpoints: []string{"route"}, probes: httpProbes,
			bucketsHint: "In Ktor, give MicrometerMetrics a distributionStatisticConfig with percentilesHistogram(true).",
		},
		{ // Micrometer: MetricCollectingServerInterceptor.
			duration: "grpc_server_processing_duration_seconds", where: model.Matchers{model.Equal("methodType", "UNARY")},
			statuses: []status{{"statusCode", grpcNames}}, endpoints: []string{"method", "exported_service", "service"}, probes: grpcProbes,
		},
		{ // Micrometer: DefaultGrpcServerObservationConvention.
			duration: "grpc_server_seconds", where: model.Matchers{model.Equal("rpc_type", "UNARY")},
			statuses: []status{{"grpc_status_code", grpcNames}}, endpoints: []string{"rpc_method", "rpc_service"}, probes: grpcProbes,
		},
		{ // go-grpc-middleware: providers/prometheus. The duration of a stream is no latency.
			counter: "grpc_server_handled_total", duration: "grpc_server_handling_seconds", where: model.Matchers{model.Matching("grpc_type", "unary|UNARY")},
			statuses: []status{{"grpc_code", grpcGoNames}}, endpoints: []string{"grpc_method", "grpc_service"}, probes: grpcProbes,
		},
	},
	proxies,
)
