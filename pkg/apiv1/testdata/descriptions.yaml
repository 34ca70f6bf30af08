# The descriptions of the schemas in the OpenAPI document, in the order of docs/reference/responses.md.
# Run `make reference` after a change.

- title: Coverage
  about: The nodes and periods that a result lacks. For a pod or a namespace, only the nodes that may have run it count.
  fields:
    expected: The number of nodes that should respond.
    asked: The number of nodes that were queried.
    answered: The number of nodes that responded in full.
    complete: True if nothing is `missing`, `lost`, `unwatched` or `uncollected`. The other lists do not affect it.
    missing: The nodes that did not respond in full. A node that is down is not missing for the time that a copy covers.
    notListed: The number of nodes that `missing` omits, by outcome.
    lost: Periods that a node sampled and that no agent has any longer.
    lostNodes: The number of nodes that have lost periods.
    unwatched: Periods for which the states of objects are unknown, or only the last known, if the result uses states. The time before `knownSince` is not listed unless a kind is not watched at all.
    uncollected: Periods in which a node or its copy lacks a source that the result uses, besides the kubelet's summary. A reading may be 1.5 intervals late without being listed.
    fromCopies: The number of nodes whose samples came from copies on other nodes.
    knownSince: The start of the aggregator's record of nodes, if the period starts before it. The record reaches back for the retention at most. A node that left before this time is not counted.
    behind: Nodes that responded, but lack the newest three slots or more, because their kubelet returns no samples. A node without any sample in the period is `missing` instead.
    gaps: Nodes that responded, but have no samples for more than three slots and 45 s within the period, because their kubelet or agent was down.
    gapPeriods: The time in which any node of `behind` or `gaps` lacks samples. If there are too many periods, the closest are joined.
    unsupported: Nodes on which the agent's DaemonSet cannot run.
    leftOut: What the caller may not see, or what was not checked. It is set only on port 8443.
    lostNotListed: The number of entries that `lost` omits.
    unwatchedNotListed: The number of entries that `unwatched` omits.
    uncollectedNotListed: The number of entries that `uncollected` omits.
    behindNotListed: The number of entries that `behind` omits.
    gapsNotListed: The number of entries that `gaps` omits.
    unsupportedNotListed: The number of entries that `unsupported` omits.

