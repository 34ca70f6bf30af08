# Workloads that TestAlerts and TestWholeStack scale and update. They must raise no alert.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web, namespace: healthy}
  spec:
    replicas: 6
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: &pod
        containers:
        - name: main
          image: &image rollcall.test/workload:test
          args: [serve, "--listen=:8080"]
          readinessProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 5}
          resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: 500m, memory: 64Mi}}

# TestWholeStack adds replicas.
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: steady, namespace: healthy}
  spec:
    selector: {matchLabels: {app: steady}}
    template: {metadata: {labels: {app: steady}}, spec: *pod}

- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db, namespace: healthy}
  spec:
    replicas: 2
    selector: {matchLabels: {app: db}}
    template: {metadata: {labels: {app: db}}, spec: *pod}

- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: logs, namespace: healthy}
  spec:
    selector: {matchLabels: {app: logs}}
    template: {metadata: {labels: {app: logs}}, spec: *pod}

- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: report, namespace: healthy}
  spec:
    schedule: "*/2 * * * *"
    jobTemplate:
      spec:
        template:
          spec:
            restartPolicy: Never
            containers: [{name: work, image: *image, args: [burn, --millicores=10, --for=40s]}]

- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: web, namespace: healthy}
  spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}

- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: pods, namespace: healthy}
  spec: {hard: {pods: "100"}}

# The Prometheus of TestWholeStack reads the kubelets' metrics as this account.
- apiVersion: v1
  kind: ServiceAccount
  metadata: {name: prometheus, namespace: healthy}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRole
  metadata: {name: prometheus}
  rules: [{apiGroups: [""], resources: [nodes/metrics], verbs: [get]}, {nonResourceURLs: [/metrics, /metrics/slis], verbs: [get]}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  metadata: {name: prometheus}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prometheus}
  subjects: [{kind: ServiceAccount, name: prometheus, namespace: healthy}]
