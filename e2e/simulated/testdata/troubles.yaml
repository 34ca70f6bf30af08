# Objects that cause the built-in alerts and problems, or that these must ignore. Their times refer to a simulated
# clock that starts on 2000-01-01 at 00:00. An object without a creationTimestamp was created a day before that.
#
# The annotations describe each object at second 570:
#   alerts    the rules whose conditions hold for it. It must have the same problems; see problemOfAlert.
#   problems  its problems, if they differ on purpose. The reason is in "because".
#   pods      "none" for a workload that lacks the ready pods that its status counts. The test adds those of the others.
#   volume    what the kubelet reports about a claim; see volumeSample.
#
# The alerts of an autoscaler are listed at its workload.
# PodsUnschedulable names only a namespace, so each pod without a node has a namespace of its name.

apiVersion: v1
kind: Node
metadata: {name: unreachable, annotations: {alerts: NodeNotReady}}
status: {conditions: [{type: Ready, status: Unknown}]}
---
apiVersion: v1
kind: Node
metadata: {name: broken, annotations: {alerts: NodeNotReady NodeUnderPressure}}
status: {conditions: [{type: Ready, status: "False"}, {type: DiskPressure, status: "True"}]}
---
apiVersion: v1
kind: Node
metadata:
  name: booting
  creationTimestamp: "2000-01-01T00:00:00Z"
  annotations: {problems: node_not_ready, because: "the list gives a new node 5 minutes, and the alert 10"}
