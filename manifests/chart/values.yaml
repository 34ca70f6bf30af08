# With these values, the chart installs the same objects as manifests/base.
#
# Objects have fixed names, because the programs look for them: a cluster has one
# Rollcall.

# Settings for both images.
image: &image
  # The prefix of both repositories, such as registry.example.com/rollcall.
  registry: ""
  # The tag of both images. The default is the chart's appVersion.
  tag: ""
  # The pull policy of both images.
  pullPolicy: IfNotPresent

# Secrets for pulling the images, such as [{name: my-registry-password}].
imagePullSecrets: []

# Labels for all objects. For pods, use podLabels.
commonLabels: {}

# helm install --create-namespace creates the namespace. Set this for
# `helm template | kubectl apply -f -`, which does not. Never set it for a shared namespace:
# the chart sets its Pod Security level, and uninstalling deletes it.
createNamespace: false

# Leave user and group IDs to OpenShift. See docs/platforms.md.
openShift: false

# How long agents keep all kinds of history, such as 36h, 14d or 2w. The default is a day. The chart derives
# the disk budgets and the size of the volume from it. See docs/retention.md.
retention: ""

# The DaemonSet of agents, which read the kubelet and store their node's history.
agent: &agent
  image:
    # The image, without the registry.
    repository: rollcall-agent
    # Overrides image.tag for this image.
    tag: ""
    # A digest (sha256:…) to use instead of the tag.
    digest: ""

  # Additional flags, such as --metric-resolution=30s.
  extraArgs: []
  # Additional environment variables.
  extraEnv: []
  # Additional volumes of the pod.
  extraVolumes: []
  # Additional mounts of the container.
  extraVolumeMounts: []

  # Requests and limits of the container. An empty memory request means 32Mi, and an empty limit 128Mi.
  # With scrape.enabled, they mean 64Mi and 256Mi.
  resources:
    requests:
      cpu: 5m
      memory: ""
    limits:
      memory: ""

  # The priority class of the pods.
  priorityClassName: system-node-critical
  # The node selector of the pods.
  nodeSelector:
    kubernetes.io/os: linux
  # The tolerations of the pods.
  tolerations:
  - operator: Exists
  # The affinity of the pods. The default excludes nodes without a real kubelet.
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
        # Not where there is no kubelet to ask.
        - matchExpressions:
          - key: type
            operator: NotIn
            values: [virtual-kubelet]
          - key: eks.amazonaws.com/compute-type
            operator: NotIn
            values: [fargate]

  # The security context of the pods.
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    # For the token, which is root's and the group's
    fsGroup: 65532
    seccompProfile:
      type: RuntimeDefault
  # The security context of the container.
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]

  # By default, 10% of the agents at a time are replaced in place, and restore their history from
  # copies. Where there are no copies, the new agent starts beside the old one and takes over its
  # history. helm template and Argo CD cannot detect all such cases: see docs/update.md.
  updateStrategy: {}

  # Annotations of the DaemonSet.
  annotations: {}
  # Annotations of the pods.
  podAnnotations: {}
  # Additional labels of the pods.
  podLabels: {}
  serviceAccount:
    # Annotations of the ServiceAccount.
    annotations: {}

# Where agents store their history.
persistence: &persistence
  # An emptyDir is deleted with its pod, and the next agent restores the history from a copy.
  # hostPath is a directory of the node, which Pod Security allows in privileged namespaces only.
  type: emptyDir
  # The directory on the node, for the type hostPath.
  hostPath: /var/lib/rollcall
  # The size limit of the emptyDir, for the node's own history. It must be twice the agents'
  # --max-disk. The chart adds copies.maxDisk and sources.maxDisk. The default is 256Mi, or more with
  # retention.
  sizeLimit: ""

# Copies of each node's history on other nodes, so that it outlives the node.
copies: &copies
  # The number of other agents that keep a copy, at most 5. 0 turns copies off.
  count: 2
  # A label selector for the nodes that may keep copies, such as pool=system. The default is all
  # nodes. See docs/security.md.
  holders: ""
  # The disk space for copies on each node, in Mi or Gi. The default is 256Mi, or more with retention
  # or scrape.enabled.
  maxDisk: ""

