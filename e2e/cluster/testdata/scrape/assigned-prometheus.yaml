# Prometheus' jobs for assigned.yaml, with the operator's labels, and for the API server, with the built-in ones.
global: {scrape_interval: 15s}
scrape_configs:
- job_name: builtin/apiserver
  scheme: https
  authorization: &token {credentials: $TOKEN}
  tls_config: &tls {ca: $CA}
  kubernetes_sd_configs: &endpoints
  - {role: endpoints, api_server: "https://10.99.0.1:6443", authorization: *token, tls_config: *tls}
  relabel_configs:
  - {action: keep, source_labels: [__meta_kubernetes_service_name], regex: kubernetes}
  - {target_label: job, replacement: apiserver}
  - {target_label: namespace, replacement: kube-system}

- job_name: serviceMonitor/kube-system/database/0
  kubernetes_sd_configs: *endpoints
  relabel_configs:
  - {action: keep, source_labels: [__meta_kubernetes_service_label_app], regex: database}
  - {target_label: namespace, source_labels: [__meta_kubernetes_namespace]}
  - {target_label: service, source_labels: [__meta_kubernetes_service_name]}
  - {target_label: job, source_labels: [__meta_kubernetes_service_name]}
  - {target_label: endpoint, source_labels: [__meta_kubernetes_endpoint_port_name]}

- job_name: scrapeConfig/kube-system/machine
  static_configs: [{targets: ["10.99.0.1:19102"], labels: {job: machine, rack: a}}]

- job_name: probe/kube-system/site
  metrics_path: /probe
  params: {module: [page]}
  static_configs:
  - targets: ["http://10.99.0.1:19102/metrics", "http://10.99.0.1:19102/missing"]
    labels: {job: site, namespace: kube-system, team: web}
  relabel_configs:
  - {target_label: __param_target, source_labels: [__address__]}
  - {target_label: instance, source_labels: [__address__]}
  # Prometheus runs outside the cluster, and cannot use the Service.
  - {target_label: __address__, replacement: "10.99.0.1:19115"}
