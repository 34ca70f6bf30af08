# The objects whose states TestIncident compares.
# Pods run on the node with the label doomed, which the test deletes.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web, namespace: shop, labels: {app.kubernetes.io/name: web}}
  spec:
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web, app.kubernetes.io/partOf: shop}}
      spec:
        nodeSelector: &doomed {doomed: "true"}
        terminationGracePeriodSeconds: 1
        containers:
        - name: web
          image: &image rollcall.test/workload:test
          args: [burn, --millicores=100]
          resources: {requests: {cpu: 100m, memory: 16Mi}}

# Its container is killed for lack of memory before the kubelet measures it. The init container
# keeps the number of restarts at 0 for more than a slot, as increase() needs.
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: leak, namespace: shop}
  spec:
    strategy: {type: Recreate}
    selector: {matchLabels: {app: leak}}
    template:
      metadata: {labels: {app: leak}}
      spec:
        nodeSelector: *doomed
        terminationGracePeriodSeconds: 1
        initContainers:
        - {name: prepare, image: *image, args: [burn, --millicores=0, --for=20s], resources: {requests: {cpu: 5m}}}
        containers:
        - name: hold
          image: *image
          args: [burn, --millicores=0, --memory=67108864]
          resources: {requests: {cpu: 10m}, limits: {memory: 32Mi}}

# Between two runs it has neither a Job nor a pod.
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: report, namespace: shop}
  spec:
    schedule: "* * * * *"
    startingDeadlineSeconds: 50
    successfulJobsHistoryLimit: 0
    jobTemplate:
      spec:
        template:
          spec:
            nodeSelector: *doomed
            restartPolicy: Never
            containers:
            - {name: work, image: *image, args: [burn, --millicores=20, --for=35s], resources: {requests: {cpu: 20m}}}

- apiVersion: batch/v1
  kind: Job
  metadata: {name: succeeds, namespace: shop}
  spec:
    activeDeadlineSeconds: 600
    template:
      spec:
        nodeSelector: *doomed
        restartPolicy: Never
        containers: [{name: work, image: *image, args: [burn, --millicores=0, --for=1s]}]

- apiVersion: batch/v1
  kind: Job
  metadata: {name: fails, namespace: shop}
  spec:
    backoffLimit: 0
    template:
      spec:
        nodeSelector: *doomed
        restartPolicy: Never
        containers: [{name: work, image: *image, args: [unknown]}]

# It has a native sidecar and a volume, and is resized in place.
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db, namespace: shop}
  spec:
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec:
        nodeSelector: *doomed
        terminationGracePeriodSeconds: 1
        initContainers:
        - name: proxy
          image: *image
          args: [pause]
          restartPolicy: Always
          resources: {requests: {cpu: 5m, memory: 8Mi}, limits: {memory: 24Mi}}
        containers:
        - name: db
          image: *image
          args: [pause]
          resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: 200m, memory: 48Mi}}
          volumeMounts: [{name: data, mountPath: /data}]
        volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]

- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: data, labels: {disk: local}}
  spec:
    capacity: {storage: 1Gi}
    accessModes: [ReadWriteOnce]
    storageClassName: local
    hostPath: {path: /var/lib/shop, type: DirectoryOrCreate}

- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data, namespace: shop}
  spec: {accessModes: [ReadWriteOnce], storageClassName: local, resources: {requests: {storage: 1Gi}}}

# It has resources of its own. It is evicted, which takes more than a slot.
- apiVersion: v1
  kind: Pod
  metadata: {name: shared, namespace: shop}
  spec:
    nodeSelector: *doomed
    resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}
    containers: [{name: idle, image: *image, args: [pause], lifecycle: {preStop: {sleep: {seconds: 20}}}}]

- apiVersion: v1
  kind: Pod
  metadata: {name: pending, namespace: shop}
  spec:
    containers: [{name: idle, image: *image, args: [pause], resources: {requests: {cpu: "1000"}}}]

# Its init container fails again and again.
- apiVersion: v1
  kind: Pod
  metadata: {name: stuck, namespace: shop}
  spec:
    nodeSelector: *doomed
    terminationGracePeriodSeconds: 1
    initContainers: [{name: prepare, image: *image, args: [unknown]}]
    containers: [{name: idle, image: *image, args: [pause]}]

- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: web, namespace: shop}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
    maxReplicas: 1
    metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}]

- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: web, namespace: shop}
  spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}

- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: shop, namespace: shop}
  spec: {hard: {pods: "50", requests.storage: 10Gi}}

# Two tenants of shop. Only the viewer may read events.
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: viewer, namespace: shop}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: reader, namespace: shop}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: viewer, namespace: shop}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: ServiceAccount, name: viewer, namespace: shop}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: reader, namespace: shop}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rollcall-metrics-reader}
  subjects: [{kind: ServiceAccount, name: reader, namespace: shop}]

# The events about this pod are in a namespace that neither tenant may see.
- apiVersion: v1
  kind: Pod
  metadata: {name: private, namespace: default}
  spec:
    nodeSelector: {no-such: node}
    containers: [{name: idle, image: *image, args: [pause]}]

# These objects have no pods. They are deleted, but a finalizer keeps them.
- {apiVersion: v1, kind: Namespace, metadata: {name: closing, labels: {team: none}}}
- apiVersion: apps/v1
  kind: Deployment
  metadata: &kept {name: kept, namespace: closing, finalizers: [rollcall.test/keep]}
  spec:
    replicas: 0
    selector: &selector {matchLabels: {app: kept}}
    template: &template
      metadata: {labels: {app: kept}}
      spec: {nodeSelector: {no-such: node}, containers: [{name: idle, image: *image}]}
- {apiVersion: apps/v1, kind: StatefulSet, metadata: *kept, spec: {replicas: 0, ordinals: {start: 3}, selector: *selector, template: *template}}
- {apiVersion: apps/v1, kind: DaemonSet, metadata: *kept, spec: {selector: *selector, template: *template}}
- apiVersion: batch/v1
  kind: Job
  metadata: *kept
  spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: idle, image: *image}]}}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: *kept
  spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: kept}, maxReplicas: 2}
- {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: *kept, spec: {maxUnavailable: 1, selector: *selector}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: *kept, spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 5Gi}}}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: kept, finalizers: [rollcall.test/keep]}
  spec: {capacity: {storage: 1Mi}, accessModes: [ReadOnlyMany], csi: {driver: rollcall.test, volumeHandle: kept}}
