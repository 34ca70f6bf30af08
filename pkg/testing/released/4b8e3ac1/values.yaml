# Each document is a set of values that this chart accepts. Together they set every value.
createNamespace: true
image: {registry: registry.example.com/rollcall, pullPolicy: Always}
imagePullSecrets: [{name: password}]
commonLabels: {team: observing}
agent:
  image: {repository: agent, tag: v9.9.8}
  resources: {requests: {cpu: 20m}, limits: {memory: 1Gi}}
  priorityClassName: ""
  nodeSelector: {disk: ssd}
  tolerations: []
  affinity: {podAffinity: {}}
  podSecurityContext: {runAsUser: 1}
  securityContext: {privileged: false}
  updateStrategy: {type: OnDelete}
  extraArgs: [--metric-resolution=30s]
  extraEnv: [{name: GOGC, value: "50"}]
  extraVolumes: [{name: more, emptyDir: {}}]
  extraVolumeMounts: [{name: more, mountPath: /more}]
  annotations: {a: b}
  podAnnotations: {c: d}
  podLabels: {e: f}
  serviceAccount: {annotations: {g: h}}
persistence: {type: hostPath, hostPath: /data/rollcall}
copies: {count: 3, holders: "pool in (system, infra),!spot", maxDisk: 1Gi}
sources: {proc: false, host: true, kubeletMetrics: true, maxDisk: 64Mi}
scrape: {enabled: true, interval: 1m, annotations: false, controlPlane: false, maxSeries: 20000, maxNamespaceSeries: 5000, diskPerDay: 128Mi, shared: ['pg_up{namespace="databases"}']}
agentless: {enabled: true}
kubelet: {caConfigMap: kubelet-ca}
aggregator:
  replicas: 3
  requestTimeout: 30s
  gcPercent: 80
  image: {repository: aggregator, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
  resources: {requests: {cpu: 20m}, limits: {memory: 2Gi}}
  priorityClassName: important
  nodeSelector: {disk: ssd}
  podSecurityContext: {runAsUser: 1}
  securityContext: {privileged: false}
  extraArgs: [--log-level=debug]
  extraEnv: [{name: GOGC, value: "50"}]
  extraVolumes: [{name: more, emptyDir: {}}]
  extraVolumeMounts: [{name: more, mountPath: /more}]
  tolerations: [{operator: Exists}]
  affinity: {nodeAffinity: {}}
  topologySpreadConstraints: [{topologyKey: zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}]
  annotations: {a: b}
  podAnnotations: {c: d}
  podLabels: {e: f}
  serviceAccount: {annotations: {g: h}}
  service: {annotations: {i: j}}
metricsApi: {enabled: true, port: 10443, tlsSecret: my-certificate, warnOnRemoval: false, apiService: {v1: true, annotations: {k: l}, takeOver: true}, service: {annotations: {m: o}}}
customMetrics: {enabled: true, window: 5m, apiService: {annotations: {t: u}, takeOver: true}}
externalMetrics: {enabled: true, apiService: {annotations: {v: w}, takeOver: true}}
ingress: {enabled: true, host: rollcall.example.com, className: traefik, tlsSecret: rollcall-tls, annotations: {p: q}}
httpRoute: {enabled: true, host: rollcall.example.com, parentRefs: [{name: public, namespace: gateways, sectionName: https}], annotations: {r: s}, timeouts: {request: 150s}}
dashboard: {enabled: true, replicas: 1, namespace: board, services: [scraper], serviceAccounts: [api], allowedCIDRs: [10.0.0.0/28]}
prometheus: {enabled: true, podMonitor: {enabled: true, interval: 1m, usage: false, sources: [cadvisor], additionalLabels: {release: prometheus}}}
alerts:
  secret: my-receivers
  alertmanagers: ["http://alertmanager:9093"]
  alertmanagerHeadersSecret: my-headers
  alertmanagerSilences: true
  builtin: false
  disabled: [Watchdog]
  twins: stack
  rules: [{name: mine, rules: [{alert: Down, expr: up == 0}]}]
  rulesConfigMap: my-rules
  prometheusRules: true
  trustedNamespaces: [monitoring]
  labels: {cluster: prod}
  externalURL: https://rollcall.example.com
database: {secret: my-database, dashboard: true}
remoteWrite: {secret: my-store, allSources: true, kubePrometheusLabels: true, export: {enabled: true, rules: all, teamRules: true}}
grafana: {enabled: true, namespace: grafana}
discovery: true
---
image: {tag: v2}
---
agent: {image: {digest: 'sha256:0000000000000000000000000000000000000000000000000000000000000000'}}
---
aggregator: {image: {tag: v2}}
---
aggregator: {loopback: true}
---
persistence: {sizeLimit: 1Gi}
---
kubelet: {insecureTLS: true}
---
networkPolicy: {enabled: false}
---
aggregator: {hostNetwork: true}
---
openShift: true
---
alerts: {enabled: true}
---
states: {enabled: false}
---
metricsApi: {enabled: true, apiService: {create: false}}
---
metricsApi: {enabled: true, apiService: {takeOver: true}}
---
customMetrics: {enabled: true, apiService: {create: false}}
---
externalMetrics: {enabled: true, apiService: {create: false}}
---
retention: 14d
---
ingress: {enabled: true, host: rollcall.example.com, unauthenticated: true}
---
httpRoute: {enabled: true, host: rollcall.example.com, parentRefs: [{name: public}], unauthenticated: true}