# What agents read beside the kubelet's summary. See docs/sources.md.
sources: &sources
  # The node's CPU modes, memory, load and disks, from /proc. This needs no rights.
  proc: true
  # The node's network interfaces, connections and file systems. Agents mount the node's root
  # directory, which Pod Security allows in privileged namespaces only.
  host: false
  # CPU throttling, disk I/O and packets from cAdvisor, and the kubelet's own metrics. Agents may
  # then get nodes/metrics.
  kubeletMetrics: false
  # The disk space for these series and the scraped ones on each node, in Mi or Gi. The default is 32Mi,
  # or more with retention or scrape.enabled.
  maxDisk: ""

# The metrics of applications and of the control plane. Each agent scrapes the pods of its node.
# See docs/applications.md.
scrape: &scrape
  # Scrape the targets of ServiceMonitors, PodMonitors, Probes and ScrapeConfigs. Aggregators may then list
  # and watch them, Services, EndpointSlices, Ingresses, HTTPRoutes, IngressRoutes, TraefikServices and Pods
  # in all namespaces. This raises the agents' memory limit and disk budgets.
  enabled: false
  # The interval for targets that set none, such as 15s or 1m. It must be at least 15s.
  interval: 30s
  # Also scrape pods and Services with the annotation prometheus.io/scrape.
  annotations: true
  # Also scrape the built-in targets: the API server, CoreDNS, and the other parts of the control plane
  # that run as pods.
  controlPlane: true
  # The limit of scraped series on each node, at most 70000.
  maxSeries: 50000
  # The limit of scraped series on each node for a namespace that is not in alerts.trustedNamespaces.
  # With 0, a namespace may use the series that its node has free.
  maxNamespaceSeries: 0
  # The disk space for scraped series on each node, per day of retention, in Mi or Gi. The chart adds it
  # to the default of sources.maxDisk, and twice that to the default of copies.maxDisk.
  diskPerDay: 256Mi
  # Selectors of scraped series that all namespaces may read. With the suffix "by LABEL", only the namespace
  # which that label names may read a series. Each must select by metric name and by the exporter's
  # namespace; see docs/trust.md.
  shared: []

# The history of pods, workloads and events, for /api/v1/workload, /api/v1/event and kube_* series.
states: &states
  # Record it. Aggregators may then list and watch these objects in all namespaces; see
  # docs/security.md.
  enabled: true

# Nodes that cannot run the agent, such as Windows nodes, Fargate and virtual kubelets.
agentless: &agentless
  # Aggregators read the kubelets of these nodes, and keep a short history; see docs/agentless.md.
  enabled: false

# How agents and aggregators verify a kubelet's certificate. By default, they use the cluster's CA.
kubelet: &kubelet
  # A ConfigMap in the release's namespace, with the kubelets' CA in ca.crt.
  caConfigMap: ""
  # Do not verify the certificate. kubeadm's kubelets need this, unless serverTLSBootstrap is on.
  insecureTLS: false

