components:
  parameters:
    agg:
      description: How the slots of a step are combined. For counters, `mean` returns
        the last value.
      example: max
      in: query
      name: agg
      schema:
        default: mean
        enum:
        - mean
        - max
        - min
        - last
        type: string
    cached:
      description: Return at once, with only the traffic that is in memory. That includes
        the workloads with errors.
      example: true
      in: query
      name: cached
      schema:
        default: false
        type: boolean
    capacity-history:
      description: With `false`, return only the end of the period, without points,
        means, a trend or hours. For the present, that needs no agent.
      example: false
      in: query
      name: history
      schema:
        default: true
        type: boolean
    capacity-namespace:
      description: Return only the hours of this namespace, and no nodes.
      example: shop
      in: query
      name: namespace
      schema:
        type: string
    capacity-namespaceLabel:
      description: Add up the hours of the namespaces that have the same value of
        this label.
      example: team
      in: query
      name: namespaceLabel
      schema:
        type: string
    capacity-node:
      description: Count only this node and its pods. The result then has no `fit`.
      example: node-1
      in: query
      name: node
      schema:
        type: string
    capacity-nodeLabel:
      description: Also return the groups of nodes that have the same value of this
        label.
      example: topology.kubernetes.io/zone
      in: query
      name: nodeLabel
      schema:
        type: string
    capacity-step:
      description: The distance between points, a multiple of the resolution. A period
        has at most 500 steps, and by default about 120.
      example: 5m
      in: query
      name: step
      schema:
        type: string
    capacity-window:
      description: The length of the period. The default is the same as for workloads.
      example: 6h
      in: query
      name: window
      schema:
        type: string
    continue:
      description: Return the [page](../api.md#pages) that follows the response with
        this `continue`. Only `limit`, `partial` and `timeout` may change between
        pages.
      example: ""
      in: query
      name: continue
      schema:
        type: string
    end:
      description: The end of the period, inclusive, in the same forms. The default
        is now.
      example: "2026-11-21T03:14:45Z"
      in: query
      name: end
      schema:
        type: string
    exact:
      description: With `step`, exclude the slots before `start` from the first step.
        Except for `top`, also return the number of slots in each mean, such as `cpuCount`.
      example: true
      in: query
      name: exact
      schema:
        default: false
        type: boolean
    format:
      description: 'The format of the response. `Accept: text/csv` also selects CSV.'
      example: csv
      in: query
      name: format
      schema:
        default: json
        enum:
        - json
        - csv
        type: string
    labelSelector:
      description: Return only the pods whose labels matched this [selector](../api.md#select-pods)
        in the period. Agents refuse it.
      example: app=cart,tier!=test
      in: query
      name: labelSelector
      schema:
        type: string
    latest:
      description: Return only the newest point. It excludes `window`, `start`, `end`,
        `step` and `agg`.
      example: true
      in: query
      name: latest
      schema:
        default: false
        type: boolean
    limit:
      description: Return at most this many items, up to 1000. With `sort` or `q`,
        and for events, problems, health and volumes, the default is 100. `total`
        counts all items, or estimates them if `totalIsEstimate` is true.
      example: 10
      in: query
      name: limit
      schema:
        maximum: 1000
        minimum: 1
        type: integer
    lowerLimits:
      description: Also recommend lower memory limits, and limits for containers that
        have none.
      example: true
      in: query
      name: lowerLimits
      schema:
        default: false
        type: boolean
    metrics:
      description: The [columns](columns.md), separated by commas. Counters cannot
        be summed.
      example: cpu,rss
      in: query
      name: metrics
      schema:
        default: cpu,memory
        type: string
    name:
      description: Return only the events of the objects with this name, of any kind.
      example: data-0
      in: query
      name: name
      schema:
        type: string
    node:
      description: Query only this node. For problems, it excludes a namespace.
      example: node-1
      in: query
      name: node
      schema:
        type: string
    partial:
      description: With `deny`, fail with 503 unless every node responded. With `min:0.99`,
        fail unless that share did. Both fail if the period ends before the history.
      example: min:0.5
      in: query
      name: partial
      schema:
        default: allow
        type: string
    pod:
      description: Return only the events or problems of this pod. It needs a namespace.
      example: cart
      in: query
      name: pod
      schema:
        type: string
    pods:
      description: Return the containers or the claims of these pods, at most 100.
      example: shop/cart-0,data/db-0
      in: query
      name: pods
      schema:
        type: string
    q:
      description: Return only the items with this text in their name or, for pods
        and workloads, in `namespace/name`.
      example: cart
      in: query
      name: q
      schema:
        type: string
    sort:
      description: Sort by the newest value, the highest first.
      example: cpu
      in: query
      name: sort
      schema:
        enum:
        - cpu
        - memory
        type: string
    start:
      description: 'The start of the period, inclusive: Unix seconds, RFC 3339 or
        [another form](../api.md#times-and-durations).'
      example: "1795230000"
      in: query
      name: start
      schema:
        type: string
    step:
      description: Return one point per step, with the timestamp of its start, instead
        of one per slot. A step is a multiple of the resolution. A period has at most
        50000 steps, or 2000 for `top`.
      example: 5m
      in: query
      name: step
      schema:
        type: string
    sum:
      description: Return the sum of each pod's containers as its `metrics`, instead
        of the containers.
      example: true
      in: query
      name: sum
      schema:
        default: false
        type: boolean
    timeout:
      description: The time limit of the request, at most 2m. An aggregator's default
        is `--request-timeout`, but at least 30s for workloads, `top`, capacity, growth
        and volumes, and at least 2m for more than 26 hours.
      example: 10s
      in: query
      name: timeout
      schema:
        type: string
    top-agg:
      description: Whether an item's points are its share of the sum's mean, or its
        maxima.
      example: max
      in: query
      name: agg
      schema:
        default: mean
        enum:
        - mean
        - max
        type: string
    top-also:
      description: Further orders of namespaces or workloads, each as `sort:by`. The
        response also has the first six items of each.
      example: cpu:mean,memory:peak
      in: query
      name: also
      schema:
        type: string
    top-by:
      description: The [statistic](responses.md) to sort by.
      example: peak
      in: query
      name: by
      schema:
        default: last
        enum:
        - last
        - mean
        - peak
        - change
        type: string
    top-limit:
      description: Return at most this many items, up to 1000, or all for 0. `total`
        counts all items.
      example: 0
      in: query
      name: limit
      schema:
        default: 100
        maximum: 1000
        minimum: 0
        type: integer
    top-namespace:
      description: Count only the pods of this namespace. Like `labelSelector` and
        `workload`, it is not for nodes.
      example: shop
      in: query
      name: namespace
      schema:
        type: string
    top-p95:
      description: What the percentile of a namespace or workload is computed from.
      example: means
      in: query
      name: p95
      schema:
        default: slots
        enum:
        - slots
        - means
        type: string
    top-sort:
      description: Sort by this metric, the highest first, or by name.
      example: memory
      in: query
      name: sort
      schema:
        default: cpu
        enum:
        - cpu
        - memory
        - name
        type: string
    type:
      description: Return only the events of these [types](responses.md#event), separated
        by commas.
      example: oom_kill,rollout
      in: query
      name: type
      schema:
        type: string
    unsampled:
      description: For one pod, also list the pod or its containers if they have a
        state but no samples.
      example: true
      in: query
      name: unsampled
      schema:
        default: false
        type: boolean
    window:
      description: The length of the period, before now or `end`, or after `start`.
        The default is 15m, or 1h for events and `top`. For workloads it is the retention
        in whole days, but at least 24h and at most 14d.
      example: 1h
      in: query
      name: window
      schema:
        type: string
    workload:
      description: Return only the pods, events, problems or health of the workload
        with this kind and name. Agents refuse it.
      example: Deployment/cart
      in: query
      name: workload
      schema:
        type: string
    workload-limit:
      description: Return at most this many workloads, up to 10000. With `sort` or
        `q`, the default is 100. It is required for a list of more than 50000 containers.
      example: 10
      in: query
      name: limit
      schema:
        maximum: 10000
        minimum: 1
        type: integer
    workload-sort:
      description: Sort by the containers' highest `p95`, or by the sum of their `unused`,
        the highest first.
      example: unusedCpu
      in: query
      name: sort
      schema:
        enum:
        - cpu
        - memory
        - unusedCpu
        - unusedMemory
        type: string
  responses:
    Error:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
      description: An error. http.md lists the codes and their statuses.
  schemas:
    Capacities:
      description: The response of `/api/v1/capacity`. [Capacity](../capacity.md)
        explains how it is computed.
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        from:
          description: The start of the period.
          format: int64
          type: integer
        hours:
          description: What the namespaces that the caller may see have requested
            and used.
          properties:
            items:
              description: The namespaces or their groups, sorted by name. A namespace
                counts with the last value of the label that it had in the period.
              items:
                properties:
                  name:
                    description: The namespace or the value of the label, or `(empty)`,
                      `(no label)` or `(unknown)`.
                    type: string
                  namespaces:
                    description: The number of namespaces.
                    format: int64
                    type: integer
                  requestedCoreHours:
                    description: The requested CPU, in core-hours.
                    type: number
                  requestedGibHours:
                    description: The requested memory, in GiB-hours.
                    type: number
                  usedCoreHours:
                    description: The used CPU, in core-hours.
                    type: number
                  usedGibHours:
                    description: The working set, in GiB-hours.
                    type: number
                required:
                - name
                - namespaces
                - requestedCoreHours
                - usedCoreHours
                - requestedGibHours
                - usedGibHours
                title: ResourceHours
                type: object
              type: array
            label:
              description: The parameter `namespaceLabel`.
              type: string
            labels:
              description: The labels of the namespaces in the result.
              items:
                type: string
              type: array
            notes:
              description: Sentences on the labels and the time that the result uses.
              items:
                type: string
              type: array
            sum:
              description: The sum of the items.
              properties:
                name:
                  description: The namespace or the value of the label, or `(empty)`,
                    `(no label)` or `(unknown)`.
                  type: string
                namespaces:
                  description: The number of namespaces.
                  format: int64
                  type: integer
                requestedCoreHours:
                  description: The requested CPU, in core-hours.
                  type: number
                requestedGibHours:
                  description: The requested memory, in GiB-hours.
                  type: number
                usedCoreHours:
                  description: The used CPU, in core-hours.
                  type: number
                usedGibHours:
                  description: The working set, in GiB-hours.
                  type: number
              required:
              - name
              - namespaces
              - requestedCoreHours
              - usedCoreHours
              - requestedGibHours
              - usedGibHours
              title: ResourceHours
              type: object
          required:
          - labels
          - items
          - sum
          - notes
          title: CapacityHours
          type: object
        nodes:
          description: The nodes. It is absent for a `namespace`, and if `nodesError`
            is set.
          properties:
            all:
              description: All selected nodes.
              properties:
                cpu:
                  description: The CPU.
                  properties:
                    allocatable:
                      description: What the nodes offer to pods at the end of the
                        period, including cordoned and unready nodes. It is absent
                        if no node is known then.
                      type: number
                    allocatablePoints:
                      description: The mean of each step, or null if the step has
                        no data.
                      items:
                        nullable: true
                        type: number
                      type: array
                    growth:
                      description: The growth of the requests, if it has been steady
                        for about a day or more. `fullAt` is absent if it lies more
                        than three times as far ahead.
                      properties:
                        fullAt:
                          description: When the usage reaches its limit at this rate.
                            It is absent without a limit.
                          format: int64
                          type: integer
                        perHour:
                          description: The growth, in bytes or inodes per hour.
                          type: number
                        since:
                          description: The start of the time in which the growth was
                            seen. It may have begun earlier.
                          format: int64
                          type: integer
                      required:
                      - perHour
                      - since
                      title: Growth
                      type: object
                    meanUsed:
                      description: The mean usage over the time in which the nodes
                        have samples.
                      type: number
                    requested:
                      description: What their pods request then.
                      type: number
                    requestedPoints:
                      description: The same for the requests.
                      items:
                        nullable: true
                        type: number
                      type: array
                    usedPoints:
                      description: The same for the usage.
                      items:
                        nullable: true
                        type: number
                      type: array
                  required:
                  - allocatablePoints
                  - requestedPoints
                  - usedPoints
                  title: ResourceCapacity
                  type: object
                fit:
                  description: Whether the requests fit at the end of the period.
                    It is absent with the parameter `node`.
                  properties:
                    loss:
                      description: The loss of the largest node whose pods would not
                        all find room, or else of the largest node.
                      properties:
                        node:
                          description: The node.
                          type: string
                        pods:
                          description: The number of its pods that must move. Pods
                            of DaemonSets and static pods do not.
                          format: int64
                          type: integer
                        unplaced:
                          description: The number of those pods that find no room.
                          format: int64
                          type: integer
                      required:
                      - node
                      - pods
                      - unplaced
                      title: NodeLoss
                      type: object
                    mostCpu:
                      description: The pod with the most CPU that still fits. It is
                        absent if no node has room, or if the verdict is `unknown`.
                      properties:
                        cpu:
                          description: Its allocatable CPU that is not requested.
                          type: number
                        memory:
                          description: Its allocatable memory that is not requested.
                          type: number
                        node:
                          description: The node.
                          type: string
                      required:
                      - node
                      - cpu
                      - memory
                      title: LargestPod
                      type: object
                    mostMemory:
                      description: The same for memory.
                      properties:
                        cpu:
                          description: Its allocatable CPU that is not requested.
                          type: number
                        memory:
                          description: Its allocatable memory that is not requested.
                          type: number
                        node:
                          description: The node.
                          type: string
                      required:
                      - node
                      - cpu
                      - memory
                      title: LargestPod
                      type: object
                    pending:
                      description: The number of pods in the cluster that the scheduler
                        has failed to place.
                      format: int64
                      type: integer
                    pendingWithoutRoom:
                      description: The number of those pods for which none of these
                        nodes has room.
                      format: int64
                      type: integer
                    stranded:
                      description: The number of pods on unready nodes for which the
                        other nodes have no room.
                      format: int64
                      type: integer
                    text:
                      description: The verdict and its reasons, in sentences.
                      type: string
                    verdict:
                      description: One of the values below.
                      type: string
                  required:
                  - verdict
                  - text
                  - pending
                  - pendingWithoutRoom
                  - stranded
                  title: Fit
                  type: object
                memory:
                  description: The memory. Its usage is the working set.
                  properties:
                    allocatable:
                      description: What the nodes offer to pods at the end of the
                        period, including cordoned and unready nodes. It is absent
                        if no node is known then.
                      type: number
                    allocatablePoints:
                      description: The mean of each step, or null if the step has
                        no data.
                      items:
                        nullable: true
                        type: number
                      type: array
                    growth:
                      description: The growth of the requests, if it has been steady
                        for about a day or more. `fullAt` is absent if it lies more
                        than three times as far ahead.
                      properties:
                        fullAt:
                          description: When the usage reaches its limit at this rate.
                            It is absent without a limit.
                          format: int64
                          type: integer
                        perHour:
                          description: The growth, in bytes or inodes per hour.
                          type: number
                        since:
                          description: The start of the time in which the growth was
                            seen. It may have begun earlier.
                          format: int64
                          type: integer
                      required:
                      - perHour
                      - since
                      title: Growth
                      type: object
                    meanUsed:
                      description: The mean usage over the time in which the nodes
                        have samples.
                      type: number
                    requested:
                      description: What their pods request then.
                      type: number
                    requestedPoints:
                      description: The same for the requests.
                      items:
                        nullable: true
                        type: number
                      type: array
                    usedPoints:
                      description: The same for the usage.
                      items:
                        nullable: true
                        type: number
                      type: array
                  required:
                  - allocatablePoints
                  - requestedPoints
                  - usedPoints
                  title: ResourceCapacity
                  type: object
                name:
                  description: The value of the label, or `(empty)`, `(no label)`
                    or `(unknown)`. It is empty for all nodes.
                  type: string
                nodes:
                  description: The number of nodes at the end of the period.
                  format: int64
                  type: integer
                pods:
                  description: The number of unfinished pods on those nodes.
                  format: int64
                  type: integer
                schedulable:
                  description: The number of those nodes that are ready and not cordoned.
                  format: int64
                  type: integer
                trend:
                  description: Sentences on the growth of the requests, or why the
                    history shows none.
                  type: string
              required:
              - name
              - nodes
              - schedulable
              - pods
              - cpu
              - memory
              - trend
              title: NodeGroup
              type: object
            groups:
              description: The groups, sorted by name. A node counts with the last
                value of the label that it had in the period.
              items:
                properties:
                  cpu:
                    description: The CPU.
                    properties:
                      allocatable:
                        description: What the nodes offer to pods at the end of the
                          period, including cordoned and unready nodes. It is absent
                          if no node is known then.
                        type: number
                      allocatablePoints:
                        description: The mean of each step, or null if the step has
                          no data.
                        items:
                          nullable: true
                          type: number
                        type: array
                      growth:
                        description: The growth of the requests, if it has been steady
                          for about a day or more. `fullAt` is absent if it lies more
                          than three times as far ahead.
                        properties:
                          fullAt:
                            description: When the usage reaches its limit at this
                              rate. It is absent without a limit.
                            format: int64
                            type: integer
                          perHour:
                            description: The growth, in bytes or inodes per hour.
                            type: number
                          since:
                            description: The start of the time in which the growth
                              was seen. It may have begun earlier.
                            format: int64
                            type: integer
                        required:
                        - perHour
                        - since
                        title: Growth
                        type: object
                      meanUsed:
                        description: The mean usage over the time in which the nodes
                          have samples.
                        type: number
                      requested:
                        description: What their pods request then.
                        type: number
                      requestedPoints:
                        description: The same for the requests.
                        items:
                          nullable: true
                          type: number
                        type: array
                      usedPoints:
                        description: The same for the usage.
                        items:
                          nullable: true
                          type: number
                        type: array
                    required:
                    - allocatablePoints
                    - requestedPoints
                    - usedPoints
                    title: ResourceCapacity
                    type: object
                  fit:
                    description: Whether the requests fit at the end of the period.
                      It is absent with the parameter `node`.
                    properties:
                      loss:
                        description: The loss of the largest node whose pods would
                          not all find room, or else of the largest node.
                        properties:
                          node:
                            description: The node.
                            type: string
                          pods:
                            description: The number of its pods that must move. Pods
                              of DaemonSets and static pods do not.
                            format: int64
                            type: integer
                          unplaced:
                            description: The number of those pods that find no room.
                            format: int64
                            type: integer
                        required:
                        - node
                        - pods
                        - unplaced
                        title: NodeLoss
                        type: object
                      mostCpu:
                        description: The pod with the most CPU that still fits. It
                          is absent if no node has room, or if the verdict is `unknown`.
                        properties:
                          cpu:
                            description: Its allocatable CPU that is not requested.
                            type: number
                          memory:
                            description: Its allocatable memory that is not requested.
                            type: number
                          node:
                            description: The node.
                            type: string
                        required:
                        - node
                        - cpu
                        - memory
                        title: LargestPod
                        type: object
                      mostMemory:
                        description: The same for memory.
                        properties:
                          cpu:
                            description: Its allocatable CPU that is not requested.
                            type: number
                          memory:
                            description: Its allocatable memory that is not requested.
                            type: number
                          node:
                            description: The node.
                            type: string
                        required:
                        - node
                        - cpu
                        - memory
                        title: LargestPod
                        type: object
                      pending:
                        description: The number of pods in the cluster that the scheduler
                          has failed to place.
                        format: int64
                        type: integer
                      pendingWithoutRoom:
                        description: The number of those pods for which none of these
                          nodes has room.
                        format: int64
                        type: integer
                      stranded:
                        description: The number of pods on unready nodes for which
                          the other nodes have no room.
                        format: int64
                        type: integer
                      text:
                        description: The verdict and its reasons, in sentences.
                        type: string
                      verdict:
                        description: One of the values below.
                        type: string
                    required:
                    - verdict
                    - text
                    - pending
                    - pendingWithoutRoom
                    - stranded
                    title: Fit
                    type: object
                  memory:
                    description: The memory. Its usage is the working set.
                    properties:
                      allocatable:
                        description: What the nodes offer to pods at the end of the
                          period, including cordoned and unready nodes. It is absent
                          if no node is known then.
                        type: number
                      allocatablePoints:
                        description: The mean of each step, or null if the step has
                          no data.
                        items:
                          nullable: true
                          type: number
                        type: array
                      growth:
                        description: The growth of the requests, if it has been steady
                          for about a day or more. `fullAt` is absent if it lies more
                          than three times as far ahead.
                        properties:
                          fullAt:
                            description: When the usage reaches its limit at this
                              rate. It is absent without a limit.
                            format: int64
                            type: integer
                          perHour:
                            description: The growth, in bytes or inodes per hour.
                            type: number
                          since:
                            description: The start of the time in which the growth
                              was seen. It may have begun earlier.
                            format: int64
                            type: integer
                        required:
                        - perHour
                        - since
                        title: Growth
                        type: object
                      meanUsed:
                        description: The mean usage over the time in which the nodes
                          have samples.
                        type: number
                      requested:
                        description: What their pods request then.
                        type: number
                      requestedPoints:
                        description: The same for the requests.
                        items:
                          nullable: true
                          type: number
                        type: array
                      usedPoints:
                        description: The same for the usage.
                        items:
                          nullable: true
                          type: number
                        type: array
                    required:
                    - allocatablePoints
                    - requestedPoints
                    - usedPoints
                    title: ResourceCapacity
                    type: object
                  name:
                    description: The value of the label, or `(empty)`, `(no label)`
                      or `(unknown)`. It is empty for all nodes.
                    type: string
                  nodes:
                    description: The number of nodes at the end of the period.
                    format: int64
                    type: integer
                  pods:
                    description: The number of unfinished pods on those nodes.
                    format: int64
                    type: integer
                  schedulable:
                    description: The number of those nodes that are ready and not
                      cordoned.
                    format: int64
                    type: integer
                  trend:
                    description: Sentences on the growth of the requests, or why the
                      history shows none.
                    type: string
                required:
                - name
                - nodes
                - schedulable
                - pods
                - cpu
                - memory
                - trend
                title: NodeGroup
                type: object
              type: array
            label:
              description: The parameter `nodeLabel`.
              type: string
            labels:
              description: The labels that divide the nodes at the end of the period
                into 2 to 100 groups.
              items:
                type: string
              type: array
            notes:
              description: Sentences on what the result ignores, and on the labels
                that it uses.
              items:
                type: string
              type: array
            start:
              description: The time at which the first step begins.
              format: int64
              type: integer
            step:
              description: The length of a step, in seconds.
              format: int64
              type: integer
          required:
          - start
          - step
          - labels
          - all
          - groups
          - notes
          title: NodeCapacity
          type: object
        nodesError:
          description: Why `nodes` is absent, such as a right that the caller lacks.
          type: string
        to:
          description: The end of the period, exclusive. It is no later than the end
            of the newest slot.
          format: int64
          type: integer
      required:
      - from
      - to
      - hours
      - coverage
      title: Capacities
      type: object
    Container:
      description: The history of one container, which continues when it restarts.
        In the response for a single pod, it also has its state.
      properties:
        image:
          description: The image of the container.
          type: string
        lastTermination:
          description: The reason for the last termination, such as `OOMKilled`.
          type: string
        lastTerminationTime:
          description: The time of the last termination.
          format: int64
          type: integer
        limits:
          description: The limits in force.
          properties:
            cpu:
              description: In millicores.
              format: int64
              type: integer
            memory:
              description: In bytes.
              format: int64
              type: integer
          title: Amounts
          type: object
        metrics:
          description: Its points, sorted by time. With `unsampled=true`, the list
            may be empty.
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          description: The name of the container.
          type: string
        ready:
          description: True if the container is ready.
          type: boolean
        reason:
          description: Why it is waiting or has terminated.
          type: string
        requests:
          description: The requests in force.
          properties:
            cpu:
              description: In millicores.
              format: int64
              type: integer
            memory:
              description: In bytes.
              format: int64
              type: integer
          title: Amounts
          type: object
        restarts:
          description: The kubelet's count since the pod was created, as in `kubectl
            get pods`. It may include one for a container that vanished during an
            eviction.
          format: int64
          type: integer
        role:
          description: Either `init` or `sidecar`. A main container has none.
          type: string
        starts:
          description: The container's start times, in Unix seconds.
          items:
            format: int64
            type: integer
          type: array
        state:
          description: One of `running`, `waiting` and `terminated`.
          type: string
        terminations:
          description: The newest terminations in the period, oldest first, including
            those of earlier pods of this name.
          items:
            properties:
              exitCode:
                description: The exit code.
                format: int64
                type: integer
              finished:
                description: When the run ended.
                format: int64
                type: integer
              reason:
                description: The reason from Kubernetes, such as `OOMKilled`.
                type: string
              started:
                description: When the run began.
                format: int64
                type: integer
            required:
            - exitCode
            - finished
            title: Termination
            type: object
          type: array
        terminationsNotListed:
          description: The number of entries that `terminations` omits.
          format: int64
          type: integer
      required:
      - name
      - metrics
      title: Container
      type: object
    Coverage:
      description: The nodes and periods that a result lacks. For a pod or a namespace,
        only the nodes that may have run it count.
      properties:
        answered:
          description: The number of nodes that responded in full.
          format: int64
          type: integer
        asked:
          description: The number of nodes that were queried.
          format: int64
          type: integer
        behind:
          description: Nodes that responded, but lack the newest three slots or more,
            because their kubelet returns no samples. A node without any sample in
            the period is `missing` instead.
          items:
            $ref: '#/components/schemas/Missing'
          type: array
        behindNotListed:
          description: The number of entries that `behind` omits.
          format: int64
          type: integer
        complete:
          description: True if nothing is `missing`, `lost`, `unwatched` or `uncollected`.
            The other lists do not affect it.
          type: boolean
        expected:
          description: The number of nodes that should respond.
          format: int64
          type: integer
        fromCopies:
          description: The number of nodes whose samples came from copies on other
            nodes.
          format: int64
          type: integer
        gapPeriods:
          description: The time in which any node of `behind` or `gaps` lacks samples.
            If there are too many periods, the closest are joined.
          items:
            properties:
              from:
                description: The start of the period.
                format: int64
                type: integer
              to:
                description: A time in the last slot of the period.
                format: int64
                type: integer
            required:
            - from
            - to
            title: GapPeriod
            type: object
          type: array
        gaps:
          description: Nodes that responded, but have no samples for more than three
            slots and 45 s within the period, because their kubelet or agent was down.
          items:
            $ref: '#/components/schemas/Missing'
          type: array
        gapsNotListed:
          description: The number of entries that `gaps` omits.
          format: int64
          type: integer
        knownSince:
          description: The start of the aggregator's record of nodes, if the period
            starts before it. The record reaches back for the retention at most. A
            node that left before this time is not counted.
          format: int64
          type: integer
        leftOut:
          description: What the caller may not see, or what was not checked. It is
            set only on port 8443.
          items:
            type: string
          type: array
        lost:
          description: Periods that a node sampled and that no agent has any longer.
          items:
            $ref: '#/components/schemas/Lost'
          type: array
        lostNodes:
          description: The number of nodes that have lost periods.
          format: int64
          type: integer
        lostNotListed:
          description: The number of entries that `lost` omits.
          format: int64
          type: integer
        missing:
          description: The nodes that did not respond in full. A node that is down
            is not missing for the time that a copy covers.
          items:
            $ref: '#/components/schemas/Missing'
          type: array
        notListed:
          additionalProperties:
            format: int64
            type: integer
          description: The number of nodes that `missing` omits, by outcome.
          type: object
        uncollected:
          description: Periods in which a node or its copy lacks a source that the
            result uses, besides the kubelet's summary. A reading may be 1.5 intervals
            late without being listed.
          items:
            properties:
              error:
                description: The agent's latest error, if the caller may see nodes.
                type: string
              from:
                description: The start of the period.
                format: int64
                type: integer
              node:
                description: The node, if the caller may see nodes.
                type: string
              source:
                description: The name of the source, such as `cadvisor`.
                type: string
              to:
                description: The end of the period, exclusive.
                format: int64
                type: integer
              why:
                description: The reason, with the remedy if there is one.
                type: string
            required:
            - source
            - from
            - to
            - why
            title: Uncollected
            type: object
          type: array
        uncollectedNotListed:
          description: The number of entries that `uncollected` omits.
          format: int64
          type: integer
        unsupported:
          description: Nodes on which the agent's DaemonSet cannot run.
          items:
            properties:
              node:
                description: The name of the node.
                type: string
              reason:
                description: Why the agent cannot run there.
                type: string
            required:
            - node
            - reason
            title: Unsupported
            type: object
          type: array
        unsupportedNotListed:
          description: The number of entries that `unsupported` omits.
          format: int64
          type: integer
        unwatched:
          description: Periods for which the states of objects are unknown, or only
            the last known, if the result uses states. The time before `knownSince`
            is not listed unless a kind is not watched at all.
          items:
            properties:
              from:
                description: The start of the period.
                format: int64
                type: integer
              kind:
                description: The kind, if the period concerns the objects of one kind.
                type: string
              node:
                description: The node, if the period concerns one node and its pods,
                  and the caller may see nodes.
                type: string
              to:
                description: The end of the period, exclusive.
                format: int64
                type: integer
              why:
                description: The reason, with the remedy if there is one.
                type: string
            required:
            - from
            - to
            - why
            title: Unwatched
            type: object
          type: array
        unwatchedNotListed:
          description: The number of entries that `unwatched` omits.
          format: int64
          type: integer
      required:
      - expected
      - asked
      - answered
      - complete
      - missing
      title: Coverage
      type: object
    Error:
      description: The response to a request that failed. It has the coverage if there
        is one.
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        error:
          description: The cause.
          properties:
            code:
              description: The [code](http.md#errors) of the error.
              type: string
            message:
              description: A description of the error, which may change between versions.
              type: string
            parameter:
              description: The name of the parameter that is unknown, or whose value
                is invalid.
              type: string
            reason:
              description: '`unknown_path` or `unknown_parameter` if this version
                lacks the route or a parameter.'
              type: string
          required:
          - code
          - message
          title: ErrorDetail
          type: object
      required:
      - error
      title: Error
      type: object
    Event:
      description: Something that happened to an object. A warning that repeats appears
        once in ten minutes, with the `time`, `count` and `message` of its last occurrence
        in the period.
      properties:
        container:
          description: The container, if it concerns one.
          type: string
        count:
          description: How often a warning had occurred by `time`, if more than once.
          format: int64
          type: integer
        detail:
          description: Further facts, such as an exit code.
          type: string
        kind:
          description: The kind of the object.
          type: string
        message:
          description: The message of a warning. On port 8443, it is present only
            if the caller may list `events` in the namespace.
          type: string
        name:
          description: The name of the object.
          type: string
        namespace:
          description: The namespace of the object.
          type: string
        node:
          description: The node of the object. A warning about a pod has one if the
            kubelet reported it, or if it first occurred after the second in which
            the pod was scheduled. `FailedScheduling` never has one.
          type: string
        omitted:
          description: The number of events about the object, shortly before this
            one, that exceeded the [limit](limits.md#states-and-events).
          format: int64
          type: integer
        reason:
          description: The reason from Kubernetes, such as `OOMKilled` or `FailedScheduling`.
          type: string
        time:
          description: When it happened.
          format: int64
          type: integer
        type:
          description: What happened, such as `rollout` or `oom_kill`.
          type: string
        workload:
          description: The workload of the object.
          properties:
            kind:
              description: Its kind, such as `Deployment`.
              type: string
            name:
              description: Its name.
              type: string
          required:
          - kind
          - name
          title: Owner
          type: object
      required:
      - time
      - type
      - kind
      - name
      title: Event
      type: object
    Events:
      description: What happened in a period.
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        events:
          description: The events, newest first.
          items:
            $ref: '#/components/schemas/Event'
          type: array
        total:
          description: The number of events before `limit` was applied. It is exact
            for up to 2000 further warnings per node. Beyond that, it may count a
            warning twice if its pod or Node was deleted in the hour before an aggregator
            started.
          format: int64
          type: integer
      required:
      - events
      - coverage
      title: Events
      type: object
    Growths:
      description: The growth of memory in some pods.
      properties:
        containers:
          description: The containers whose working set grows steadily.
          items:
            properties:
              fullAt:
                description: When the usage reaches its limit at this rate. It is
                  absent without a limit.
                format: int64
                type: integer
              limit:
                description: Its memory limit, if it has one.
                format: int64
                type: integer
              name:
                description: The name of the container.
                type: string
              namespace:
                description: The namespace of its pod.
                type: string
              perHour:
                description: The growth, in bytes per hour.
                type: number
              pod:
                description: The name of its pod.
                type: string
              since:
                description: The start of the time in which the growth was seen. It
                  may have begun earlier.
                format: int64
                type: integer
            required:
            - namespace
            - pod
            - name
            - perHour
            - since
            title: GrowingContainer
            type: object
          type: array
        coverage:
          $ref: '#/components/schemas/Coverage'
      required:
      - containers
      - coverage
      title: Growths
      type: object
    Healths:
      description: The current state of workloads.
      properties:
        controlPlane:
          description: The failures of the control plane, which may be the cause of
            any other problem.
          items:
            properties:
              alerts:
                description: The names of the firing alerts that report the problem.
                  An alert joins an entry if it is about the same object or workload,
                  and if its name refers to that type. It then raises the entry's
                  severity to its own. The other alerts of one name and namespace
                  share an entry.
                items:
                  type: string
                type: array
              autoscaler:
                description: The name of the HorizontalPodAutoscaler, for a problem
                  with it. The object is then its workload.
                type: string
              container:
                description: The container, if it concerns one.
                type: string
              count:
                description: The number of objects that have the problem.
                format: int64
                type: integer
              detail:
                description: A description of the problem, and then of its effects.
                type: string
              effects:
                description: The types of the problems that this one causes. They
                  have no entries of their own, and are not in `counts`.
                items:
                  type: string
                type: array
              fullAt:
                description: When a leak reaches the memory limit.
                format: int64
                type: integer
              kind:
                description: The kind of the object.
                type: string
              message:
                description: The message of the scheduler about a pod without a node,
                  of a controller that cannot create pods, or of an autoscaler, if
                  the caller may list events.
                type: string
              name:
                description: The name of the object, or of the worst of several pods.
                  It may be empty for an alert or a limit.
                type: string
              namespace:
                description: The namespace of the object.
                type: string
              node:
                description: The node of the object.
                type: string
              reason:
                description: The reason from Kubernetes, such as `Unschedulable`.
                  For the type `retention`, it names the limit.
                type: string
              severity:
                description: Either `critical` or `warning`.
                type: string
              since:
                description: The start of the problem if that is known, or the time
                  of the last OOM kill. For a missing node, it is when the aggregator
                  noticed. The first ten crash loops, full volumes and throttled containers
                  have it if they began within the last day, and their history has
                  no gap since. It is then rounded up to 2 minutes, and may take several
                  minutes to appear.
                format: int64
                type: integer
              type:
                description: The [type](problems.md) of the problem.
                type: string
              workload:
                description: The workload of the object.
                properties:
                  kind:
                    description: Its kind, such as `Deployment`.
                    type: string
                  name:
                    description: Its name.
                    type: string
                required:
                - kind
                - name
                title: Owner
                type: object
            required:
            - type
            - severity
            - kind
            - name
            - count
            - detail
            title: Problem
            type: object
          type: array
        coverage:
          $ref: '#/components/schemas/Coverage'
        critical:
          description: How many of those have a critical problem.
          format: int64
          type: integer
        health:
          description: The workloads, sorted by their worst problem, their unready
            pods, their errors and their last restart.
          items:
            properties:
              autoscalers:
                description: The autoscalers that target it.
                items:
                  properties:
                    desiredReplicas:
                      description: The number of pods that it wants, within those
                        limits. It is absent unless the autoscaler is active.
                      format: int64
                      type: integer
                    explanation:
                      description: Sentences on why it has that number. Only `/api/v1/health`
                        has them.
                      type: string
                    maxReplicas:
                      description: Its upper limit of pods.
                      format: int64
                      type: integer
                    minReplicas:
                      description: Its lower limit of pods.
                      format: int64
                      type: integer
                    name:
                      description: Its name.
                      type: string
                    trouble:
                      description: What keeps it from scaling now, with the controller's
                        reason, such as `cannot scale (FailedGetScale)`.
                      type: string
                  required:
                  - name
                  - minReplicas
                  - maxReplicas
                  title: Autoscaler
                  type: object
                type: array
              images:
                description: The images of the pod template, or else of the newest
                  pod.
                items:
                  type: string
                type: array
              impending:
                description: True if it has no problem yet, but will have one unless
                  a pod becomes ready.
                type: boolean
              kind:
                description: Its kind.
                type: string
              lastRestart:
                description: The time of the last of them.
                format: int64
                type: integer
              lastRollout:
                description: When the template of a Deployment, StatefulSet or DaemonSet
                  last changed, if that was after `rolloutsSince`.
                format: int64
                type: integer
              name:
                description: Its name.
                type: string
              namespace:
                description: The namespace of the workload.
                type: string
              pods:
                description: The number of pods that have not finished and are not
                  being deleted.
                format: int64
                type: integer
              problems:
                description: The problems of the workload, and of its pods, claims
                  and autoscalers, worst first. Only `/api/v1/problem` has all starts
                  and messages.
                items:
                  properties:
                    alerts:
                      description: The names of the firing alerts that report the
                        problem. An alert joins an entry if it is about the same object
                        or workload, and if its name refers to that type. It then
                        raises the entry's severity to its own. The other alerts of
                        one name and namespace share an entry.
                      items:
                        type: string
                      type: array
                    autoscaler:
                      description: The name of the HorizontalPodAutoscaler, for a
                        problem with it. The object is then its workload.
                      type: string
                    container:
                      description: The container, if it concerns one.
                      type: string
                    count:
                      description: The number of objects that have the problem.
                      format: int64
                      type: integer
                    detail:
                      description: A description of the problem, and then of its effects.
                      type: string
                    effects:
                      description: The types of the problems that this one causes.
                        They have no entries of their own, and are not in `counts`.
                      items:
                        type: string
                      type: array
                    fullAt:
                      description: When a leak reaches the memory limit.
                      format: int64
                      type: integer
                    kind:
                      description: The kind of the object.
                      type: string
                    message:
                      description: The message of the scheduler about a pod without
                        a node, of a controller that cannot create pods, or of an
                        autoscaler, if the caller may list events.
                      type: string
                    name:
                      description: The name of the object, or of the worst of several
                        pods. It may be empty for an alert or a limit.
                      type: string
                    namespace:
                      description: The namespace of the object.
                      type: string
                    node:
                      description: The node of the object.
                      type: string
                    reason:
                      description: The reason from Kubernetes, such as `Unschedulable`.
                        For the type `retention`, it names the limit.
                      type: string
                    severity:
                      description: Either `critical` or `warning`.
                      type: string
                    since:
                      description: The start of the problem if that is known, or the
                        time of the last OOM kill. For a missing node, it is when
                        the aggregator noticed. The first ten crash loops, full volumes
                        and throttled containers have it if they began within the
                        last day, and their history has no gap since. It is then rounded
                        up to 2 minutes, and may take several minutes to appear.
                      format: int64
                      type: integer
                    type:
                      description: The [type](problems.md) of the problem.
                      type: string
                    workload:
                      description: The workload of the object.
                      properties:
                        kind:
                          description: Its kind, such as `Deployment`.
                          type: string
                        name:
                          description: Its name.
                          type: string
                      required:
                      - kind
                      - name
                      title: Owner
                      type: object
                  required:
                  - type
                  - severity
                  - kind
                  - name
                  - count
                  - detail
                  title: Problem
                  type: object
                type: array
              readiness:
                description: Its ready and desired pods. Jobs have none.
                properties:
                  desired:
                    description: The number of pods that a Deployment, StatefulSet
                      or DaemonSet should have, or that the ReplicaSets of another
                      kind want. With `desiredUnknown`, it is the number of existing
                      pods.
                    format: int64
                    type: integer
                  desiredUnknown:
                    description: True if no object states how many pods the workload
                      should have.
                    type: boolean
                  ready:
                    description: The number of ready pods. It may exceed `desired`
                      during a rollout. While pods are not watched, it is what their
                      controller reports.
                    format: int64
                    type: integer
                required:
                - ready
                - desired
                title: Readiness
                type: object
              restarts:
                description: The restarts of these pods' containers since their creation,
                  as in `kubectl get pods`.
                format: int64
                type: integer
              schedule:
                description: The runs of a CronJob.
                properties:
                  lastSuccess:
                    description: When a Job last succeeded.
                    format: int64
                    type: integer
                  nextRun:
                    description: When the next Job is due, unless the CronJob is suspended.
                      It is in the past if that Job has not started.
                    format: int64
                    type: integer
                  suspended:
                    description: True if the CronJob is suspended.
                    type: boolean
                title: Schedule
                type: object
              traffic:
                description: Its requests in the last 5 minutes. The figures are up
                  to about a minute old.
                properties:
                  count:
                    description: The number of requests.
                    format: int64
                    type: integer
                  cpuPerRequest:
                    description: For a revision, the CPU time of all containers for
                      one request, in seconds.
                    type: number
                  errorRatio:
                    description: The share of the requests that failed through a fault
                      of the server.
                    type: number
                  errorsSource:
                    description: Where the errors were counted.
                    type: string
                  from:
                    description: The start of the time that the figures cover.
                    format: int64
                    type: integer
                  latencySource:
                    description: Where the durations were measured.
                    type: string
                  mean:
                    description: The mean duration, in seconds.
                    type: number
                  metric:
                    description: The counter of the requests.
                    type: string
                  p95:
                    description: The 95th percentile of the duration, in seconds.
                    type: number
                  p95Bound:
                    description: Either `<` or `>`, if `p95` is only the lowest or
                      the highest bound of the histogram.
                    type: string
                  perSecond:
                    description: The rate of requests.
                    type: number
                  source:
                    description: Where the requests were counted. It is `application`,
                      or the name of a proxy.
                    type: string
                  to:
                    description: The end of that time.
                    format: int64
                    type: integer
                required:
                - metric
                - from
                - to
                - count
                - perSecond
                title: Traffic
                type: object
              trafficOutage:
                description: Names a target, proxy or collector that has counted its
                  requests, and is down or not scraped. `traffic` is then absent,
                  or lacks their requests.
                type: string
              trafficUnread:
                description: True if it may report requests, which were not read because
                  of `cached`, the timeout, an error or `trafficOutage`.
                type: boolean
              undo:
                description: The command that reverts that rollout, if it has probably
                  caused a problem.
                type: string
              version:
                description: What its pods run. It is absent without pods.
                properties:
                  image:
                    description: The image of the main container. During an update,
                      it is from the pods that are not updated.
                    type: string
                  update:
                    description: The rollout that has not reached all pods, if there
                      is one. It may be blocked or paused.
                    properties:
                      image:
                        description: The new image. It is absent if it is unknown,
                          or has the version that the old pods run.
                        type: string
                      pods:
                        description: The number of existing pods.
                        format: int64
                        type: integer
                      updated:
                        description: The number of updated pods, whether or not they
                          are ready.
                        format: int64
                        type: integer
                    required:
                    - updated
                    - pods
                    title: Update
                    type: object
                required:
                - image
                title: Version
                type: object
            required:
            - namespace
            - kind
            - name
            title: WorkloadHealth
            type: object
          type: array
        impending:
          description: How many of the unready workloads have `impending`.
          format: int64
          type: integer
        rolloutsSince:
          description: The time from which rollouts are known.
          format: int64
          type: integer
        total:
          description: The number of items before `limit` was applied.
          format: int64
          type: integer
        trafficWarnings:
          description: What the figures in `traffic` lack. `coverage` and `partial`
            do not concern them.
          items:
            type: string
          type: array
        unchecked:
          description: The types of problems that could not be checked in full.
          items:
            properties:
              "off":
                description: True if the only reason is an optional source that is
                  off on all nodes.
                type: boolean
              types:
                description: The types of problems that may be absent.
                items:
                  type: string
                type: array
              why:
                description: The reason. For example, a source is off, or the caller
                  may not see nodes.
                type: string
            required:
            - types
            - why
            title: Unchecked
            type: object
          type: array
        unready:
          description: How many lack ready pods, but have no problem.
          format: int64
          type: integer
        warning:
          description: How many have only warnings.
          format: int64
          type: integer
      required:
      - health
      - total
      - critical
      - warning
      - coverage
      title: Healths
      type: object
    Lost:
      description: A period whose samples no agent has any longer.
      properties:
        error:
          description: For `wrong_clock`, the offset of the clock.
          type: string
        from:
          description: The start of the period.
          format: int64
          type: integer
        node:
          description: The node that took the samples.
          type: string
        to:
          description: The end of the period, exclusive.
          format: int64
          type: integer
        why:
          description: The cause of the loss.
          enum:
          - no_copy
          - holders_gone
          - power_loss
          - no_room
          - expired
          - no_agent
          - wrong_clock
          type: string
      required:
      - node
      - from
      - to
      - why
      title: Lost
      type: object
    Missing:
      description: A node whose samples are absent or incomplete.
      properties:
        ageSeconds:
          description: For the outcome `stale`, how much older than requested the
            node's values are.
          format: int64
          type: integer
        copyUntil:
          description: The time up to which the result has the node's samples from
            a copy.
          format: int64
          type: integer
        elapsedMs:
          description: The duration of that request, in milliseconds.
          format: int64
          type: integer
        error:
          description: The reason. In `gaps`, it names the first gap.
          type: string
        node:
          description: The name of the node.
          type: string
        outcome:
          description: The [outcome](http.md#outcomes) of the request to the node.
          enum:
          - ok
          - stale
          - no_samples
          - truncated
          - timeout
          - refused
          - unauthorized
          - version_skew
          - not_in_roster
          - dead
          - over_budget
          - canceled
          type: string
      required:
      - node
      - outcome
      - elapsedMs
      title: Missing
      type: object
    Namespace:
      description: The total usage of a namespace's pods.
      properties:
        metrics:
          description: Its points, sorted by time. Each slot is added up before the
            sum is downsampled.
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          description: The name of the namespace.
          type: string
        pods:
          description: The number of its pods.
          format: int64
          type: integer
      required:
      - name
      - pods
      - metrics
      title: Namespace
      type: object
    Namespaces:
      description: The history of namespaces.
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        namespaces:
          description: The namespaces, sorted by name.
          items:
            $ref: '#/components/schemas/Namespace'
          type: array
        total:
          description: The number of matching namespaces.
          format: int64
          type: integer
      required:
      - namespaces
      - coverage
      title: Namespaces
      type: object
    Node:
      description: The history of one node.
      properties:
        allocatable:
          description: Its allocatable resources, if the aggregator can reach the
            API server.
          properties:
            cpu:
              description: In millicores.
              format: int64
              type: integer
            memory:
              description: In bytes.
              format: int64
              type: integer
          title: Amounts
          type: object
        metrics:
          description: Its points, sorted by time.
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          description: The name of the node.
          type: string
      required:
      - name
      - metrics
      title: Node
      type: object
    Nodes:
      description: The history of nodes.
      properties:
        continue:
          description: The parameter `continue` of the next [page](../api.md#pages).
            It is absent on the last one.
          type: string
        coverage:
          $ref: '#/components/schemas/Coverage'
        nodes:
          description: The nodes, sorted by name unless `sort` is set.
          items:
            $ref: '#/components/schemas/Node'
          type: array
        total:
          description: The number of items before `limit` was applied. Only the first
            page has it.
          format: int64
          type: integer
        totalIsEstimate:
          description: True if the page has read only some nodes. `total` then includes
            the others, whether or not they have samples.
          type: boolean
      required:
      - nodes
      - coverage
      title: Nodes
      type: object
    Pod:
      description: The history of one pod. It continues when a pod of the same name
        replaces it. The response for a single pod or container also has the recorded
        state at the end of the period, or the last state.
      properties:
        containers:
          description: Its containers.
          items:
            $ref: '#/components/schemas/Container'
          type: array
        created:
          description: When the pod was created.
          format: int64
          type: integer
        endReason:
          description: 'Why it ended: `Completed`, `Deleted`, or a reason from Kubernetes
            such as `Evicted`.'
          type: string
        ended:
          description: When the pod finished or was deleted.
          format: int64
          type: integer
        labels:
          additionalProperties:
            type: string
          description: The labels of the pod.
          type: object
        limits:
          description: The pod-level limits in force, not the sum of its containers'
            limits.
          properties:
            cpu:
              description: In millicores.
              format: int64
              type: integer
            memory:
              description: In bytes.
              format: int64
              type: integer
          title: Amounts
          type: object
        metrics:
          description: The pod's own points, such as those of network and ephemeral
            storage, if the parameter `metrics` is set. With `sum=true`, they are
            the sum of its containers.
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          description: The name of the pod.
          type: string
        namespace:
          description: The namespace of the pod.
          type: string
        node:
          description: The node of its newest sample.
          type: string
        phase:
          description: The phase of the pod, such as `Running`.
          type: string
        ready:
          description: Whether the pod is ready. It is absent if that is unknown,
            or if the pod has ended or is being deleted.
          type: boolean
        requests:
          description: The pod-level requests in force, not the sum of its containers'
            requests.
          properties:
            cpu:
              description: In millicores.
              format: int64
              type: integer
            memory:
              description: In bytes.
              format: int64
              type: integer
          title: Amounts
          type: object
        workload:
          description: The top controller of the pod.
          properties:
            kind:
              description: Its kind, such as `Deployment`.
              type: string
            name:
              description: Its name.
              type: string
          required:
          - kind
          - name
          title: Owner
          type: object
      required:
      - namespace
      - name
      - node
      title: Pod
      type: object
    Pods:
      description: The history of pods.
      properties:
        continue:
          description: The parameter `continue` of the next [page](../api.md#pages).
            It is absent on the last one.
          type: string
        coverage:
          $ref: '#/components/schemas/Coverage'
        pods:
          description: The pods, sorted by name unless `sort` is set.
          items:
            $ref: '#/components/schemas/Pod'
          type: array
        stateError:
          description: Why the state of a single pod is missing or may be outdated.
            The samples are not affected.
          type: string
        total:
          description: The number of items before `limit` was applied. Only the first
            page has it.
          format: int64
          type: integer
        totalIsEstimate:
          description: True if the page has read only some nodes. `total` then includes
            the pods that run on the others now.
          type: boolean
      required:
      - pods
      - coverage
      title: Pods
      type: object
    Point:
      description: A point has a `timestamp`, which is the start of its slot or step,
        and an integer for each selected [column](columns.md). A value that the kubelet
        did not report is absent, never 0. With `exact=true`, a field such as `cpuCount`
        has the number of slots in each mean.
      properties:
        cpu:
          description: 'CPU in use, over the kubelet''s last two samples. Unit: millicores.
            Of: all.'
          format: int64
          type: integer
        cpuCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        cpuMean:
          description: 'Rate of `cpuTotal` over `cpuWindow`, if it differs from `cpu`;
            only with `latest=true`. Unit: nanocores. Of: all.'
          format: int64
          type: integer
        cpuMeanCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        cpuTotal:
          description: 'CPU time used since the start. Unit: nanoseconds, counter.
            Of: all.'
          format: int64
          type: integer
        cpuTotalCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        cpuWindow:
          description: 'Length of the interval over which CPU was measured, which
            ends at `measured`; only with `latest=true`. Unit: milliseconds. Of: all.'
          format: int64
          type: integer
        cpuWindowCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        ephemeral:
          description: 'Ephemeral storage used: writable layers, logs and emptyDir
            volumes. Unit: bytes. Of: pod.'
          format: int64
          type: integer
        ephemeralCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        imagefs:
          description: 'Storage used by images. Unit: bytes. Of: node.'
          format: int64
          type: integer
        imagefsAvailable:
          description: 'Space available in the filesystem that has the images. Unit:
            bytes. Of: node.'
          format: int64
          type: integer
        imagefsAvailableCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        imagefsCapacity:
          description: 'Size of the filesystem that has the images. Unit: bytes. Of:
            node.'
          format: int64
          type: integer
        imagefsCapacityCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        imagefsCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        logs:
          description: 'Storage used by logs. Unit: bytes. Of: container.'
          format: int64
          type: integer
        logsCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        measured:
          description: 'When the kubelet took the measurement. Unit: Unix seconds.
            Of: all.'
          format: int64
          type: integer
        measuredCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        memory:
          description: 'Memory that cannot be reclaimed under pressure, the working
            set. Unit: bytes. Of: all.'
          format: int64
          type: integer
        memoryCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        memoryUsage:
          description: 'All memory in use, page cache included. Unit: bytes. Of: all.'
          format: int64
          type: integer
        memoryUsageCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        networkRx:
          description: 'Received over the network. Unit: bytes, counter. Of: node,
            pod.'
          format: int64
          type: integer
        networkRxCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        networkRxErrors:
          description: 'Received over the network with errors. Unit: packets, counter.
            Of: node, pod.'
          format: int64
          type: integer
        networkRxErrorsCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        networkTx:
          description: 'Sent over the network. Unit: bytes, counter. Of: node, pod.'
          format: int64
          type: integer
        networkTxCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        networkTxErrors:
          description: 'Not sent over the network, because of errors. Unit: packets,
            counter. Of: node, pod.'
          format: int64
          type: integer
        networkTxErrorsCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        psiCpuFull:
          description: 'Time in which all tasks waited for a CPU. Unit: microseconds,
            counter. Of: all.'
          format: int64
          type: integer
        psiCpuFullCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        psiCpuSome:
          description: 'Time in which some tasks waited for a CPU. Unit: microseconds,
            counter. Of: all.'
          format: int64
          type: integer
        psiCpuSomeCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        psiIoFull:
          description: 'Time in which all tasks waited for input or output. Unit:
            microseconds, counter. Of: all.'
          format: int64
          type: integer
        psiIoFullCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        psiIoSome:
          description: 'Time in which some tasks waited for input or output. Unit:
            microseconds, counter. Of: all.'
          format: int64
          type: integer
        psiIoSomeCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        psiMemoryFull:
          description: 'Time in which all tasks waited for memory. Unit: microseconds,
            counter. Of: all.'
          format: int64
          type: integer
        psiMemoryFullCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        psiMemorySome:
          description: 'Time in which some tasks waited for memory. Unit: microseconds,
            counter. Of: all.'
          format: int64
          type: integer
        psiMemorySomeCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        rootfs:
          description: 'Storage used: a node''s root filesystem, a container''s writable
            layer. Unit: bytes. Of: node, container.'
          format: int64
          type: integer
        rootfsAvailable:
          description: 'Space available in the filesystem. Unit: bytes. Of: node.'
          format: int64
          type: integer
        rootfsAvailableCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        rootfsCapacity:
          description: 'Size of the filesystem. Unit: bytes. Of: node.'
          format: int64
          type: integer
        rootfsCapacityCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        rootfsCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        rootfsInodes:
          description: 'Inodes of the filesystem. Unit: inodes. Of: node.'
          format: int64
          type: integer
        rootfsInodesCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        rootfsInodesFree:
          description: 'Free inodes of the filesystem. Unit: inodes. Of: node.'
          format: int64
          type: integer
        rootfsInodesFreeCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        rss:
          description: 'Anonymous memory and swap cache. Unit: bytes. Of: all.'
          format: int64
          type: integer
        rssCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        swap:
          description: 'Swap in use. Unit: bytes. Of: all.'
          format: int64
          type: integer
        swapCount:
          description: With exact=true, the number of slots in the mean.
          format: int64
          type: integer
        timestamp:
          description: The start of the slot or step, in Unix seconds.
          format: int64
          type: integer
      required:
      - timestamp
      title: Point
      type: object
    Problems:
      description: What is wrong now.
      properties:
        alerting:
          description: The numbers of alerts, if alerts are on. Until a new aggregator
            has restored its alerts, `unchecked` lists `alert` instead.
          properties:
            firing:
              description: The number of firing alerts.
              format: int64
              type: integer
            loadErrors:
              description: The number of files and objects that failed to load.
              format: int64
              type: integer
            notEvaluated:
              description: The number of rules that fail or lack a metric.
              format: int64
              type: integer
            pending:
              description: The number of pending alerts.
              format: int64
              type: integer
            silenced:
              description: The number of firing alerts that have a silence. They are
                still problems.
              format: int64
              type: integer
          required:
          - firing
          - pending
          - notEvaluated
          - loadErrors
          title: Alerting
          type: object
        counts:
          additionalProperties:
            format: int64
            type: integer
          description: The number of problems of each type, before `limit` was applied.
          type: object
        coverage:
          $ref: '#/components/schemas/Coverage'
        noPods:
          description: True if the namespace has no pod. Its name may be mistyped.
          type: boolean
        problems:
          description: The problems, worst first. An empty list means a healthy cluster
            only without `unchecked`.
          items:
            properties:
              alerts:
                description: The names of the firing alerts that report the problem.
                  An alert joins an entry if it is about the same object or workload,
                  and if its name refers to that type. It then raises the entry's
                  severity to its own. The other alerts of one name and namespace
                  share an entry.
                items:
                  type: string
                type: array
              autoscaler:
                description: The name of the HorizontalPodAutoscaler, for a problem
                  with it. The object is then its workload.
                type: string
              container:
                description: The container, if it concerns one.
                type: string
              count:
                description: The number of objects that have the problem.
                format: int64
                type: integer
              detail:
                description: A description of the problem, and then of its effects.
                type: string
              effects:
                description: The types of the problems that this one causes. They
                  have no entries of their own, and are not in `counts`.
                items:
                  type: string
                type: array
              fullAt:
                description: When a leak reaches the memory limit.
                format: int64
                type: integer
              kind:
                description: The kind of the object.
                type: string
              message:
                description: The message of the scheduler about a pod without a node,
                  of a controller that cannot create pods, or of an autoscaler, if
                  the caller may list events.
                type: string
              name:
                description: The name of the object, or of the worst of several pods.
                  It may be empty for an alert or a limit.
                type: string
              namespace:
                description: The namespace of the object.
                type: string
              node:
                description: The node of the object.
                type: string
              reason:
                description: The reason from Kubernetes, such as `Unschedulable`.
                  For the type `retention`, it names the limit.
                type: string
              severity:
                description: Either `critical` or `warning`.
                type: string
              since:
                description: The start of the problem if that is known, or the time
                  of the last OOM kill. For a missing node, it is when the aggregator
                  noticed. The first ten crash loops, full volumes and throttled containers
                  have it if they began within the last day, and their history has
                  no gap since. It is then rounded up to 2 minutes, and may take several
                  minutes to appear.
                format: int64
                type: integer
              type:
                description: The [type](problems.md) of the problem.
                type: string
              workload:
                description: The workload of the object.
                properties:
                  kind:
                    description: Its kind, such as `Deployment`.
                    type: string
                  name:
                    description: Its name.
                    type: string
                required:
                - kind
                - name
                title: Owner
                type: object
            required:
            - type
            - severity
            - kind
            - name
            - count
            - detail
            title: Problem
            type: object
          type: array
        total:
          description: The number of items before `limit` was applied.
          format: int64
          type: integer
        unchecked:
          description: The types that could not be checked in full.
          items:
            properties:
              "off":
                description: True if the only reason is an optional source that is
                  off on all nodes.
                type: boolean
              types:
                description: The types of problems that may be absent.
                items:
                  type: string
                type: array
              why:
                description: The reason. For example, a source is off, or the caller
                  may not see nodes.
                type: string
            required:
            - types
            - why
            title: Unchecked
            type: object
          type: array
      required:
      - problems
      - total
      - counts
      - coverage
      title: Problems
      type: object
    Retentions:
      description: How far the history reaches. Every caller may read it.
      properties:
        oldest:
          description: The first time within the retention at which an agent sampled.
            It is absent if unknown, and on an agent.
          format: int64
          type: integer
        seconds:
          description: The longest retention of any node.
          format: int64
          type: integer
        workloadSeconds:
          description: The default window for workloads.
          format: int64
          type: integer
      required:
      - seconds
      - workloadSeconds
      title: Retentions
      type: object
    Tops:
      description: A ranking over a period. CPU has up to three decimals.
      properties:
        also:
          description: The items that the parameter `also` selects, unless `items`
            has them.
          items:
            properties:
              allocatable:
                description: The allocatable resources of a node.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Allocatable
                type: object
              container:
                description: The name of a container.
                type: string
              cpu:
                description: The statistics of CPU, if there are samples.
                properties:
                  change:
                    description: The peak minus the lowest value. Time in which the
                      item did not exist counts as 0, but a gap in its node's samples
                      does not.
                    type: number
                  last:
                    description: The value at the end of the period, if there is one.
                    type: number
                  mean:
                    description: The mean.
                    type: number
                  p95:
                    description: The 95th percentile. It may be up to 2 % too high,
                      and CPU is rounded to millicores.
                    type: number
                  peak:
                    description: The highest value. For a namespace or workload, it
                      is the sum of its pods in the slot `peakAt`.
                    type: number
                  peakAt:
                    description: The time of the peak.
                    format: int64
                    type: integer
                  peakAtMost:
                    description: A value that no slot exceeds. A namespace or workload
                      has it if the search for its peak ended early, so that `peak`
                      and `change` may be too low.
                    type: number
                  points:
                    description: With `step`, the item's share of `sum` at `start
                      + i*step`, or `null` without a sample. With `agg=max`, they
                      are its maxima instead.
                    items:
                      nullable: true
                      type: number
                    type: array
                required:
                - mean
                - p95
                - peak
                - peakAt
                - change
                title: Stats
                type: object
              first:
                description: The item's first slot in the period.
                format: int64
                type: integer
              gone:
                description: True if it has no sample at the end of the period; its
                  node may be three slots late. A pod that still existed, such as
                  one in a crash loop, is not gone, but has no `last` value either.
                type: boolean
              kind:
                description: The kind of a workload. Pods that no aggregator saw form
                  workloads without a kind, by the prefix of their names.
                type: string
              last:
                description: The item's last slot in the period.
                format: int64
                type: integer
              memory:
                description: The statistics of memory, if there are samples.
                properties:
                  change:
                    description: The peak minus the lowest value. Time in which the
                      item did not exist counts as 0, but a gap in its node's samples
                      does not.
                    type: number
                  last:
                    description: The value at the end of the period, if there is one.
                    type: number
                  mean:
                    description: The mean.
                    type: number
                  p95:
                    description: The 95th percentile. It may be up to 2 % too high,
                      and CPU is rounded to millicores.
                    type: number
                  peak:
                    description: The highest value. For a namespace or workload, it
                      is the sum of its pods in the slot `peakAt`.
                    type: number
                  peakAt:
                    description: The time of the peak.
                    format: int64
                    type: integer
                  peakAtMost:
                    description: A value that no slot exceeds. A namespace or workload
                      has it if the search for its peak ended early, so that `peak`
                      and `change` may be too low.
                    type: number
                  points:
                    description: With `step`, the item's share of `sum` at `start
                      + i*step`, or `null` without a sample. With `agg=max`, they
                      are its maxima instead.
                    items:
                      nullable: true
                      type: number
                    type: array
                required:
                - mean
                - p95
                - peak
                - peakAt
                - change
                title: Stats
                type: object
              name:
                description: The name of the item. For a container, it is that of
                  its pod.
                type: string
              namespace:
                description: The namespace of a workload, pod or container.
                type: string
              node:
                description: The last node on which a pod ran.
                type: string
              oomKills:
                description: The OOM kills in the period. Nodes have none.
                format: int64
                type: integer
              pods:
                description: For a namespace or workload, the number of pods that
                  have a sample at the end of the period.
                format: int64
                type: integer
              readiness:
                description: For a pod or workload, its current readiness, if that
                  is known and the period ends now.
                properties:
                  desired:
                    description: The number of pods that a Deployment, StatefulSet
                      or DaemonSet should have, or that the ReplicaSets of another
                      kind want. With `desiredUnknown`, it is the number of existing
                      pods.
                    format: int64
                    type: integer
                  desiredUnknown:
                    description: True if no object states how many pods the workload
                      should have.
                    type: boolean
                  ready:
                    description: The number of ready pods. It may exceed `desired`
                      during a rollout. While pods are not watched, it is what their
                      controller reports.
                    format: int64
                    type: integer
                required:
                - ready
                - desired
                title: Readiness
                type: object
              restarts:
                description: The restarts in the period. Nodes have none.
                format: int64
                type: integer
              workload:
                description: The workload of a pod.
                properties:
                  kind:
                    description: Its kind, such as `Deployment`.
                    type: string
                  name:
                    description: Its name.
                    type: string
                required:
                - kind
                - name
                title: Owner
                type: object
            required:
            - name
            title: TopItem
            type: object
          type: array
        coverage:
          $ref: '#/components/schemas/Coverage'
        items:
          description: The items, including those that no longer exist. Items without
            samples, such as pending pods, are listed only with `q`.
          items:
            properties:
              allocatable:
                description: The allocatable resources of a node.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Allocatable
                type: object
              container:
                description: The name of a container.
                type: string
              cpu:
                description: The statistics of CPU, if there are samples.
                properties:
                  change:
                    description: The peak minus the lowest value. Time in which the
                      item did not exist counts as 0, but a gap in its node's samples
                      does not.
                    type: number
                  last:
                    description: The value at the end of the period, if there is one.
                    type: number
                  mean:
                    description: The mean.
                    type: number
                  p95:
                    description: The 95th percentile. It may be up to 2 % too high,
                      and CPU is rounded to millicores.
                    type: number
                  peak:
                    description: The highest value. For a namespace or workload, it
                      is the sum of its pods in the slot `peakAt`.
                    type: number
                  peakAt:
                    description: The time of the peak.
                    format: int64
                    type: integer
                  peakAtMost:
                    description: A value that no slot exceeds. A namespace or workload
                      has it if the search for its peak ended early, so that `peak`
                      and `change` may be too low.
                    type: number
                  points:
                    description: With `step`, the item's share of `sum` at `start
                      + i*step`, or `null` without a sample. With `agg=max`, they
                      are its maxima instead.
                    items:
                      nullable: true
                      type: number
                    type: array
                required:
                - mean
                - p95
                - peak
                - peakAt
                - change
                title: Stats
                type: object
              first:
                description: The item's first slot in the period.
                format: int64
                type: integer
              gone:
                description: True if it has no sample at the end of the period; its
                  node may be three slots late. A pod that still existed, such as
                  one in a crash loop, is not gone, but has no `last` value either.
                type: boolean
              kind:
                description: The kind of a workload. Pods that no aggregator saw form
                  workloads without a kind, by the prefix of their names.
                type: string
              last:
                description: The item's last slot in the period.
                format: int64
                type: integer
              memory:
                description: The statistics of memory, if there are samples.
                properties:
                  change:
                    description: The peak minus the lowest value. Time in which the
                      item did not exist counts as 0, but a gap in its node's samples
                      does not.
                    type: number
                  last:
                    description: The value at the end of the period, if there is one.
                    type: number
                  mean:
                    description: The mean.
                    type: number
                  p95:
                    description: The 95th percentile. It may be up to 2 % too high,
                      and CPU is rounded to millicores.
                    type: number
                  peak:
                    description: The highest value. For a namespace or workload, it
                      is the sum of its pods in the slot `peakAt`.
                    type: number
                  peakAt:
                    description: The time of the peak.
                    format: int64
                    type: integer
                  peakAtMost:
                    description: A value that no slot exceeds. A namespace or workload
                      has it if the search for its peak ended early, so that `peak`
                      and `change` may be too low.
                    type: number
                  points:
                    description: With `step`, the item's share of `sum` at `start
                      + i*step`, or `null` without a sample. With `agg=max`, they
                      are its maxima instead.
                    items:
                      nullable: true
                      type: number
                    type: array
                required:
                - mean
                - p95
                - peak
                - peakAt
                - change
                title: Stats
                type: object
              name:
                description: The name of the item. For a container, it is that of
                  its pod.
                type: string
              namespace:
                description: The namespace of a workload, pod or container.
                type: string
              node:
                description: The last node on which a pod ran.
                type: string
              oomKills:
                description: The OOM kills in the period. Nodes have none.
                format: int64
                type: integer
              pods:
                description: For a namespace or workload, the number of pods that
                  have a sample at the end of the period.
                format: int64
                type: integer
              readiness:
                description: For a pod or workload, its current readiness, if that
                  is known and the period ends now.
                properties:
                  desired:
                    description: The number of pods that a Deployment, StatefulSet
                      or DaemonSet should have, or that the ReplicaSets of another
                      kind want. With `desiredUnknown`, it is the number of existing
                      pods.
                    format: int64
                    type: integer
                  desiredUnknown:
                    description: True if no object states how many pods the workload
                      should have.
                    type: boolean
                  ready:
                    description: The number of ready pods. It may exceed `desired`
                      during a rollout. While pods are not watched, it is what their
                      controller reports.
                    format: int64
                    type: integer
                required:
                - ready
                - desired
                title: Readiness
                type: object
              restarts:
                description: The restarts in the period. Nodes have none.
                format: int64
                type: integer
              workload:
                description: The workload of a pod.
                properties:
                  kind:
                    description: Its kind, such as `Deployment`.
                    type: string
                  name:
                    description: Its name.
                    type: string
                required:
                - kind
                - name
                title: Owner
                type: object
            required:
            - name
            title: TopItem
            type: object
          type: array
        p95Step:
          description: If present, the `p95` of namespaces and workloads is that of
            means over this many seconds.
          format: int64
          type: integer
        peakStep:
          description: For namespaces and workloads, normally 15 or less. If it exceeds
            the sampling interval, `peak`, `p95` and `change` may be those of means
            over this many seconds. `peak` is then only a lower bound.
          format: int64
          type: integer
        start:
          description: With `step`, the time of the first point.
          format: int64
          type: integer
        statesError:
          description: Why workloads, restarts, kills and pods without samples may
            be absent. Usage is not affected.
          type: string
        step:
          description: The time between two points, in seconds.
          format: int64
          type: integer
        sum:
          description: With `step`, the mean usage of all items that match the filters.
          properties:
            cpu:
              description: In millicores.
              properties:
                points:
                  description: The mean at `start + i*step`, or `null` without a sample.
                  items:
                    nullable: true
                    type: number
                  type: array
              required:
              - points
              title: Curve
              type: object
            memory:
              description: In bytes.
              properties:
                points:
                  description: The mean at `start + i*step`, or `null` without a sample.
                  items:
                    nullable: true
                    type: number
                  type: array
              required:
              - points
              title: Curve
              type: object
          required:
          - cpu
          - memory
          title: TopSum
          type: object
        total:
          description: The number of all items that match the filters.
          format: int64
          type: integer
      required:
      - items
      - total
      - coverage
      title: Tops
      type: object
    Volume:
      description: A claim or a file system. Without the source `host`, a node has
        only the file system of its kubelet, as `/`.
      properties:
        available:
          description: The available space, in bytes.
          format: int64
          type: integer
        capacity:
          description: The size, in bytes.
          format: int64
          type: integer
        growth:
          description: The growth of the used space, if it is steady and amounts to
            0.5 % of the capacity.
          properties:
            fullAt:
              description: When the usage reaches its limit at this rate. It is absent
                without a limit.
              format: int64
              type: integer
            perHour:
              description: The growth, in bytes or inodes per hour.
              type: number
            since:
              description: The start of the time in which the growth was seen. It
                may have begun earlier.
              format: int64
              type: integer
          required:
          - perHour
          - since
          title: Growth
          type: object
        inodeGrowth:
          description: The growth of the used inodes, by the same rules.
          properties:
            fullAt:
              description: When the usage reaches its limit at this rate. It is absent
                without a limit.
              format: int64
              type: integer
            perHour:
              description: The growth, in bytes or inodes per hour.
              type: number
            since:
              description: The start of the time in which the growth was seen. It
                may have begun earlier.
              format: int64
              type: integer
          required:
          - perHour
          - since
          title: Growth
          type: object
        inodesUsed:
          description: The share of the inodes that is no longer available. It is
            absent if they have no limit.
          type: number
        name:
          description: The name of the claim, or the mount point.
          type: string
        namespace:
          description: The namespace of a claim.
          type: string
        node:
          description: The node of a file system.
          type: string
        used:
          description: The share of the space that is no longer available.
          type: number
      required:
      - name
      - capacity
      - available
      - used
      title: Volume
      type: object
    Volumes:
      description: The mounted claims and the nodes' file systems.
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        total:
          description: The number of items before `limit` was applied.
          format: int64
          type: integer
        volumes:
          description: The volumes, the fullest first. Kubelets report a claim only
            if its driver has statistics, which `hostPath` volumes lack.
          items:
            $ref: '#/components/schemas/Volume'
          type: array
      required:
      - volumes
      - total
      - coverage
      title: Volumes
      type: object
    Workload:
      description: The pods of one top controller.
      properties:
        autoscalers:
          description: Its current HorizontalPodAutoscalers, if they are known and
            the period ends now.
          items:
            properties:
              desiredReplicas:
                description: The number of pods that it wants, within those limits.
                  It is absent unless the autoscaler is active.
                format: int64
                type: integer
              explanation:
                description: Sentences on why it has that number. Only `/api/v1/health`
                  has them.
                type: string
              maxReplicas:
                description: Its upper limit of pods.
                format: int64
                type: integer
              minReplicas:
                description: Its lower limit of pods.
                format: int64
                type: integer
              name:
                description: Its name.
                type: string
              trouble:
                description: What keeps it from scaling now, with the controller's
                  reason, such as `cannot scale (FailedGetScale)`.
                type: string
            required:
            - name
            - minReplicas
            - maxReplicas
            title: Autoscaler
            type: object
          type: array
        containers:
          description: The statistics of each container, over all pods.
          items:
            properties:
              change:
                description: In a revision, the change from the revision that `previous`
                  names.
                properties:
                  max:
                    description: The change of the highest sample.
                    properties:
                      cpu:
                        description: In millicores.
                        format: int64
                        type: integer
                      memory:
                        description: In bytes.
                        format: int64
                        type: integer
                    title: Difference
                    type: object
                  mean:
                    description: The change of the mean.
                    properties:
                      cpu:
                        description: In millicores.
                        format: int64
                        type: integer
                      memory:
                        description: In bytes.
                        format: int64
                        type: integer
                    title: Difference
                    type: object
                  p95:
                    description: The change of the 95th percentile.
                    properties:
                      cpu:
                        description: In millicores.
                        format: int64
                        type: integer
                      memory:
                        description: In bytes.
                        format: int64
                        type: integer
                    title: Difference
                    type: object
                title: Changes
                type: object
              covered:
                description: The share of the period that has samples.
                type: number
              image:
                description: The image in the newest pod.
                type: string
              limits:
                description: The limits in the newest pod.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Amounts
                type: object
              max:
                description: The highest sample.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Used
                type: object
              mean:
                description: The mean of the samples.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Used
                type: object
              name:
                description: The name of the container.
                type: string
              oomKills:
                description: The OOM kills in the period, even if the container had
                  no sample, or is not restarted.
                format: int64
                type: integer
              overProvisioned:
                description: True if a request is at least twice the recommended one,
                  and all pods together would free 500m or 1 GiB.
                type: boolean
              p95:
                description: The 95th percentile of the samples.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Used
                type: object
              recommended:
                description: The recommended resources. They are absent in a revision,
                  and if there is too little data.
                properties:
                  limits:
                    description: The recommended limits.
                    properties:
                      cpu:
                        description: In millicores.
                        format: int64
                        type: integer
                      memory:
                        description: In bytes.
                        format: int64
                        type: integer
                    title: Amounts
                    type: object
                  oomKilledAt:
                    description: The highest memory limit at an OOM kill.
                    format: int64
                    type: integer
                  position:
                    description: The container's index in its pod. It is absent for
                      0.
                    format: int64
                    type: integer
                  requests:
                    description: The recommended requests.
                    properties:
                      cpu:
                        description: In millicores.
                        format: int64
                        type: integer
                      memory:
                        description: In bytes.
                        format: int64
                        type: integer
                    title: Amounts
                    type: object
                  samples:
                    description: The number of samples that it rests on.
                    format: int64
                    type: integer
                  seconds:
                    description: The time that they span. That is less than the period
                      after a change of the image.
                    format: int64
                    type: integer
                  throttled:
                    description: The highest share of throttled periods in a pod,
                      if that kept the CPU request from being lowered.
                    type: number
                required:
                - samples
                - seconds
                title: Recommendation
                type: object
              requests:
                description: The requests in the newest pod.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Amounts
                type: object
              restarts:
                description: The restarts in the period. After `ContainerStatusUnknown`,
                  a restart counts once the container runs again.
                format: int64
                type: integer
              role:
                description: Either `init` or `sidecar`, as in the newest pod. A main
                  container has none.
                type: string
              shortOfCpu:
                description: True if `p95` exceeds the CPU request.
                type: boolean
              shortOfMemory:
                description: True if `p95` exceeds the memory request, or if `max`
                  is at 90 % of the limit.
                type: boolean
              unused:
                description: The request above `p95`, in all pods that have a node.
                  An init container has none.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Amounts
                type: object
            required:
            - name
            - covered
            title: WorkloadContainer
            type: object
          type: array
        fitsNoNode:
          description: True if a pod's requests, or those that it needs, exceed the
            allocatable resources of each current node. Taints, affinities and other
            pods are not considered.
          type: boolean
        kind:
          description: Its kind, such as `Deployment`.
          type: string
        limits:
          description: The pod-level limits of the newest pod.
          properties:
            cpu:
              description: In millicores.
              format: int64
              type: integer
            memory:
              description: In bytes.
              format: int64
              type: integer
          title: Amounts
          type: object
        name:
          description: Its name.
          type: string
        namespace:
          description: The namespace of the workload.
          type: string
        notes:
          description: What to know before you apply the recommendation, such as a
            raise that was omitted or the loss of the QoS class Guaranteed.
          items:
            type: string
          type: array
        patch:
          description: For a single workload, the recommendation as a strategic merge
            patch in YAML. It keeps the order of containers, and omits limits that
            stay.
          type: string
        podSpec:
          description: The values of the recommendation for a Job, a single pod or
            a custom resource, which accept no patch.
          type: string
        pods:
          description: The number of pods that were running or pending at the end
            of the period.
          format: int64
          type: integer
        podsEnded:
          description: The number of pods that finished or were deleted in the period.
          format: int64
          type: integer
        podsGuessed:
          description: The number of further pods that no aggregator saw, and that
            were assigned by their names.
          format: int64
          type: integer
        podsMissing:
          description: The number of `pods` on nodes that did not respond.
          format: int64
          type: integer
        readiness:
          description: Its current readiness, if that is known and the period ends
            now. Jobs and CronJobs have none.
          properties:
            desired:
              description: The number of pods that a Deployment, StatefulSet or DaemonSet
                should have, or that the ReplicaSets of another kind want. With `desiredUnknown`,
                it is the number of existing pods.
              format: int64
              type: integer
            desiredUnknown:
              description: True if no object states how many pods the workload should
                have.
              type: boolean
            ready:
              description: The number of ready pods. It may exceed `desired` during
                a rollout. While pods are not watched, it is what their controller
                reports.
              format: int64
              type: integer
          required:
          - ready
          - desired
          title: Readiness
          type: object
        regressed:
          description: True if the rollout has clearly raised errors or latency.
          type: boolean
        requests:
          description: The pod-level requests of the newest pod.
          properties:
            cpu:
              description: In millicores.
              format: int64
              type: integer
            memory:
              description: In bytes.
              format: int64
              type: integer
          title: Amounts
          type: object
        revisions:
          description: For a single workload, its newest revisions, oldest first.
          items:
            properties:
              containers:
                description: The statistics of each container, over all pods.
                items:
                  properties:
                    change:
                      description: In a revision, the change from the revision that
                        `previous` names.
                      properties:
                        max:
                          description: The change of the highest sample.
                          properties:
                            cpu:
                              description: In millicores.
                              format: int64
                              type: integer
                            memory:
                              description: In bytes.
                              format: int64
                              type: integer
                          title: Difference
                          type: object
                        mean:
                          description: The change of the mean.
                          properties:
                            cpu:
                              description: In millicores.
                              format: int64
                              type: integer
                            memory:
                              description: In bytes.
                              format: int64
                              type: integer
                          title: Difference
                          type: object
                        p95:
                          description: The change of the 95th percentile.
                          properties:
                            cpu:
                              description: In millicores.
                              format: int64
                              type: integer
                            memory:
                              description: In bytes.
                              format: int64
                              type: integer
                          title: Difference
                          type: object
                      title: Changes
                      type: object
                    covered:
                      description: The share of the period that has samples.
                      type: number
                    image:
                      description: The image in the newest pod.
                      type: string
                    limits:
                      description: The limits in the newest pod.
                      properties:
                        cpu:
                          description: In millicores.
                          format: int64
                          type: integer
                        memory:
                          description: In bytes.
                          format: int64
                          type: integer
                      title: Amounts
                      type: object
                    max:
                      description: The highest sample.
                      properties:
                        cpu:
                          description: In millicores.
                          format: int64
                          type: integer
                        memory:
                          description: In bytes.
                          format: int64
                          type: integer
                      title: Used
                      type: object
                    mean:
                      description: The mean of the samples.
                      properties:
                        cpu:
                          description: In millicores.
                          format: int64
                          type: integer
                        memory:
                          description: In bytes.
                          format: int64
                          type: integer
                      title: Used
                      type: object
                    name:
                      description: The name of the container.
                      type: string
                    oomKills:
                      description: The OOM kills in the period, even if the container
                        had no sample, or is not restarted.
                      format: int64
                      type: integer
                    overProvisioned:
                      description: True if a request is at least twice the recommended
                        one, and all pods together would free 500m or 1 GiB.
                      type: boolean
                    p95:
                      description: The 95th percentile of the samples.
                      properties:
                        cpu:
                          description: In millicores.
                          format: int64
                          type: integer
                        memory:
                          description: In bytes.
                          format: int64
                          type: integer
                      title: Used
                      type: object
                    recommended:
                      description: The recommended resources. They are absent in a
                        revision, and if there is too little data.
                      properties:
                        limits:
                          description: The recommended limits.
                          properties:
                            cpu:
                              description: In millicores.
                              format: int64
                              type: integer
                            memory:
                              description: In bytes.
                              format: int64
                              type: integer
                          title: Amounts
                          type: object
                        oomKilledAt:
                          description: The highest memory limit at an OOM kill.
                          format: int64
                          type: integer
                        position:
                          description: The container's index in its pod. It is absent
                            for 0.
                          format: int64
                          type: integer
                        requests:
                          description: The recommended requests.
                          properties:
                            cpu:
                              description: In millicores.
                              format: int64
                              type: integer
                            memory:
                              description: In bytes.
                              format: int64
                              type: integer
                          title: Amounts
                          type: object
                        samples:
                          description: The number of samples that it rests on.
                          format: int64
                          type: integer
                        seconds:
                          description: The time that they span. That is less than
                            the period after a change of the image.
                          format: int64
                          type: integer
                        throttled:
                          description: The highest share of throttled periods in a
                            pod, if that kept the CPU request from being lowered.
                          type: number
                      required:
                      - samples
                      - seconds
                      title: Recommendation
                      type: object
                    requests:
                      description: The requests in the newest pod.
                      properties:
                        cpu:
                          description: In millicores.
                          format: int64
                          type: integer
                        memory:
                          description: In bytes.
                          format: int64
                          type: integer
                      title: Amounts
                      type: object
                    restarts:
                      description: The restarts in the period. After `ContainerStatusUnknown`,
                        a restart counts once the container runs again.
                      format: int64
                      type: integer
                    role:
                      description: Either `init` or `sidecar`, as in the newest pod.
                        A main container has none.
                      type: string
                    shortOfCpu:
                      description: True if `p95` exceeds the CPU request.
                      type: boolean
                    shortOfMemory:
                      description: True if `p95` exceeds the memory request, or if
                        `max` is at 90 % of the limit.
                      type: boolean
                    unused:
                      description: The request above `p95`, in all pods that have
                        a node. An init container has none.
                      properties:
                        cpu:
                          description: In millicores.
                          format: int64
                          type: integer
                        memory:
                          description: In bytes.
                          format: int64
                          type: integer
                      title: Amounts
                      type: object
                  required:
                  - name
                  - covered
                  title: WorkloadContainer
                  type: object
                type: array
              current:
                description: True for the revision of the newest pod.
                type: boolean
              first:
                description: The first time in the period at which it had pods.
                format: int64
                type: integer
              last:
                description: The last time in the period at which it had pods.
                format: int64
                type: integer
              limits:
                description: The pod-level limits of the newest pod.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Amounts
                type: object
              name:
                description: The template's hash from the pods' labels or, as for
                  Jobs, a hash of the images and resources. Guessed pods form a revision
                  with an empty name.
                type: string
              pods:
                description: The number of pods that were running or pending at the
                  end of the period.
                format: int64
                type: integer
              podsEnded:
                description: The number of pods that finished or were deleted in the
                  period.
                format: int64
                type: integer
              podsGuessed:
                description: The number of further pods that no aggregator saw, and
                  that were assigned by their names.
                format: int64
                type: integer
              previous:
                description: The revision with which its containers are compared.
                type: string
              requests:
                description: The pod-level requests of the newest pod.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Amounts
                type: object
              traffic:
                description: The requests that it served. Only the last five revisions
                  have it.
                properties:
                  count:
                    description: The number of requests.
                    format: int64
                    type: integer
                  cpuPerRequest:
                    description: For a revision, the CPU time of all containers for
                      one request, in seconds.
                    type: number
                  errorRatio:
                    description: The share of the requests that failed through a fault
                      of the server.
                    type: number
                  errorsSource:
                    description: Where the errors were counted.
                    type: string
                  from:
                    description: The start of the time that the figures cover.
                    format: int64
                    type: integer
                  latencySource:
                    description: Where the durations were measured.
                    type: string
                  mean:
                    description: The mean duration, in seconds.
                    type: number
                  metric:
                    description: The counter of the requests.
                    type: string
                  p95:
                    description: The 95th percentile of the duration, in seconds.
                    type: number
                  p95Bound:
                    description: Either `<` or `>`, if `p95` is only the lowest or
                      the highest bound of the histogram.
                    type: string
                  perSecond:
                    description: The rate of requests.
                    type: number
                  source:
                    description: Where the requests were counted. It is `application`,
                      or the name of a proxy.
                    type: string
                  to:
                    description: The end of that time.
                    format: int64
                    type: integer
                required:
                - metric
                - from
                - to
                - count
                - perSecond
                title: Traffic
                type: object
            required:
            - name
            - pods
            - containers
            title: Revision
            type: object
          type: array
        revisionsNotListed:
          description: The number of entries that `revisions` omits.
          format: int64
          type: integer
        traffic:
          description: The requests that it served, if the path names a namespace
            and its metrics are recognized.
          properties:
            count:
              description: The number of requests.
              format: int64
              type: integer
            cpuPerRequest:
              description: For a revision, the CPU time of all containers for one
                request, in seconds.
              type: number
            errorRatio:
              description: The share of the requests that failed through a fault of
                the server.
              type: number
            errorsSource:
              description: Where the errors were counted.
              type: string
            from:
              description: The start of the time that the figures cover.
              format: int64
              type: integer
            latencySource:
              description: Where the durations were measured.
              type: string
            mean:
              description: The mean duration, in seconds.
              type: number
            metric:
              description: The counter of the requests.
              type: string
            p95:
              description: The 95th percentile of the duration, in seconds.
              type: number
            p95Bound:
              description: Either `<` or `>`, if `p95` is only the lowest or the highest
                bound of the histogram.
              type: string
            perSecond:
              description: The rate of requests.
              type: number
            source:
              description: Where the requests were counted. It is `application`, or
                the name of a proxy.
              type: string
            to:
              description: The end of that time.
              format: int64
              type: integer
          required:
          - metric
          - from
          - to
          - count
          - perSecond
          title: Traffic
          type: object
        trafficCharts:
          description: For a single workload, the PromQL of each chart and split.
          items:
            properties:
              by:
                description: What the figure is split by. It is absent for the whole
                  workload.
                type: string
              ceiling:
                description: The highest bound of the histogram, in seconds. A quantile
                  with this value may be any higher one.
                type: number
              figure:
                description: One of `rate`, `errors` and `p95`, or `mean` if the durations
                  have no buckets.
                type: string
              floor:
                description: The lowest bound of the histogram, in seconds. A quantile
                  with this value may be any lower one.
                type: number
              metric:
                description: The metric that the query reads.
                type: string
              query:
                description: The query in PromQL.
                type: string
              source:
                description: Where the figure is measured. It is `application`, or
                  the name of a proxy.
                type: string
              window:
                description: The window of the query's rates, in seconds.
                format: int64
                type: integer
            required:
            - figure
            - metric
            - query
            - window
            title: TrafficChart
            type: object
          type: array
        trafficNotes:
          description: For a single workload, what its metrics do not show.
          items:
            type: string
          type: array
        verdict:
          description: A comparison of the current revision with the previous one,
            also in errors and latency.
          type: string
      required:
      - namespace
      - kind
      - name
      - pods
      - containers
      title: Workload
      type: object
    Workloads:
      description: The requests, limits and usage of workloads.
      properties:
        continue:
          description: The parameter `continue` of the next [page](../api.md#pages).
            It is absent on the last one.
          type: string
        coverage:
          $ref: '#/components/schemas/Coverage'
        namespaces:
          description: The same totals for each namespace.
          items:
            properties:
              name:
                description: The name of the namespace.
                type: string
              requests:
                description: The requests of all pods that have a node. The pods of
                  a revision on one node count with the requests of the newest.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Amounts
                type: object
              unused:
                description: The part of these requests that is above `p95`.
                properties:
                  cpu:
                    description: In millicores.
                    format: int64
                    type: integer
                  memory:
                    description: In bytes.
                    format: int64
                    type: integer
                title: Amounts
                type: object
            required:
            - name
            - requests
            - unused
            title: NamespaceSum
            type: object
          type: array
        podsGuessed:
          description: The number of pods that have samples, that no aggregator saw,
            and whose names fit exactly one listed workload. They count towards it.
          format: int64
          type: integer
        podsUnassigned:
          description: The number of other pods that have samples and that no aggregator
            saw. They are left out.
          format: int64
          type: integer
        recommendationRule:
          description: The rule by which recommendations are computed.
          type: string
        sum:
          description: The totals of all workloads. `limit` and `q` do not affect
            them.
          properties:
            allocatable:
              description: The allocatable resources of the nodes at the end of the
                period. They are set for the whole cluster, if the caller may see
                nodes and the states of all are known.
              properties:
                cpu:
                  description: In millicores.
                  format: int64
                  type: integer
                memory:
                  description: In bytes.
                  format: int64
                  type: integer
              title: Amounts
              type: object
            requests:
              description: The requests of all pods that have a node. The pods of
                a revision on one node count with the requests of the newest.
              properties:
                cpu:
                  description: In millicores.
                  format: int64
                  type: integer
                memory:
                  description: In bytes.
                  format: int64
                  type: integer
              title: Amounts
              type: object
            unused:
              description: The part of these requests that is above `p95`.
              properties:
                cpu:
                  description: In millicores.
                  format: int64
                  type: integer
                memory:
                  description: In bytes.
                  format: int64
                  type: integer
              title: Amounts
              type: object
          required:
          - requests
          - unused
          title: Sum
          type: object
        throttlingUnknown:
          description: The reason, if pods have a CPU limit and their throttling is
            not fully known.
          type: string
        total:
          description: The number of items before `limit` was applied.
          format: int64
          type: integer
        trafficFailed:
          description: Whether reading the traffic has failed, so that another request
            may succeed.
          type: boolean
        trafficWarnings:
          description: What the figures in `traffic` lack. `coverage` and `partial`
            do not concern them.
          items:
            type: string
          type: array
        workloads:
          description: The workloads.
          items:
            $ref: '#/components/schemas/Workload'
          type: array
      required:
      - workloads
      - coverage
      title: Workloads
      type: object
  securitySchemes:
    token:
      description: A Kubernetes token, on port 8443
      scheme: bearer
      type: http
info:
  description: Generated by `make reference`. docs/api.md is the guide to this API.
  title: Rollcall
  version: v1
openapi: 3.0.3
paths:
  /api/v1/capacity:
    get:
      operationId: capacities
      parameters:
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      - $ref: '#/components/parameters/capacity-window'
      - $ref: '#/components/parameters/capacity-step'
      - $ref: '#/components/parameters/capacity-nodeLabel'
      - $ref: '#/components/parameters/capacity-namespaceLabel'
      - $ref: '#/components/parameters/capacity-namespace'
      - $ref: '#/components/parameters/capacity-node'
      - $ref: '#/components/parameters/capacity-history'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Capacities'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: Whether the requests fit the nodes, and the core-hours and GiB-hours
        of namespaces
  /api/v1/event:
    get:
      operationId: events
      parameters:
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/name'
      - $ref: '#/components/parameters/type'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Events'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: What happened in the cluster, newest first
  /api/v1/event/{namespace}:
    get:
      operationId: events-by-namespace
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/pod'
      - $ref: '#/components/parameters/name'
      - $ref: '#/components/parameters/type'
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Events'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: What happened in a namespace
  /api/v1/growth:
    get:
      operationId: growths
      parameters:
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/pods'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Growths'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: The containers of some pods whose memory grows steadily
  /api/v1/health:
    get:
      operationId: healths
      parameters:
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      - $ref: '#/components/parameters/cached'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Healths'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: The current state of all workloads, worst first
  /api/v1/health/{namespace}:
    get:
      operationId: healths-by-namespace
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      - $ref: '#/components/parameters/cached'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Healths'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: The current state of a namespace's workloads
  /api/v1/namespace:
    get:
      operationId: namespaces
      parameters:
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Namespaces'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: The number of pods and their total usage, for each namespace
  /api/v1/namespace/{namespace}:
    get:
      operationId: namespaces-by-namespace
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Namespaces'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: The number of pods and their total usage, for one namespace
  /api/v1/node:
    get:
      operationId: nodes
      parameters:
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/continue'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Nodes'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: All nodes
  /api/v1/node/{node}:
    get:
      operationId: nodes-by-node
      parameters:
      - in: path
        name: node
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Nodes'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: One node
  /api/v1/pod:
    get:
      operationId: pods
      parameters:
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/sum'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/unsampled'
      - $ref: '#/components/parameters/labelSelector'
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/continue'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Pods'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: All pods
  /api/v1/pod/{namespace}:
    get:
      operationId: pods-by-namespace
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/sum'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/unsampled'
      - $ref: '#/components/parameters/labelSelector'
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/continue'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Pods'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: The pods of a namespace
  /api/v1/pod/{namespace}/{pod}:
    get:
      operationId: pods-by-pod
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - in: path
        name: pod
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/sum'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/unsampled'
      - $ref: '#/components/parameters/labelSelector'
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Pods'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: One pod
  /api/v1/pod/{namespace}/{pod}/{container}:
    get:
      operationId: pods-by-container
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - in: path
        name: pod
        required: true
        schema:
          type: string
      - in: path
        name: container
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/agg'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/latest'
      - $ref: '#/components/parameters/metrics'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/unsampled'
      - $ref: '#/components/parameters/labelSelector'
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Pods'
          description: The result. `coverage` lists the nodes that it lacks.
        "304":
          description: The `ETag` in `If-None-Match` is current.
        default:
          $ref: '#/components/responses/Error'
      summary: One container
  /api/v1/problem:
    get:
      operationId: problems
      parameters:
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Problems'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: What is wrong in the cluster now, worst first
  /api/v1/problem/{namespace}:
    get:
      operationId: problems-by-namespace
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/pod'
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Problems'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: What is wrong in a namespace now
  /api/v1/retention:
    get:
      operationId: retentions
      parameters: []
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Retentions'
          description: The result.
        default:
          $ref: '#/components/responses/Error'
      summary: How far the history reaches
  /api/v1/top/{level}:
    get:
      operationId: tops-by-level
      parameters:
      - in: path
        name: level
        required: true
        schema:
          enum:
          - nodes
          - namespaces
          - workloads
          - pods
          - containers
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/step'
      - $ref: '#/components/parameters/exact'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/labelSelector'
      - $ref: '#/components/parameters/workload'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      - $ref: '#/components/parameters/top-namespace'
      - $ref: '#/components/parameters/top-sort'
      - $ref: '#/components/parameters/top-by'
      - $ref: '#/components/parameters/top-also'
      - $ref: '#/components/parameters/top-p95'
      - $ref: '#/components/parameters/top-limit'
      - $ref: '#/components/parameters/top-agg'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Tops'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: Statistics of `nodes`, `namespaces`, `workloads`, `pods` or `containers`
        over a period
  /api/v1/volume:
    get:
      operationId: volumes
      parameters:
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/pods'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Volumes'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: The claims and the nodes' file systems, the fullest first
  /api/v1/volume/{namespace}:
    get:
      operationId: volumes-by-namespace
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/node'
      - $ref: '#/components/parameters/pods'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Volumes'
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: The claims of a namespace
  /api/v1/workload:
    get:
      operationId: workloads
      parameters:
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/continue'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      - $ref: '#/components/parameters/workload-sort'
      - $ref: '#/components/parameters/workload-limit'
      - $ref: '#/components/parameters/lowerLimits'
      - $ref: '#/components/parameters/format'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Workloads'
            text/csv:
              schema:
                type: string
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: The requests, limits and usage of all workloads
  /api/v1/workload/{namespace}:
    get:
      operationId: workloads-by-namespace
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/continue'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      - $ref: '#/components/parameters/workload-sort'
      - $ref: '#/components/parameters/workload-limit'
      - $ref: '#/components/parameters/lowerLimits'
      - $ref: '#/components/parameters/format'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Workloads'
            text/csv:
              schema:
                type: string
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: The requests, limits and usage of a namespace's workloads
  /api/v1/workload/{namespace}/{kind}/{name}:
    get:
      operationId: workloads-by-name
      parameters:
      - in: path
        name: namespace
        required: true
        schema:
          type: string
      - in: path
        name: kind
        required: true
        schema:
          type: string
      - in: path
        name: name
        required: true
        schema:
          type: string
      - $ref: '#/components/parameters/window'
      - $ref: '#/components/parameters/start'
      - $ref: '#/components/parameters/end'
      - $ref: '#/components/parameters/continue'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
      - $ref: '#/components/parameters/workload-sort'
      - $ref: '#/components/parameters/workload-limit'
      - $ref: '#/components/parameters/lowerLimits'
      - $ref: '#/components/parameters/format'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Workloads'
            text/csv:
              schema:
                type: string
          description: The result. `coverage` lists the nodes that it lacks.
        default:
          $ref: '#/components/responses/Error'
      summary: One workload, with its revisions
security:
- {}
- token: []
servers:
- description: The demo, or kubectl port-forward to an aggregator
  url: http://127.0.0.1:8000
