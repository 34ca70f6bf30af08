# Values for the chart of the OpenTelemetry Collector, not for Rollcall's. See docs/opentelemetry.md.
# Install it in a namespace that Rollcall trusts.

fullnameOverride: otel
image:
  repository: otel/opentelemetry-collector-contrib
  tag: 0.166.0

# Each pod sends to the Collector of its node, so its series count towards that node's limit.
mode: daemonset
service:
  enabled: true
  internalTrafficPolicy: Local
tolerations:
- operator: Exists
nodeSelector:
  kubernetes.io/os: linux

resources:
  requests: {cpu: 20m, memory: 96Mi}
  limits: {memory: 512Mi}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}

ports:
  # A host port may replace the sender's address.
  otlp: {hostPort: 0}
  otlp-http: {hostPort: 0}
  prometheus: {enabled: true, containerPort: 8889, servicePort: 8889, protocol: TCP}
  jaeger-compact: {enabled: false}
  jaeger-grpc: {enabled: false}
  jaeger-thrift: {enabled: false}
  zipkin: {enabled: false}

clusterRole:
  create: true
  rules:
  - apiGroups: [""]
    resources: [pods, namespaces]
    verbs: [get, list, watch]

# All pods may send. Only Rollcall's agents may read, because the series are those of several namespaces.
networkPolicy:
  enabled: true
  allowIngressFrom:
  - namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: rollcall}
    podSelector:
      matchLabels: {app.kubernetes.io/name: rollcall, app.kubernetes.io/component: agent}
  extraIngressRules:
  - ports: [{port: 4317}, {port: 4318}]

# The Collector sets instance to NAMESPACE/POD/PROCESS, from the address of the connection. The monitor derives the other
# labels from it. It is the only label that the exporter adds to all series, and that no attribute can replace.
alternateConfig:
  extensions:
    health_check:
      endpoint: ${env:MY_POD_IP}:13133
  receivers:
    otlp:
      protocols:
        grpc:
          endpoint: ${env:MY_POD_IP}:4317
        http:
          endpoint: ${env:MY_POD_IP}:4318
  processors:
    memory_limiter: {check_interval: 1s, limit_percentage: 80, spike_limit_percentage: 20}
    transform/clean:
      error_mode: propagate
      metric_statements:
      # Without an ID, the counters of two processes would replace each other.
      - set(resource.attributes["service.instance.id"], resource.attributes["process.pid"])
        where resource.attributes["service.instance.id"] == nil and resource.attributes["process.pid"] != nil
      - set(resource.attributes["service.instance.id"], "0") where resource.attributes["service.instance.id"] == nil
      # k8s_attributes would keep a namespace that the sender claims. A long command line would exceed the limit of labels.
      - keep_keys(resource.attributes, ["service.name", "service.instance.id", "service.version", "deployment.environment.name"])
    k8s_attributes:
      filter:
        node_from_env_var: OTEL_K8S_NODE_NAME
      pod_association:
      - sources: [{from: connection}]
      extract:
        metadata: [k8s.namespace.name, k8s.pod.name]
      wait_for_metadata: true
    transform/identify:
      # An ignored error would leave the sender's own ID in place.
      error_mode: propagate
      metric_statements:
      - set(resource.attributes["service.instance.id"],
        Concat([resource.attributes["k8s.namespace.name"], resource.attributes["k8s.pod.name"], resource.attributes["service.instance.id"]], "/"))
      - set(resource.attributes["service.instance.id"], "unknown") where resource.attributes["k8s.pod.name"] == nil
      # job becomes NAMESPACE/SERVICE, so it is never that of the control plane or of another team.
      - set(resource.attributes["service.namespace"], resource.attributes["k8s.namespace.name"]) where resource.attributes["k8s.pod.name"] != nil
    transform/rename:
      error_mode: propagate
      metric_statements:
      - replace_all_patterns(datapoint.attributes, "key", "^(namespace|pod|job|instance|le)$$", "exported_$$1")
      # One long value, such as an SQL statement, would fail the whole scrape.
      - truncate_all(datapoint.attributes, 256)
    delta_to_cumulative: {}
  exporters:
    prometheus:
      endpoint: ${env:MY_POD_IP}:8889
      # A series ends this long after its last push. By default, SDKs push every 60 s.
      metric_expiration: 90s
      # One sender with a wrong timestamp would fail the whole scrape.
      send_timestamps: false
  service:
    extensions: [health_check]
    pipelines:
      metrics:
        receivers: [otlp]
        processors: [memory_limiter, transform/clean, k8s_attributes, transform/identify, transform/rename, delta_to_cumulative]
        exporters: [prometheus]

podMonitor:
  enabled: true
  metricsEndpoints:
  - port: prometheus
    honorLabels: true
    relabelings:
    - {action: labeldrop, regex: container|endpoint}
    metricRelabelings:
    # The sender is no known pod of this node.
    - {action: keep, sourceLabels: [instance], regex: "[^/]+/[^/]+/.*"}
    # The names that a confined target may not use either.
    - {action: drop, sourceLabels: [__name__], regex: "(container|kube|kubelet|node|scrape)_.*|up"}
    - {sourceLabels: [instance], regex: "([^/]+)/.*", targetLabel: namespace}
    - {sourceLabels: [instance], regex: "[^/]+/([^/]+)/.*", targetLabel: pod}
    # By these labels, a workload's view tells pushed requests from those of the pod's own targets.
    - {sourceLabels: [namespace], targetLabel: k8s_namespace_name}
    - {sourceLabels: [pod], targetLabel: k8s_pod_name}