# The Deployment of aggregators, which query the agents and serve clients.
aggregator: &aggregator
  # The number of aggregators.
  replicas: 2

  # Bind port 8000, which has no authentication, to loopback, so that only kubectl port-forward
  # reaches it. With metricsApi, other clients use port 8443; see docs/security.md.
  loopback: false

  # Keep websites from reading port 8000 while kubectl port-forward runs. Leave it off if aggregators
  # have a sidecar proxy, as in a service mesh. See docs/security.md.
  checkHost: false

  # Run in the node's network, for an API server that cannot reach pods. This implies
  # loopback. See docs/platforms.md.
  hostNetwork: false

  image:
    # The image, without the registry.
    repository: rollcall-aggregator
    # Overrides image.tag for this image.
    tag: ""
    # A digest (sha256:…) to use instead of the tag.
    digest: ""

  # The timeout of a query that sets none, such as 30s. Empty keeps the default of --request-timeout.
  requestTimeout: ""
  # The variable GOGC. A higher value takes more memory and less CPU. 0 means 40, or up to 150 for a small heap.
  gcPercent: 0

  # Additional flags, such as --metric-resolution=30s.
  extraArgs: []
  # Additional environment variables.
  extraEnv: []
  # Additional volumes of the pod.
  extraVolumes: []
  # Additional mounts of the container.
  extraVolumeMounts: []

  # Requests and limits of the container. An empty memory limit means 1Gi.
  resources:
    requests:
      cpu: 20m
      memory: 128Mi
    limits:
      memory: ""

  # The priority class of the pods. With the default, an aggregator evicts other pods if no node has room.
  priorityClassName: system-cluster-critical
  # The node selector of the pods.
  nodeSelector:
    kubernetes.io/os: linux
  # The tolerations of the pods. They precede the chart's own, which replace the pod of a dead node after 15 s.
  tolerations: []
  # The affinity of the pods.
  affinity: {}
  # By default, the pods spread over nodes, and over zones if possible.
  topologySpreadConstraints: []

  # The security context of the pods.
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    seccompProfile:
      type: RuntimeDefault
  # The security context of the container.
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]

  # Annotations of the Deployment.
  annotations: {}
  # Annotations of the pods.
  podAnnotations: {}
  # Additional labels of the pods.
  podLabels: {}
  serviceAccount:
    # Annotations of the ServiceAccount.
    annotations: {}

  service:
    # Annotations of the Service rollcall-aggregator.
    annotations: {}

# metrics.k8s.io, for kubectl top and autoscalers, in place of metrics-server.
metricsApi: &metricsApi
  # Serve metrics.k8s.io.
  enabled: false
  # The port to which the API server connects. Open it in the firewall between control plane and pods.
  port: 8443
  # A Secret of the type kubernetes.io/tls with your own certificate for that port. The name
  # rollcall-metrics-api.NAMESPACE.svc keeps Rollcall's certificate. See docs/certificates.md.
  tlsSecret: ""
  apiService:
    # Register the APIService. With false, aggregators serve the API, but the API server keeps using
    # metrics-server.
    create: true
    # Apply the APIServices even if they name another Service, such as that of metrics-server.
    # With helm template and kubectl, false protects them only if you apply the guard first.
    takeOver: false
    # Register metrics.k8s.io/v1 beside v1beta1. All aggregators must serve it already.
    v1: false
    # Annotations of the APIServices.
    annotations: {}
  # A ValidatingAdmissionPolicy that prints a warning when a command, such as helm uninstall,
  # removes metrics.k8s.io. It denies nothing.
  warnOnRemoval: true
  service:
    # Annotations of the Service rollcall-metrics-api.
    annotations: {}

# custom.metrics.k8s.io, for autoscaling on the metrics of applications, in place of
# prometheus-adapter. See docs/autoscaling.md.
customMetrics: &customMetrics
  # Serve custom.metrics.k8s.io. This turns on scraping and opens metricsApi.port. It does not
  # register metrics.k8s.io.
  enabled: false
  # The period over which the rate of a counter is computed, from 30s to 10m. It is widened
  # to hold two scrapes. It also applies to externalMetrics.
  window: 2m
  # List the names of all teams' metrics in the API's discovery, which any authenticated user may read.
  # Unlisted metrics work too. It also applies to externalMetrics.
  listNames: true
  apiService:
    # Register the APIServices of v1beta2 and v1beta1. With false, aggregators serve the API, but the
    # API server keeps using its current provider.
    create: true
    # Apply the APIServices even if they name another Service, such as that of prometheus-adapter.
    # With helm template, false registers only v1beta1, and protects it only if the guard is applied first.
    takeOver: false
    # Annotations of the APIServices.
    annotations: {}

# external.metrics.k8s.io, for autoscaling on metrics such as a queue's length. Only one provider
# can serve it, so leave it off if you use KEDA. See docs/autoscaling.md.
externalMetrics: &externalMetrics
  # Serve external.metrics.k8s.io. This turns on scraping and opens metricsApi.port. It registers
  # no other API.
  enabled: false
  apiService:
    # Register the APIService. With false, aggregators serve the API, but the API server keeps
    # using its current provider.
    create: true
    # Apply the APIService even if it names another Service, such as that of prometheus-adapter.
    # With helm template, false protects it only if the guard is applied first.
    takeOver: false
    # Annotations of the APIService.
    annotations: {}

