# Together, these objects have a sample of every family.
- apiVersion: apps/v1
  kind: Deployment
  metadata: {namespace: shop, name: web, generation: 4, annotations: {deployment.kubernetes.io/revision: "2"}}
  spec:
    replicas: 10
    paused: true
    strategy: {rollingUpdate: {maxSurge: 25%, maxUnavailable: 25%}}
    template: {spec: {initContainers: [{name: setup, image: "setup:1"}], containers: [{name: app, image: "web:2"}, {name: log, image: "log:1"}]}}
  status:
    {observedGeneration: 3, replicas: 11, availableReplicas: 7, readyReplicas: 8, unavailableReplicas: 4, updatedReplicas: 5, terminatingReplicas: 1,
     conditions: [{type: Available, status: "False", reason: MinimumReplicasUnavailable}, {type: ReplicaFailure, status: "True", reason: FailedCreate}]}
- {apiVersion: apps/v1, kind: Deployment, metadata: {namespace: shop, name: new}, spec: {replicas: 1, strategy: {rollingUpdate: {}}}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {namespace: shop, name: web-1, generation: 2}
  spec: {replicas: 6}
  status: {observedGeneration: 1, replicas: 5, fullyLabeledReplicas: 4, readyReplicas: 3, terminatingReplicas: 7}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {namespace: shop, name: db, generation: 9}
  spec:
    replicas: 7
    ordinals: {start: 1}
    persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
    template: {spec: {containers: [{name: db, image: "db:2"}]}}
  status: {observedGeneration: 8, currentRevision: db-a, updateRevision: db-b, replicas: 6, availableReplicas: 3, currentReplicas: 4, readyReplicas: 5, updatedReplicas: 2}
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {namespace: shop, name: logs, generation: 12, annotations: {deprecated.daemonset.template.generation: "3"}}
  spec: {template: {spec: {containers: [{name: logs, image: "logs:3"}]}}}
  status:
    {observedGeneration: 11, desiredNumberScheduled: 9, currentNumberScheduled: 8, updatedNumberScheduled: 2,
     numberAvailable: 5, numberUnavailable: 4, numberMisscheduled: 1, numberReady: 6}
- apiVersion: batch/v1
  kind: Job
  metadata: {namespace: shop, name: done}
  spec: {activeDeadlineSeconds: 600, completions: 5, parallelism: 2}
  status:
    {succeeded: 5, failed: 1, startTime: "2026-01-01T00:00:00Z", completionTime: "2026-01-01T00:01:00Z",
     conditions: [{type: Suspended, status: "False"}, {type: Complete, status: "True"}]}
- {apiVersion: batch/v1, kind: Job, metadata: {namespace: shop, name: failed}, status: {failed: 3, conditions: [{type: Failed, status: "True", reason: BackoffLimitExceeded}]}}
- {apiVersion: batch/v1, kind: Job, metadata: {namespace: shop, name: policy}, status: {failed: 3, conditions: [{type: Failed, status: "True", reason: PodFailurePolicy}]}}
- {apiVersion: batch/v1, kind: Job, metadata: {namespace: shop, name: late}, status: {active: 2, ready: 1, conditions: [{type: Failed, status: "True", reason: DeadlineExceeded}]}}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {namespace: shop, name: report}
  spec: {schedule: "0 * * * *", timeZone: UTC, concurrencyPolicy: Forbid, suspend: true, startingDeadlineSeconds: 30, failedJobsHistoryLimit: 2, successfulJobsHistoryLimit: 3}
  status: {active: [{name: report-1}], lastScheduleTime: "2026-01-01T01:00:00Z", lastSuccessfulTime: "2026-01-01T00:01:00Z"}
- {apiVersion: batch/v1, kind: CronJob, metadata: {namespace: shop, name: new, creationTimestamp: "2026-01-01T10:00:00Z"}, spec: {schedule: "@daily"}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {namespace: shop, name: web, generation: 2}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
    maxReplicas: 20
    metrics:
      - {type: Resource, resource: {name: cpu, target: {averageUtilization: 80}}}
      - {type: ContainerResource, containerResource: {name: memory, container: app, target: {averageValue: 1Gi}}}
      - {type: Pods, pods: {metric: {name: requests}, target: {averageValue: 1500m}}}
      - {type: Object, object: {metric: {name: hits}, target: {value: 2k}}}
      - {type: External, external: {metric: {name: queue}, target: {value: "30"}}}
  status: {currentReplicas: 10, desiredReplicas: 12, conditions: [{type: AbleToScale, status: "True"}]}
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {namespace: shop, name: web}
  status: {observedGeneration: 1, currentHealthy: 8, desiredHealthy: 6, expectedPods: 10, disruptionsAllowed: 2}
- apiVersion: v1
  kind: ResourceQuota
  metadata: {namespace: shop, name: team}
  status: {hard: {requests.cpu: "10", pods: "50", requests.storage: 1Ei}, used: {requests.cpu: 1100m, pods: "7"}}
- {apiVersion: v1, kind: Namespace, metadata: {name: shop}, status: {phase: Terminating, conditions: [{type: NamespaceContentRemaining, status: "True"}]}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {namespace: shop, name: data}
  spec: {storageClassName: fast, volumeName: csi, volumeMode: Block, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  status: {phase: Bound, conditions: [{type: Resizing, status: Unknown}]}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: csi}
  spec:
    {storageClassName: fast, persistentVolumeReclaimPolicy: Retain, volumeMode: Block, accessModes: [ReadWriteOnce, ReadOnlyMany], capacity: {storage: 2Gi},
     claimRef: {namespace: shop, name: data}, csi: {driver: disk.example.com, volumeHandle: d-1}}
  status: {phase: Bound}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: local}, spec: {local: {path: /mnt, fsType: xfs}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: host}, spec: {hostPath: {path: /srv, type: Directory}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: nfs}, spec: {nfs: {server: files, path: /export}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: iscsi}, spec: {iscsi: {targetPortal: "san:3260", iqn: iqn.a, lun: 0, initiatorName: iqn.b}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: fc}, spec: {fc: {wwids: [a, b], targetWWNs: [c, d], lun: 2}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: gce}, spec: {gcePersistentDisk: {pdName: g}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: ebs}, spec: {awsElasticBlockStore: {volumeID: e}}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: azure}, spec: {azureDisk: {diskName: z}}}