- title: Missing
  about: A node whose samples are absent or incomplete.
  fields:
    node: The name of the node.
    outcome: The [outcome](http.md#outcomes) of the request to the node.
    elapsedMs: The duration of that request, in milliseconds.
    ageSeconds: For the outcome `stale`, how much older than requested the node's values are.
    copyUntil: The time up to which the result has the node's samples from a copy.
    error: The reason. In `gaps`, it names the first gap.

- title: Lost
  about: A period whose samples no agent has any longer.
  fields:
    node: The node that took the samples.
    from: The start of the period.
    to: The end of the period, exclusive.
    why: The cause of the loss.
    error: For `wrong_clock`, the offset of the clock.
  values:
    why:
      no_copy: The samples were not copied before the node's disk was gone.
      holders_gone: The agents that held copies are gone too.
      power_loss: The node lost power before the samples had reached its disk, and no holder has them.
      no_room: The holders had no disk space for the samples.
      expired: The samples became older than the node's retention, which is shorter than that of another node.
      no_agent: The node had no agent. An aggregator keeps such samples only in memory, and for a short time.
      wrong_clock: The node's clock was off. Its samples are missing, or are those of another time.

- title: Unwatched
  about: A period whose states were not recorded, or are lost.
  fields:
    node: The node, if the period concerns one node and its pods, and the caller may see nodes.
    kind: The kind, if the period concerns the objects of one kind.
    from: The start of the period.
    to: The end of the period, exclusive.
    why: The reason, with the remedy if there is one.

- title: Uncollected
  about: A period in which a source was off, failed, exceeded a limit, or lost its series.
  fields:
    source: The name of the source, such as `cadvisor`.
    node: The node, if the caller may see nodes.
    from: The start of the period.
    to: The end of the period, exclusive.
    why: The reason, with the remedy if there is one.
    error: The agent's latest error, if the caller may see nodes.

- title: GapPeriod
  about: A period in which a node lacks samples.
  fields:
    from: The start of the period.
    to: A time in the last slot of the period.

- title: Unsupported
  about: A node that cannot run the agent.
  fields:
    node: The name of the node.
    reason: Why the agent cannot run there.

- title: Nodes
  about: The history of nodes.
  fields:
    nodes: The nodes, sorted by name unless `sort` is set.
    total: The number of items before `limit` was applied. Only the first page has it.
    totalIsEstimate: True if the page has read only some nodes. `total` then includes the others, whether or not they have samples.
    continue: The parameter `continue` of the next [page](../api.md#pages). It is absent on the last one.

- title: Node
  about: The history of one node.
  fields:
    name: The name of the node.
    allocatable: Its allocatable resources, if the aggregator can reach the API server.
    metrics: Its points, sorted by time.

- title: Point
  about: A point has a `timestamp`, which is the start of its slot or step, and an integer for each selected [column](columns.md). A value that the kubelet did not report is absent, never 0. With `exact=true`, a field such as `cpuCount` has the number of slots in each mean.

- title: Pods
  about: The history of pods.
  fields:
    pods: The pods, sorted by name unless `sort` is set.
    total: The number of items before `limit` was applied. Only the first page has it.
    totalIsEstimate: True if the page has read only some nodes. `total` then includes the pods that run on the others now.
    continue: The parameter `continue` of the next [page](../api.md#pages). It is absent on the last one.
    stateError: Why the state of a single pod is missing or may be outdated. The samples are not affected.

- title: Pod
  about: The history of one pod. It continues when a pod of the same name replaces it. The response for a single pod or container also has the recorded state at the end of the period, or the last state.
  fields:
    namespace: The namespace of the pod.
    name: The name of the pod.
    node: The node of its newest sample.
    metrics: The pod's own points, such as those of network and ephemeral storage, if the parameter `metrics` is set. With `sum=true`, they are the sum of its containers.
    containers: Its containers.
    workload: The top controller of the pod.
    labels: The labels of the pod.
    phase: The phase of the pod, such as `Running`.
    ready: Whether the pod is ready. It is absent if that is unknown, or if the pod has ended or is being deleted.
    created: When the pod was created.
    ended: When the pod finished or was deleted.
    endReason: "Why it ended: `Completed`, `Deleted`, or a reason from Kubernetes such as `Evicted`."
    requests: The pod-level requests in force, not the sum of its containers' requests.
    limits: The pod-level limits in force, not the sum of its containers' limits.

- title: Container
  about: The history of one container, which continues when it restarts. In the response for a single pod, it also has its state.
  fields:
    name: The name of the container.
    metrics: Its points, sorted by time. With `unsampled=true`, the list may be empty.
    role: Either `init` or `sidecar`. A main container has none.
    image: The image of the container.
    requests: The requests in force.
    limits: The limits in force.
    state: One of `running`, `waiting` and `terminated`.
    reason: Why it is waiting or has terminated.
    ready: True if the container is ready.
    restarts: The kubelet's count since the pod was created, as in `kubectl get pods`. It may include one for a container that vanished during an eviction.
    lastTermination: The reason for the last termination, such as `OOMKilled`.
    lastTerminationTime: The time of the last termination.
    terminations: The newest terminations in the period, oldest first, including those of earlier pods of this name.
    terminationsNotListed: The number of entries that `terminations` omits.

- title: Termination
  about: The end of a container's run.
  fields:
    reason: The reason from Kubernetes, such as `OOMKilled`.
    exitCode: The exit code.
    started: When the run began.
    finished: When the run ended.

- title: Owner
  about: A workload.
  fields:
    kind: Its kind, such as `Deployment`.
    name: Its name.

- title: Amounts
  about: Amounts of resources. An amount of 0 is absent.
  fields:
    cpu: In millicores.
    memory: In bytes.

- title: Namespaces
  about: The history of namespaces.
  fields:
    namespaces: The namespaces, sorted by name.
    total: The number of matching namespaces.

- title: Namespace
  about: The total usage of a namespace's pods.
  fields:
    name: The name of the namespace.
    pods: The number of its pods.
    metrics: Its points, sorted by time. Each slot is added up before the sum is downsampled.

- title: Tops
  about: A ranking over a period. CPU has up to three decimals.
  fields:
    items: The items, including those that no longer exist. Items without samples, such as pending pods, are listed only with `q`.
    also: The items that the parameter `also` selects, unless `items` has them.
    total: The number of all items that match the filters.
    sum: With `step`, the mean usage of all items that match the filters.
    start: With `step`, the time of the first point.
    step: The time between two points, in seconds.
    peakStep: For namespaces and workloads, normally 15 or less. If it exceeds the sampling interval, `peak`, `p95` and `change` may be those of means over this many seconds. `peak` is then only a lower bound.
    p95Step: If present, the `p95` of namespaces and workloads is that of means over this many seconds.
    statesError: Why workloads, restarts, kills and pods without samples may be absent. Usage is not affected.

- title: TopItem
  about: A node, namespace, workload, pod or container. A pod is the sum of its containers. A pod that returned on another node under its name is one item, unless the name has a random suffix.
  fields:
    namespace: The namespace of a workload, pod or container.
    name: The name of the item. For a container, it is that of its pod.
    container: The name of a container.
    kind: The kind of a workload. Pods that no aggregator saw form workloads without a kind, by the prefix of their names.
    node: The last node on which a pod ran.
    workload: The workload of a pod.
    pods: For a namespace or workload, the number of pods that have a sample at the end of the period.
    restarts: The restarts in the period. Nodes have none.
    oomKills: The OOM kills in the period. Nodes have none.
    first: The item's first slot in the period.
    last: The item's last slot in the period.
    gone: True if it has no sample at the end of the period; its node may be three slots late. A pod that still existed, such as one in a crash loop, is not gone, but has no `last` value either.
    readiness: For a pod or workload, its current readiness, if that is known and the period ends now.
    allocatable: The allocatable resources of a node.
    cpu: The statistics of CPU, if there are samples.
    memory: The statistics of memory, if there are samples.

- title: Stats
  about: Statistics of the slots in which an item has samples, each weighted by its length.
  fields:
    last: The value at the end of the period, if there is one.
    mean: The mean.
    p95: The 95th percentile. It may be up to 2 % too high, and CPU is rounded to millicores.
    peak: The highest value. For a namespace or workload, it is the sum of its pods in the slot `peakAt`.
    peakAt: The time of the peak.
    peakAtMost: A value that no slot exceeds. A namespace or workload has it if the search for its peak ended early, so that `peak` and `change` may be too low.
    change: The peak minus the lowest value. Time in which the item did not exist counts as 0, but a gap in its node's samples does not.
    points: With `step`, the item's share of `sum` at `start + i*step`, or `null` without a sample. With `agg=max`, they are its maxima instead.

- title: Allocatable
  about: The resources of a node that pods may use.
  fields:
    cpu: In millicores.
    memory: In bytes.

- title: TopSum
  about: The total usage of the items of a ranking.
  fields:
    cpu: In millicores.
    memory: In bytes.

- title: Curve
  about: A value for each step.
  fields:
    points: The mean at `start + i*step`, or `null` without a sample.

- title: Workloads
  about: The requests, limits and usage of workloads.
  fields:
    workloads: The workloads.
    total: The number of items before `limit` was applied.
    sum: The totals of all workloads. `limit` and `q` do not affect them.
    namespaces: The same totals for each namespace.
    podsGuessed: The number of pods that have samples, that no aggregator saw, and whose names fit exactly one listed workload. They count towards it.
    podsUnassigned: The number of other pods that have samples and that no aggregator saw. They are left out.
    continue: The parameter `continue` of the next [page](../api.md#pages). It is absent on the last one.
    recommendationRule: The rule by which recommendations are computed.
    throttlingUnknown: The reason, if pods have a CPU limit and their throttling is not fully known.
    trafficWarnings: What the figures in `traffic` lack. `coverage` and `partial` do not concern them.

- title: Workload
  about: The pods of one top controller.
  fields:
    namespace: The namespace of the workload.
    kind: Its kind, such as `Deployment`.
    name: Its name.
    pods: The number of pods that were running or pending at the end of the period.
    podsEnded: The number of pods that finished or were deleted in the period.
    podsGuessed: The number of further pods that no aggregator saw, and that were assigned by their names.
    requests: The pod-level requests of the newest pod.
    limits: The pod-level limits of the newest pod.
    containers: The statistics of each container, over all pods.
    podsMissing: The number of `pods` on nodes that did not respond.
    readiness: Its current readiness, if that is known and the period ends now. Jobs and CronJobs have none.
    autoscalers: Its current HorizontalPodAutoscalers, if they are known and the period ends now.
    traffic: The requests that it served, if the path names a namespace and its metrics are recognized.
    revisions: For a single workload, its newest revisions, oldest first.
    revisionsNotListed: The number of entries that `revisions` omits.
    verdict: A comparison of the current revision with the previous one, also in errors and latency.
    regressed: True if the rollout has clearly raised errors or latency.
    trafficCharts: For a single workload, the PromQL of each chart and split.
    trafficNotes: For a single workload, what its metrics do not show.
    fitsNoNode: True if a pod's requests, or those that it needs, exceed the allocatable resources of each current node. Taints, affinities and other pods are not considered.
    notes: What to know before you apply the recommendation, such as a raise that was omitted or the loss of the QoS class Guaranteed.
    patch: For a single workload, the recommendation as a strategic merge patch in YAML. It keeps the order of containers, and omits limits that stay.
    podSpec: The values of the recommendation for a Job, a single pod or a custom resource, which accept no patch.

- title: Readiness
  about: The ready pods of a workload. A single pod counts as a workload with one desired pod.
  fields:
    ready: The number of ready pods. It may exceed `desired` during a rollout. While pods are not watched, it is what their controller reports.
    desired: The number of pods that a Deployment, StatefulSet or DaemonSet should have, or that the ReplicaSets of another kind want. With `desiredUnknown`, it is the number of existing pods.
    desiredUnknown: True if no object states how many pods the workload should have.

- title: Autoscaler
  about: A HorizontalPodAutoscaler.
  fields:
    name: Its name.
    minReplicas: Its lower limit of pods.
    maxReplicas: Its upper limit of pods.
    desiredReplicas: The number of pods that it wants, within those limits. It is absent unless the autoscaler is active.
    explanation: Sentences on why it has that number. Only `/api/v1/health` has them.
    trouble: What keeps it from scaling now, with the controller's reason, such as `cannot scale (FailedGetScale)`.

- title: Revision
  about: The pods of a workload that have the same template.
  fields:
    name: The template's hash from the pods' labels or, as for Jobs, a hash of the images and resources. Guessed pods form a revision with an empty name.
    current: True for the revision of the newest pod.
    previous: The revision with which its containers are compared.
    first: The first time in the period at which it had pods.
    last: The last time in the period at which it had pods.
    pods: The number of pods that were running or pending at the end of the period.
    podsEnded: The number of pods that finished or were deleted in the period.
    podsGuessed: The number of further pods that no aggregator saw, and that were assigned by their names.
    requests: The pod-level requests of the newest pod.
    limits: The pod-level limits of the newest pod.
    containers: The statistics of each container, over all pods.
    traffic: The requests that it served. Only the last five revisions have it.

- title: WorkloadContainer
  about: A container in all pods of a workload or revision, including those that have ended.
  fields:
    name: The name of the container.
    role: Either `init` or `sidecar`, as in the newest pod. A main container has none.
    image: The image in the newest pod.
    requests: The requests in the newest pod.
    limits: The limits in the newest pod.
    mean: The mean of the samples.
    p95: The 95th percentile of the samples.
    max: The highest sample.
    covered: The share of the period that has samples.
    restarts: The restarts in the period. After `ContainerStatusUnknown`, a restart counts once the container runs again.
    oomKills: The OOM kills in the period, even if the container had no sample, or is not restarted.
    recommended: The recommended resources. They are absent in a revision, and if there is too little data.
    unused: The request above `p95`, in all pods that have a node. An init container has none.
    overProvisioned: True if a request is at least twice the recommended one, and all pods together would free 500m or 1 GiB.
    shortOfCpu: True if `p95` exceeds the CPU request.
    shortOfMemory: True if `p95` exceeds the memory request, or if `max` is at 90 % of the limit.
    change: In a revision, the change from the revision that `previous` names.

- title: Used
  about: A statistic of usage. An unknown value is absent.
  fields:
    cpu: In millicores.
    memory: In bytes.

- title: Changes
  about: How the usage of a container differs between two revisions.
  fields:
    mean: The change of the mean.
    p95: The change of the 95th percentile.
    max: The change of the highest sample.

- title: Difference
  about: A change of usage. One below 10 %, 5m or 4 MiB is omitted.
  fields:
    cpu: In millicores.
    memory: In bytes.

- title: Recommendation
  about: The resources that a container should have.
  fields:
    requests: The recommended requests.
    limits: The recommended limits.
    samples: The number of samples that it rests on.
    seconds: The time that they span. That is less than the period after a change of the image.
    oomKilledAt: The highest memory limit at an OOM kill.
    throttled: The highest share of throttled periods in a pod, if that kept the CPU request from being lowered.
    position: The container's index in its pod. It is absent for 0.

- title: Traffic
  about: The requests that a workload or revision served. Unknown figures are absent.
  fields:
    metric: The counter of the requests.
    source: Where the requests were counted. It is `application`, or the name of a proxy.
    errorsSource: Where the errors were counted.
    latencySource: Where the durations were measured.
    from: The start of the time that the figures cover.
    to: The end of that time.
    count: The number of requests.
    perSecond: The rate of requests.
    errorRatio: The share of the requests that failed through a fault of the server.
    mean: The mean duration, in seconds.
    p95: The 95th percentile of the duration, in seconds.
    p95Bound: Either `<` or `>`, if `p95` is only the lowest or the highest bound of the histogram.
    cpuPerRequest: For a revision, the CPU time of all containers for one request, in seconds.

- title: TrafficChart
  about: The query for a chart of requests.
  fields:
    figure: One of `rate`, `errors` and `p95`, or `mean` if the durations have no buckets.
    by: What the figure is split by. It is absent for the whole workload.
    metric: The metric that the query reads.
    source: Where the figure is measured. It is `application`, or the name of a proxy.
    query: The query in PromQL.
    window: The window of the query's rates, in seconds.
    floor: The lowest bound of the histogram, in seconds. A quantile with this value may be any lower one.
    ceiling: The highest bound of the histogram, in seconds. A quantile with this value may be any higher one.

- title: Sum
  about: The totals of all workloads.
  fields:
    requests: The requests of all pods that have a node. The pods of a revision on one node count with the requests of the newest.
    unused: The part of these requests that is above `p95`.
    allocatable: The allocatable resources of the nodes at the end of the period. They are set for the whole cluster, if the caller may see nodes and the states of all are known.

- title: NamespaceSum
  about: The totals of a namespace's workloads.
  fields:
    name: The name of the namespace.
    requests: The requests of all pods that have a node. The pods of a revision on one node count with the requests of the newest.
    unused: The part of these requests that is above `p95`.

- title: Events
  about: What happened in a period.
  fields:
    events: The events, newest first.
    total: The number of events before `limit` was applied. It is exact for up to 2000 further warnings per node. Beyond that, it may count a warning twice if its pod or Node was deleted in the hour before an aggregator started.

- title: Event
  about: Something that happened to an object. A warning that repeats appears once in ten minutes, with the `time`, `count` and `message` of its last occurrence in the period.
  fields:
    time: When it happened.
    type: What happened, such as `rollout` or `oom_kill`.
    kind: The kind of the object.
    namespace: The namespace of the object.
    container: The container, if it concerns one.
    workload: The workload of the object.
    name: The name of the object.
    node: The node of the object. A warning about a pod has one if the kubelet reported it, or if it first occurred after the second in which the pod was scheduled. `FailedScheduling` never has one.
    reason: The reason from Kubernetes, such as `OOMKilled` or `FailedScheduling`.
    detail: Further facts, such as an exit code.
    message: The message of a warning. On port 8443, it is present only if the caller may list `events` in the namespace.
    count: How often a warning had occurred by `time`, if more than once.
    omitted: The number of events about the object, shortly before this one, that exceeded the [limit](limits.md#states-and-events).
  values:
    type:
      rollout: The pod template of a Deployment, StatefulSet or DaemonSet changed.
      oom_kill: A container was killed for lack of memory.
      restart: A container ended for a reason other than an OOM kill, and is started again. After `ContainerStatusUnknown`, the restart is reported only once the container runs again, at the start of that run.
      failure: A container ended with an error, and is not started again.
      eviction: A pod was evicted or preempted.
      node_lost: A node stopped being ready.
      node_ready: A node became ready again.
      node_added: A Node was created.
      node_deleted: A Node was deleted.
      warning: Kubernetes reported a Warning event.

- title: Healths
  about: The current state of workloads.
  fields:
    health: The workloads, sorted by their worst problem, their unready pods, their errors and their last restart.
    total: The number of items before `limit` was applied.
    critical: How many of those have a critical problem.
    warning: How many have only warnings.
    unready: How many lack ready pods, but have no problem.
    impending: How many of the unready workloads have `impending`.
    controlPlane: The failures of the control plane, which may be the cause of any other problem.
    rolloutsSince: The time from which rollouts are known.
    unchecked: The types of problems that could not be checked in full.
    trafficWarnings: What the figures in `traffic` lack. `coverage` and `partial` do not concern them.

- title: WorkloadHealth
  about: A CronJob, or a workload that has a controller, an active pod, a ReplicaSet that wants pods, or a problem. An unknown field is absent.
  fields:
    namespace: The namespace of the workload.
    kind: Its kind.
    name: Its name.
    problems: The problems of the workload, and of its pods, claims and autoscalers, worst first. Only `/api/v1/problem` has all starts and messages.
    readiness: Its ready and desired pods. Jobs have none.
    impending: True if it has no problem yet, but will have one unless a pod becomes ready.
    schedule: The runs of a CronJob.
    pods: The number of pods that have not finished and are not being deleted.
    restarts: The restarts of these pods' containers since their creation, as in `kubectl get pods`.
    lastRestart: The time of the last of them.
    images: The images of the pod template, or else of the newest pod.
    version: What its pods run. It is absent without pods.
    lastRollout: When the template of a Deployment, StatefulSet or DaemonSet last changed, if that was after `rolloutsSince`.
    undo: The command that reverts that rollout, if it has probably caused a problem.
    autoscalers: The autoscalers that target it.
    traffic: Its requests in the last 5 minutes. The figures are up to about a minute old.
    trafficUnread: True if it may report requests, which were not read because of `cached`, the timeout, an error or `trafficOutage`.
    trafficOutage: Names a target, proxy or collector that has counted its requests, and is down or not scraped. `traffic` is then absent, or lacks their requests.

- title: Schedule
  about: The runs of a CronJob.
  fields:
    suspended: True if the CronJob is suspended.
    lastSuccess: When a Job last succeeded.
    nextRun: When the next Job is due, unless the CronJob is suspended. It is in the past if that Job has not started.

- title: Version
  about: What the pods of a workload run.
  fields:
    image: The image of the main container. During an update, it is from the pods that are not updated.
    update: The rollout that has not reached all pods, if there is one. It may be blocked or paused.

- title: Update
  about: A rollout that has not reached all pods.
  fields:
    image: The new image. It is absent if it is unknown, or has the version that the old pods run.
    updated: The number of updated pods, whether or not they are ready.
    pods: The number of existing pods.

- title: Problems
  about: What is wrong now.
  fields:
    problems: The problems, worst first. An empty list means a healthy cluster only without `unchecked`.
    total: The number of items before `limit` was applied.
    counts: The number of problems of each type, before `limit` was applied.
    unchecked: The types that could not be checked in full.
    noPods: True if the namespace has no pod. Its name may be mistyped.
    alerting: The numbers of alerts, if alerts are on. Until a new aggregator has restored its alerts, `unchecked` lists `alert` instead.

- title: Problem
  about: Something that is wrong with an object, or with several pods of one workload.
  fields:
    type: The [type](problems.md) of the problem.
    severity: Either `critical` or `warning`.
    kind: The kind of the object.
    namespace: The namespace of the object.
    container: The container, if it concerns one.
    workload: The workload of the object.
    name: The name of the object, or of the worst of several pods. It may be empty for an alert or a limit.
    node: The node of the object.
    since: The start of the problem if that is known, or the time of the last OOM kill. For a missing node, it is when the aggregator noticed. The first ten crash loops, full volumes and throttled containers have it if they began within the last day, and their history has no gap since. It is then rounded up to 2 minutes, and may take several minutes to appear.
    fullAt: When a leak reaches the memory limit.
    count: The number of objects that have the problem.
    reason: The reason from Kubernetes, such as `Unschedulable`. For the type `retention`, it names the limit.
    autoscaler: The name of the HorizontalPodAutoscaler, for a problem with it. The object is then its workload.
    detail: A description of the problem, and then of its effects.
    effects: The types of the problems that this one causes. They have no entries of their own, and are not in `counts`.
    message: The message of the scheduler about a pod without a node, of a controller that cannot create pods, or of an autoscaler, if the caller may list events.
    alerts: The names of the firing alerts that report the problem. An alert joins an entry if it is about the same object or workload, and if its name refers to that type. It then raises the entry's severity to its own. The other alerts of one name and namespace share an entry.

- title: Unchecked
  about: Checks that are incomplete for the same reason.
  fields:
    types: The types of problems that may be absent.
    why: The reason. For example, a source is off, or the caller may not see nodes.
    "off": True if the only reason is an optional source that is off on all nodes.

- title: Alerting
  about: The numbers of alerts, without those of the severity `none`.
  fields:
    firing: The number of firing alerts.
    pending: The number of pending alerts.
    silenced: The number of firing alerts that have a silence. They are still problems.
    notEvaluated: The number of rules that fail or lack a metric.
    loadErrors: The number of files and objects that failed to load.

- title: Capacities
  about: The response of `/api/v1/capacity`. [Capacity](../capacity.md) explains how it is computed.
  fields:
    from: The start of the period.
    to: The end of the period, exclusive. It is no later than the end of the newest slot.
    nodes: The nodes. It is absent for a `namespace`, and if `nodesError` is set.
    nodesError: Why `nodes` is absent, such as a right that the caller lacks.
    hours: What the namespaces that the caller may see have requested and used.

- title: NodeCapacity
  about: The selected nodes, and their groups by a label.
  fields:
    start: The time at which the first step begins.
    step: The length of a step, in seconds.
    label: The parameter `nodeLabel`.
    labels: The labels that divide the nodes at the end of the period into 2 to 100 groups.
    all: All selected nodes.
    groups: The groups, sorted by name. A node counts with the last value of the label that it had in the period.
    notes: Sentences on what the result ignores, and on the labels that it uses.

- title: NodeGroup
  about: Some nodes, and the pods on them.
  fields:
    name: The value of the label, or `(empty)`, `(no label)` or `(unknown)`. It is empty for all nodes.
    nodes: The number of nodes at the end of the period.
    schedulable: The number of those nodes that are ready and not cordoned.
    pods: The number of unfinished pods on those nodes.
    cpu: The CPU.
    memory: The memory. Its usage is the working set.
    fit: Whether the requests fit at the end of the period. It is absent with the parameter `node`.
    trend: Sentences on the growth of the requests, or why the history shows none.

- title: ResourceCapacity
  about: The CPU or the memory of some nodes. Requests count as for the scheduler, and usage is the sum of the pods.
  fields:
    allocatable: What the nodes offer to pods at the end of the period, including cordoned and unready nodes. It is absent if no node is known then.
    requested: What their pods request then.
    meanUsed: The mean usage over the time in which the nodes have samples.
    allocatablePoints: The mean of each step, or null if the step has no data.
    requestedPoints: The same for the requests.
    usedPoints: The same for the usage.
    growth: The growth of the requests, if it has been steady for about a day or more. `fullAt` is absent if it lies more than three times as far ahead.

- title: Fit
  about: Whether the requests fit some nodes. It ignores taints and affinities.
  fields:
    verdict: One of the values below.
    text: The verdict and its reasons, in sentences.
    mostCpu: The pod with the most CPU that still fits. It is absent if no node has room, or if the verdict is `unknown`.
    mostMemory: The same for memory.
    pending: The number of pods in the cluster that the scheduler has failed to place.
    pendingWithoutRoom: The number of those pods for which none of these nodes has room.
    stranded: The number of pods on unready nodes for which the other nodes have no room.
    loss: The loss of the largest node whose pods would not all find room, or else of the largest node.
  values:
    verdict:
      fits: The pods of any one node would find room on the others.
      tight: Some pods would find no room after the loss of a node, or no node is ready.
      pending: Pods lack a node now. For a group, only the pods for which it has no room count.
      unknown: The states of some nodes or pods are missing.
      empty: The group has no nodes at the end of the period.

- title: LargestPod
  about: The room that one schedulable node has left.
  fields:
    node: The node.
    cpu: Its allocatable CPU that is not requested.
    memory: Its allocatable memory that is not requested.

- title: NodeLoss
  about: What happens to the pods of a lost node.
  fields:
    node: The node.
    pods: The number of its pods that must move. Pods of DaemonSets and static pods do not.
    unplaced: The number of those pods that find no room.

- title: CapacityHours
  about: The requests and the usage of the pods on nodes, added up over the period.
  fields:
    label: The parameter `namespaceLabel`.
    labels: The labels of the namespaces in the result.
    items: The namespaces or their groups, sorted by name. A namespace counts with the last value of the label that it had in the period.
    sum: The sum of the items.
    notes: Sentences on the labels and the time that the result uses.

- title: ResourceHours
  about: A namespace, or the namespaces with one value of a label.
  fields:
    name: The namespace or the value of the label, or `(empty)`, `(no label)` or `(unknown)`.
    namespaces: The number of namespaces.
    requestedCoreHours: The requested CPU, in core-hours.
    usedCoreHours: The used CPU, in core-hours.
    requestedGibHours: The requested memory, in GiB-hours.
    usedGibHours: The working set, in GiB-hours.

- title: Growths
  about: The growth of memory in some pods.
  fields:
    containers: The containers whose working set grows steadily.

- title: GrowingContainer
  about: A container whose working set grows steadily.
  fields:
    namespace: The namespace of its pod.
    pod: The name of its pod.
    name: The name of the container.
    limit: Its memory limit, if it has one.
    perHour: The growth, in bytes per hour.
    since: The start of the time in which the growth was seen. It may have begun earlier.
    fullAt: When the usage reaches its limit at this rate. It is absent without a limit.

- title: Volumes
  about: The mounted claims and the nodes' file systems.
  fields:
    volumes: The volumes, the fullest first. Kubelets report a claim only if its driver has statistics, which `hostPath` volumes lack.
    total: The number of items before `limit` was applied.

- title: Volume
  about: A claim or a file system. Without the source `host`, a node has only the file system of its kubelet, as `/`.
  fields:
    namespace: The namespace of a claim.
    node: The node of a file system.
    name: The name of the claim, or the mount point.
    capacity: The size, in bytes.
    available: The available space, in bytes.
    used: The share of the space that is no longer available.
    inodesUsed: The share of the inodes that is no longer available. It is absent if they have no limit.
    growth: The growth of the used space, if it is steady and amounts to 0.5 % of the capacity.
    inodeGrowth: The growth of the used inodes, by the same rules.

- title: Growth
  about: A steady rise of a volume's usage.
  fields:
    perHour: The growth, in bytes or inodes per hour.
    since: The start of the time in which the growth was seen. It may have begun earlier.
    fullAt: When the usage reaches its limit at this rate. It is absent without a limit.

- title: Retentions
  about: How far the history reaches. Every caller may read it.
  fields:
    seconds: The longest retention of any node.
    oldest: The first time within the retention at which an agent sampled. It is absent if unknown, and on an agent.
    workloadSeconds: The default window for workloads.

- title: Error
  about: The response to a request that failed. It has the coverage if there is one.
  fields:
    error: The cause.

- title: ErrorDetail
  about: The cause of a failure.
  fields:
    code: The [code](http.md#errors) of the error.
    reason: "`unknown_path` or `unknown_parameter` if this version lacks the route or a parameter."
    parameter: The name of the parameter that is unknown, or whose value is invalid.
    message: A description of the error, which may change between versions.