# An Ingress for the page and the API, which require a Kubernetes token. See docs/ingress.md.
ingress: &ingress
  # Create the Ingress. It needs metricsApi, customMetrics or externalMetrics.
  enabled: false
  # The host name, such as rollcall.example.com.
  host: ""
  # The IngressClass. The default is the cluster's.
  className: ""
  # The Secret with the host's certificate. The default is the controller's certificate.
  tlsSecret: ""
  # Annotations of the Ingress.
  annotations: {}
  # Forward to port 8000 instead, which serves all data to anyone. Set this only if your
  # controller authenticates users.
  unauthenticated: false

# The same with the Gateway API, version 1.4 or later. See docs/ingress.md.
httpRoute: &httpRoute
  # Create an HTTPRoute and a BackendTLSPolicy. They need metricsApi, customMetrics or externalMetrics.
  enabled: false
  # The host name, such as rollcall.example.com.
  host: ""
  # The Gateway and its HTTPS listener, such as [{name: public, namespace: gateways, sectionName: https}].
  parentRefs: []
  # The route's timeouts. Long queries need {request: 150s}. The default is the gateway's.
  timeouts: {}
  # Annotations of the HTTPRoute.
  annotations: {}
  # Forward to port 8000 instead, which serves all data to anyone. Set this only if your
  # gateway authenticates users.
  unauthenticated: false

# The Kubernetes Dashboard's graphs, in place of its metrics scraper.
dashboard: &dashboard
  # Serve the Dashboard's graphs.
  enabled: false
  # The Dashboard's namespace.
  namespace: kubernetes-dashboard
  # The number of pods that forward the Dashboard's requests to aggregators.
  replicas: 2
  # The names of the Services that the Dashboard queries.
  services:
  - kubernetes-dashboard-metrics-scraper
  - dashboard-metrics-scraper
  # The Dashboard's ServiceAccounts.
  serviceAccounts:
  - kubernetes-dashboard-api
  - kubernetes-dashboard
  # The address ranges that may reach the forwarders, such as [10.0.0.0/28]. They must include the
  # API server's. This needs networkPolicy.enabled. Default: all
  allowedCIDRs: []

# Scraping by Prometheus.
prometheus: &prometheus
  # Allow scrapes from namespaces with the label rollcall-metrics/scraper=true.
  enabled: false
  podMonitor:
    # Create PodMonitors. This needs the CRDs of the Prometheus operator.
    enabled: false
    # The scrape interval.
    interval: 30s
    # Also scrape the usage of nodes and pods. Turn this off if Prometheus scrapes the kubelets, and
    # should get only Rollcall's own metrics.
    usage: true
    # The sources whose series are scraped too, such as [cadvisor, kubelet]. Omit those that your
    # Prometheus already has from node_exporter or the kubelets.
    sources: []
    # Labels of the PodMonitors, such as release: kube-prometheus-stack.
    additionalLabels: {}