status: {conditions: [{type: Ready, status: "False"}]}
---
apiVersion: v1
kind: Node
metadata: {name: cordoned, annotations: {problems: node_not_ready, because: the alert ignores nodes under maintenance}}
spec: {unschedulable: true}
status: {conditions: [{type: Ready, status: Unknown}, {type: DiskPressure, status: "True"}]}
---
apiVersion: v1
kind: Node
metadata: {name: scaled-down}
spec: {taints: [{key: ToBeDeletedByClusterAutoscaler, effect: NoSchedule}]}
status: {conditions: [{type: Ready, status: Unknown}]}
---
apiVersion: v1
kind: Node
metadata: {name: spot-of-gke}
spec: {taints: [{key: cloud.google.com/impending-node-termination, effect: NoSchedule}]}
status: {conditions: [{type: Ready, status: Unknown}]}
---
apiVersion: v1
kind: Node
metadata: {name: spot-of-aws}
spec: {taints: [{key: aws-node-termination-handler/spot-itn, effect: NoSchedule}]}
status: {conditions: [{type: Ready, status: Unknown}]}
---
apiVersion: v1
kind: Node
metadata: {name: spot-at-risk, annotations: {alerts: NodeNotReady}}
spec: {taints: [{key: aws-node-termination-handler/rebalance-recommendation, effect: NoSchedule}]}
status: {conditions: [{type: Ready, status: Unknown}]}
---
apiVersion: v1
kind: Node
metadata: {name: deleting, deletionTimestamp: "2000-01-01T00:00:00Z"}
status: {conditions: [{type: Ready, status: Unknown}]}
---
apiVersion: v1
kind: Node
metadata: {name: without-agent}
status: {conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Node
metadata: {name: old}
status: {conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: crashing, annotations: {alerts: ContainerCrashLooping}}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 5
    state: {waiting: {reason: CrashLoopBackOff}}
    lastState: {terminated: {reason: Error, exitCode: 1, finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: crashing-twice
  annotations: {problems: crash_loop, because: the alert waits for three restarts}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 2
    state: {waiting: {reason: CrashLoopBackOff}}
    lastState: {terminated: {reason: Error, exitCode: 1, finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: crashing-on-dead-node
  annotations: {alerts: ContainerCrashLooping, problems: "", because: the failure of a node resolves no alert}
spec: {nodeName: unreachable, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses: [{name: app, restartCount: 5, state: {waiting: {reason: CrashLoopBackOff}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: bad-command, annotations: {alerts: ContainerCrashLooping}}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses: [{name: app, restartCount: 5, state: {waiting: {reason: RunContainerError}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: exiting-with-0, annotations: {alerts: ContainerCrashLooping}}
spec: {nodeName: sick, restartPolicy: Always, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 5
    state: {terminated: {reason: Completed, exitCode: 0, finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: done-beside-proxy}
spec: {nodeName: sick, restartPolicy: OnFailure, containers: [{name: app}, {name: proxy}]}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 5
    state: {terminated: {reason: Completed, exitCode: 0, finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: rebooted}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 3
    state: {terminated: {reason: Unknown, exitCode: 255, finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: shut-down}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 3
    state: {terminated: {reason: Error, exitCode: 143, startedAt: "1999-12-31T12:00:00Z", finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: vanished}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Running
  containerStatuses: [{name: app, restartCount: 5, state: {terminated: {reason: ContainerStatusUnknown, exitCode: 137}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: init-failing, annotations: {alerts: ContainerCrashLooping}}
spec: {nodeName: sick, initContainers: [{name: first}], containers: [{name: app}]}
status:
  phase: Pending
  initContainerStatuses:
  - name: first
    restartCount: 5
    state: {terminated: {reason: Error, exitCode: 1, finishedAt: "2000-01-01T00:00:00Z"}}
  containerStatuses: [{name: app, state: {waiting: {reason: PodInitializing}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: init-done}
spec: {nodeName: sick, initContainers: [{name: first}], containers: [{name: app}]}
status:
  phase: Running
  initContainerStatuses:
  - name: first
    restartCount: 5
    state: {terminated: {reason: Completed, exitCode: 0, finishedAt: "2000-01-01T00:00:00Z"}}
  containerStatuses: [{name: app, state: {running: {startedAt: "2000-01-01T00:00:00Z"}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: sidecar-exiting-with-0, annotations: {alerts: ContainerCrashLooping}}
spec: {nodeName: sick, initContainers: [{name: first, restartPolicy: Always}], containers: [{name: app}]}
status:
  phase: Running
  initContainerStatuses:
  - name: first
    restartCount: 5
    state: {terminated: {reason: Completed, exitCode: 0, finishedAt: "2000-01-01T00:00:00Z"}}
  containerStatuses: [{name: app, state: {running: {startedAt: "2000-01-01T00:00:00Z"}}}]
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: loop-of-kills
  annotations:
    alerts: ContainerCrashLooping ContainerOOMKilled
    problems: crash_loop
    because: the list has one entry for one cause
spec: {nodeName: sick, containers: [{name: app, resources: {limits: {memory: 64Mi}}}]}
status:
  phase: Running
  containerStatuses:
  - name: app
    restartCount: 5
    state: {waiting: {reason: CrashLoopBackOff}}
    lastState: {terminated: {reason: OOMKilled, exitCode: 137, finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: init-loop-of-kills
  annotations:
    alerts: ContainerCrashLooping ContainerOOMKilled
    problems: crash_loop
    because: the list has one entry for one cause
spec: {nodeName: sick, initContainers: [{name: first, resources: {limits: {memory: 64Mi}}}], containers: [{name: app}]}
status:
  phase: Pending
  initContainerStatuses:
  - name: first
    restartCount: 5
    state: {waiting: {reason: CrashLoopBackOff}}
    lastState: {terminated: {reason: OOMKilled, exitCode: 137, finishedAt: "2000-01-01T00:00:00Z"}}
  containerStatuses: [{name: app, state: {waiting: {reason: PodInitializing}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: killed, annotations: {alerts: ContainerOOMKilled}}
spec: {nodeName: sick, containers: [{name: app, resources: {limits: {memory: 64Mi}}}]}
status:
  phase: Failed
  containerStatuses:
  - name: app
    restartCount: 3
    state: {terminated: {reason: OOMKilled, exitCode: 137, finishedAt: "2000-01-01T00:00:00Z"}}
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: init-killed
  annotations: {problems: oom_kill, because: "the rule matches a kill without a recent start for 80 s, and the list shows it for an hour"}
spec: {nodeName: sick, restartPolicy: Never, initContainers: [{name: first}], containers: [{name: app}]}
status:
  phase: Failed
  initContainerStatuses:
  - name: first
    state: {terminated: {reason: OOMKilled, exitCode: 137, finishedAt: "2000-01-01T00:00:00Z"}}
  containerStatuses: [{name: app, state: {waiting: {reason: PodInitializing}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: init-killed-at-once, annotations: {alerts: ContainerOOMKilled}}
spec: {nodeName: sick, restartPolicy: Never, initContainers: [{name: first, resources: {limits: {memory: 64Mi}}}], containers: [{name: app}]}
status:
  phase: Failed
  initContainerStatuses:
  - name: first
    state: {terminated: {reason: OOMKilled, exitCode: 137, startedAt: "2000-01-01T00:00:00Z", finishedAt: "2000-01-01T00:00:05Z"}}
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: no-image, annotations: {alerts: ContainerCannotStart}}
spec: {nodeName: sick, initContainers: [{name: first}], containers: [{name: app}]}
status:
  phase: Pending
  initContainerStatuses: [{name: first, state: {waiting: {reason: ErrImagePull}}}]
  containerStatuses: [{name: app, state: {waiting: {reason: PodInitializing}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: no-registry, annotations: {alerts: ContainerCannotStart}}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Pending
  containerStatuses: [{name: app, state: {waiting: {reason: RegistryUnavailable}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: unsigned, annotations: {alerts: ContainerCannotStart}}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Pending
  containerStatuses: [{name: app, state: {waiting: {reason: SignatureValidationFailed}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: no-secret, annotations: {alerts: ContainerCannotStart}}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Pending
  containerStatuses: [{name: app, state: {waiting: {reason: CreateContainerConfigError}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: not-created, annotations: {alerts: ContainerCannotStart}}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Pending
  containerStatuses: [{name: app, state: {waiting: {reason: CreateContainerError}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: terminating, deletionTimestamp: "2000-01-01T00:00:00Z"}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Pending
  containerStatuses: [{name: app, state: {waiting: {reason: ImagePullBackOff}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: past-deadline}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Failed
  containerStatuses: [{name: app, state: {waiting: {reason: ImagePullBackOff}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: no-mount, annotations: {alerts: PodStuckStarting}}
spec: {nodeName: sick, containers: [{name: app}]}
status:
  phase: Pending
  containerStatuses: [{name: app, state: {waiting: {reason: ContainerCreating}}}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: unschedulable, name: unschedulable, annotations: {alerts: PodsUnschedulable}}
spec: {containers: [{name: app}]}
status:
  phase: Pending
  conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, lastTransitionTime: "1999-12-31T00:00:00Z"}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: gated, name: gated}
spec: {containers: [{name: app}]}
status:
  phase: Pending
  conditions: [{type: PodScheduled, status: "False", reason: SchedulingGated, lastTransitionTime: "1999-12-31T00:00:00Z"}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: given-up, name: given-up}
spec: {containers: [{name: app}]}
status:
  phase: Failed
  conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, lastTransitionTime: "1999-12-31T00:00:00Z"}]
---
apiVersion: v1
kind: Pod
metadata: {namespace: shop, name: database, annotations: {alerts: ContainerCPUThrottled ContainerNearMemoryLimit}}
spec:
  nodeName: sick
  containers: [{name: app, resources: {limits: {cpu: "1", memory: 1Gi}}}]
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - {name: archive, persistentVolumeClaim: {claimName: archive, readOnly: true}}
status:
  phase: Running
  containerStatuses: [{name: app, state: {running: {startedAt: "2000-01-01T00:00:00Z"}}}]
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: short-periods
  annotations: {problems: throttled, because: "45 % is above the 25 % of the list, and below the 50 % of the alert"}
spec: {nodeName: sick, containers: [{name: app, resources: {limits: {cpu: "1"}}}]}
status:
  phase: Running
  containerStatuses: [{name: app, state: {running: {startedAt: "2000-01-01T00:00:00Z"}}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  namespace: shop
  name: data
  annotations: {volume: dwindling, alerts: VolumeAlmostFull VolumeAlmostOutOfInodes VolumeFillingUp VolumeRunningOutOfInodes}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {namespace: shop, name: archive, annotations: {volume: dwindling, alerts: VolumeFillingUp VolumeRunningOutOfInodes}}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {namespace: shop, name: read-only, annotations: {volume: dwindling}}
spec: {accessModes: [ReadOnlyMany]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  namespace: shop
  name: also-writable
  annotations: {volume: dwindling, alerts: VolumeAlmostFull VolumeAlmostOutOfInodes VolumeFillingUp VolumeRunningOutOfInodes}
spec: {accessModes: [ReadOnlyMany, ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {namespace: shop, name: excluded, labels: {excluded_from_alerts: "true"}, annotations: {volume: dwindling}}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  namespace: shop
  name: excluded-with-hyphens
  labels: {excluded-from-alerts: "true"}
  annotations: {volume: dwindling}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {namespace: shop, name: device, annotations: {volume: raw block}}
spec: {accessModes: [ReadWriteOnce], volumeMode: Block}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {namespace: shop, name: cephfs, annotations: {volume: no inode limit}}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  namespace: shop
  name: many-files
  annotations: {volume: inodes exhausted, alerts: VolumeAlmostOutOfInodes VolumeRunningOutOfInodes}
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  namespace: shop
  name: tight
  annotations:
    volume: 93 % full
    problems: volume_full
    because: "the list warns from 90 %, and the alert is critical from 95 %"
spec: {accessModes: [ReadWriteOnce]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: stuck, annotations: {alerts: DeploymentRolloutStuck}}
spec: {replicas: 2}
status: {readyReplicas: 1, conditions: [{type: Progressing, status: "False", reason: ProgressDeadlineExceeded}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: outdated, annotations: {alerts: WorkloadDown, pods: none}}
spec: {replicas: 1}
status: {readyReplicas: 1, availableReplicas: 1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: degraded, annotations: {alerts: DeploymentReplicasMissing}}
spec: {replicas: 2}
status: {readyReplicas: 1, availableReplicas: 1, conditions: [{type: Progressing, status: "True", reason: NewReplicaSetAvailable}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: stuck, annotations: {alerts: StatefulSetRolloutStuck}}
spec: {replicas: 3}
status: {replicas: 3, readyReplicas: 2, updatedReplicas: 1, currentRevision: one, updateRevision: two}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: degraded, annotations: {alerts: StatefulSetReplicasMissing}}
spec: {replicas: 3}
status: {replicas: 3, readyReplicas: 2, updatedReplicas: 3, currentRevision: one, updateRevision: one}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: on-delete, annotations: {alerts: StatefulSetReplicasMissing}}
spec: {replicas: 3, updateStrategy: {type: OnDelete}}
status: {replicas: 3, readyReplicas: 2, updatedReplicas: 3, currentRevision: one, updateRevision: two}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: shop, name: stuck, annotations: {alerts: DaemonSetRolloutStuck}}
status: {numberReady: 7, desiredNumberScheduled: 9, currentNumberScheduled: 9, updatedNumberScheduled: 7, numberUnavailable: 1}
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: stuck-on-old
  ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: stuck, uid: stuck, controller: true}]
spec: {nodeName: old, containers: [{name: app}]}
status:
  phase: Running
  conditions: [{type: Ready, status: "False"}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: shop, name: degraded, annotations: {alerts: DaemonSetPodsMissing}}
status: {numberReady: 7, desiredNumberScheduled: 9, currentNumberScheduled: 9, updatedNumberScheduled: 9, numberUnavailable: 1}
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: degraded-on-old
  ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: degraded, uid: degraded, controller: true}]
spec: {nodeName: old, containers: [{name: app}]}
status:
  phase: Running
  conditions: [{type: Ready, status: "False"}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: shop, name: explained}
status: {numberReady: 7, desiredNumberScheduled: 9, currentNumberScheduled: 9, updatedNumberScheduled: 9, numberUnavailable: 2}
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: explained-on-unreachable
  ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: explained, uid: explained, controller: true}]
spec: {nodeName: unreachable, containers: [{name: app}]}
status:
  phase: Running
  conditions: [{type: Ready, status: "False"}]
---
apiVersion: v1
kind: Pod
metadata:
  namespace: shop
  name: explained-on-healthy
  ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: explained, uid: explained, controller: true}]
spec: {nodeName: healthy, containers: [{name: app}]}
status:
  phase: Running
  conditions: [{type: Ready, status: "False"}]
---
apiVersion: batch/v1
kind: Job
metadata: {namespace: shop, name: done}
status: {completionTime: "1999-12-31T23:00:00Z", conditions: [{type: Complete, status: "True"}]}
---
apiVersion: batch/v1
kind: Job
metadata: {namespace: shop, name: migration, annotations: {alerts: JobFailed}}
status: {conditions: [{type: Failed, status: "True"}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: shop, name: report, annotations: {alerts: CronJobFailing}}
spec: {schedule: "@hourly", suspend: false}
status: {lastSuccessfulTime: "1999-12-31T22:00:00Z"}
---
apiVersion: batch/v1
kind: Job
metadata:
  namespace: shop
  name: report-1
  creationTimestamp: "1999-12-31T23:00:00Z"
  ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: report, uid: report, controller: true}]
status: {conditions: [{type: Failed, status: "True"}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: shop, name: outcome-unknown}
spec: {schedule: "@hourly", failedJobsHistoryLimit: 0}
status: {lastScheduleTime: "1999-12-31T23:00:00Z", lastSuccessfulTime: "1999-12-31T22:01:00Z"}
---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: shop, name: succeeded}
spec: {schedule: "@hourly", failedJobsHistoryLimit: 0}
status: {lastScheduleTime: "1999-12-31T23:00:00Z", lastSuccessfulTime: "1999-12-31T23:01:00Z"}
---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: shop, name: running}
spec: {schedule: "@hourly", failedJobsHistoryLimit: 0}
status: {lastScheduleTime: "1999-12-31T23:00:00Z", lastSuccessfulTime: "1999-12-31T22:01:00Z", active: [{name: running-1}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: down, annotations: {alerts: WorkloadDown DeploymentReplicasMissing}}
spec: {replicas: 1}
status: {replicas: 1, updatedReplicas: 1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: new, creationTimestamp: "2000-01-01T00:05:00Z", annotations: {alerts: WorkloadDown DeploymentReplicasMissing, problems: "", because: the alert stays pending while a workload starts}}
spec: {replicas: 1}
status: {replicas: 1, updatedReplicas: 1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: deleting, deletionTimestamp: "2000-01-01T00:00:00Z", annotations: {alerts: DeploymentReplicasMissing}}
spec: {replicas: 1}
status: {replicas: 1, updatedReplicas: 1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: scaled-to-zero}
spec: {replicas: 0}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: down, annotations: {alerts: WorkloadDown StatefulSetReplicasMissing}}
spec: {replicas: 1}
status: {replicas: 1, updatedReplicas: 1}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: new, creationTimestamp: "2000-01-01T00:05:00Z", annotations: {alerts: WorkloadDown StatefulSetReplicasMissing, problems: "", because: the alert stays pending while a workload starts}}
spec: {replicas: 1}
status: {replicas: 1, updatedReplicas: 1}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: deleting, deletionTimestamp: "2000-01-01T00:00:00Z", annotations: {alerts: StatefulSetReplicasMissing}}
spec: {replicas: 1}
status: {replicas: 1, updatedReplicas: 1}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {namespace: shop, name: scaled-to-zero}
spec: {replicas: 0}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: rolling}
spec: {replicas: 2}
status: {readyReplicas: 1, conditions: [{type: Progressing, status: "True", reason: ReplicaSetUpdated}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: shop, name: down, annotations: {alerts: WorkloadDown}}
status: {desiredNumberScheduled: 2}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: shop, name: new, creationTimestamp: "2000-01-01T00:05:00Z", annotations: {alerts: WorkloadDown, problems: "", because: the alert stays pending while a workload starts}}
status: {desiredNumberScheduled: 2}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: shop, name: deleting, deletionTimestamp: "2000-01-01T00:00:00Z"}
status: {desiredNumberScheduled: 2}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: shop, name: without-nodes}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: busy, annotations: {alerts: AutoscalerAtMaximum}}
spec: {replicas: 4}
status: {readyReplicas: 4, availableReplicas: 4}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {namespace: shop, name: web}
spec: {scaleTargetRef: {kind: Deployment, name: busy}, minReplicas: 1, maxReplicas: 4}
status: {desiredReplicas: 4, conditions: [{type: ScalingLimited, status: "True", lastTransitionTime: "1999-12-31T23:00:00Z"}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: without-metric, annotations: {alerts: AutoscalerFailing}}
spec: {replicas: 4}
status: {readyReplicas: 4, availableReplicas: 4}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {namespace: shop, name: by-queue}
spec: {scaleTargetRef: {kind: Deployment, name: without-metric}, minReplicas: 1, maxReplicas: 4}
status: {currentReplicas: 4, conditions: [{type: ScalingActive, status: "False", reason: FailedGetPodsMetric}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: locked, annotations: {alerts: AutoscalerFailing}}
spec: {replicas: 4}
status: {readyReplicas: 4, availableReplicas: 4}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {namespace: shop, name: refused}
spec: {scaleTargetRef: {kind: Deployment, name: locked}, minReplicas: 1, maxReplicas: 4}
status: {conditions: [{type: AbleToScale, status: "False", reason: FailedGetScale}]}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {namespace: shop, name: disabled}
spec: {scaleTargetRef: {kind: Deployment, name: scaled-to-zero}, minReplicas: 1, maxReplicas: 4}
status: {conditions: [{type: ScalingActive, status: "False", reason: ScalingDisabled}]}
---
apiVersion: v1
kind: ResourceQuota
metadata: {namespace: shop, name: budget, annotations: {alerts: QuotaAlmostUsed}}
status: {hard: {pods: "10", requests.cpu: "4"}, used: {pods: "10", requests.cpu: "1"}}