# Alerts, see docs/alerts.md. Each source of rules and each destination turns them on.
alerts: &alerts
  # Evaluate alerts even without a destination, for the page and kubectl rollcall alerts.
  enabled: false
  # A Secret with the URLs of Slack, Teams, PagerDuty, e-mail or webhooks, one per line, under any key.
  secret: ""
  # URLs of Alertmanagers, such as [http://alertmanager-operated.monitoring:9093].
  alertmanagers: []
  # A Secret with HTTP headers for the Alertmanagers, such as the key Authorization with "Bearer TOKEN".
  alertmanagerHeadersSecret: ""
  # Make Rollcall's silences take effect in the Alertmanagers.
  alertmanagerSilences: false
  # Include the built-in alerts.
  builtin: true
  # Names of built-in alerts to leave out.
  disabled: []
  # Which to evaluate if a loaded alert of kube-prometheus-stack has a built-in twin: both, stack or
  # builtin. See docs/alerts.md.
  twins: both
  # Groups of rules, as under the key groups of a Prometheus rule file.
  rules: []
  # A ConfigMap in the release's namespace with rule files.
  rulesConfigMap: ""
  # Load the rules of PrometheusRule objects. Aggregators may then list and watch them in all namespaces.
  prometheusRules: false
  # Load only the PrometheusRule objects with these labels. It has matchLabels and matchExpressions, like the
  # ruleSelector of the Prometheus operator.
  ruleSelector: {}
  # The namespaces whose PrometheusRule objects, ServiceMonitors and PodMonitors see the whole cluster.
  # Others see only their namespace. With scrape.enabled, this applies even if alerts are off.
  trustedNamespaces: []
  # Labels for all notifications, such as cluster: prod. The page shows the label cluster as its title, even if
  # alerts are off. That name can be read without a token.
  labels: {}
  # The URL at which people reach Rollcall's page, for links. The default is that of ingress or httpRoute.
  externalURL: ""

# Write every slot to a MariaDB or MySQL.
database: &database
  # A Secret with DB_HOST, DB_USER and DB_PASSWORD, see docs/sql.md. Default: none
  secret: ""
  # A data source and a dashboard for Grafana, in ConfigMaps with the labels grafana_datasource
  # and grafana_dashboard
  dashboard: false

# Send every sample to Mimir, Thanos, VictoriaMetrics, Cortex or Prometheus.
remoteWrite: &remoteWrite
  # A Secret with REMOTE_WRITE_URL and, optionally, credentials and limits for backfill, see
  # docs/long-history.md. Default: none
  secret: ""
  # Also send the sources proc and host, whatever REMOTE_WRITE_SOURCES says. Leave it off if the store gets
  # node_exporter's series.
  allSources: false
  # Add the labels that the dashboards and rules of kube-prometheus-stack select to the agents' series, also
  # where a Prometheus scrapes them. This starts a new set of series.
  kubePrometheusLabels: false
  # Selectors of series that the store does not get, such as '{__name__=~"go_.+"}'. Rollcall itself keeps them.
  drop: []
  export:
    # One aggregator also sends kube_*, ALERTS, up and recorded series, with the same Secret. First turn off
    # a kube-state-metrics whose series reach the store. See docs/long-history.md.
    enabled: false
    # The built-in and trusted recording rules to export: all, none, or dashboards for those that the
    # dashboards of kube-prometheus-stack read.
    rules: dashboards
    # Also export the recording rules of namespaces that are not trusted.
    teamRules: false

# A data source and dashboards for Grafana, see docs/grafana.md, in ConfigMaps with the labels
# grafana_datasource and grafana_dashboard.
grafana: &grafana
  # Create the ConfigMaps.
  enabled: false
  # Grafana's namespace, which must exist. It gets the ConfigMaps, also those of database.dashboard. With
  # grafana.enabled, all its pods may reach port 8000. By default, the ConfigMaps are in the release's
  # namespace, and no namespace is admitted.
  namespace: ""

# Labels on the Service rollcall-aggregator by which Headlamp and Lens find it. They may then prefer it
# to a Prometheus.
discovery: false

# NetworkPolicies, which are the only protection of port 8000.
networkPolicy: &networkPolicy
  # Create the NetworkPolicies.
  enabled: true

# Do not set these. Helm deletes the defaults of a section that you leave empty, and the
# templates restore them from here.
defaults:
  image: *image
  agent: *agent
  persistence: *persistence
  copies: *copies
  sources: *sources
  scrape: *scrape
  states: *states
  agentless: *agentless
  kubelet: *kubelet
  aggregator: *aggregator
  metricsApi: *metricsApi
  customMetrics: *customMetrics
  externalMetrics: *externalMetrics
  ingress: *ingress
  httpRoute: *httpRoute
  dashboard: *dashboard
  prometheus: *prometheus
  alerts: *alerts
  database: *database
  remoteWrite: *remoteWrite
  grafana: *grafana
  networkPolicy: *networkPolicy
