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
        and for events, problems and volumes, the default is 100. `total` counts all
        items.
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
        fail unless that share did.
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
      description: Sort by the newest value, the highest first. Workloads are sorted
        by their containers' highest `p95`.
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
        is `--request-timeout`, but at least 30s for workloads, `top`, growth and
        volumes, and at least 2m for more than 26 hours.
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
    top-by:
      description: The [statistic](../api.md#rankings) to sort by.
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
      description: What the [percentile of a namespace or workload](../api.md#rankings)
        is computed from.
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
      description: Return only the events of these [types](../states.md#events), separated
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
      description: Return only the pods, events or problems of the workload with this
        kind and name. Agents refuse it.
      example: Deployment/cart
      in: query
      name: workload
      schema:
        type: string
  responses:
    Error:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
      description: An error. http.md lists the codes and their statuses.
  schemas:
    Container:
      properties:
        image:
          type: string
        lastTermination:
          type: string
        lastTerminationTime:
          format: int64
          type: integer
        limits:
          properties:
            cpu:
              format: int64
              type: integer
            memory:
              format: int64
              type: integer
          type: object
        metrics:
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          type: string
        ready:
          type: boolean
        reason:
          type: string
        requests:
          properties:
            cpu:
              format: int64
              type: integer
            memory:
              format: int64
              type: integer
          type: object
        restarts:
          format: int64
          type: integer
        role:
          type: string
        starts:
          description: The container's start times, in Unix seconds.
          items:
            format: int64
            type: integer
          type: array
        state:
          type: string
        terminations:
          items:
            properties:
              exitCode:
                format: int64
                type: integer
              finished:
                format: int64
                type: integer
              reason:
                type: string
              started:
                format: int64
                type: integer
            required:
            - exitCode
            - finished
            type: object
          type: array
        terminationsNotListed:
          format: int64
          type: integer
      required:
      - name
      - metrics
      type: object
    Coverage:
      properties:
        answered:
          format: int64
          type: integer
        asked:
          format: int64
          type: integer
        behind:
          items:
            $ref: '#/components/schemas/Missing'
          type: array
        behindNotListed:
          format: int64
          type: integer
        complete:
          type: boolean
        expected:
          format: int64
          type: integer
        fromCopies:
          format: int64
          type: integer
        gapPeriods:
          items:
            properties:
              from:
                format: int64
                type: integer
              to:
                format: int64
                type: integer
            required:
            - from
            - to
            type: object
          type: array
        gaps:
          items:
            $ref: '#/components/schemas/Missing'
          type: array
        gapsNotListed:
          format: int64
          type: integer
        knownSince:
          format: int64
          type: integer
        leftOut:
          items:
            type: string
          type: array
        lost:
          items:
            $ref: '#/components/schemas/Lost'
          type: array
        lostNodes:
          format: int64
          type: integer
        lostNotListed:
          format: int64
          type: integer
        missing:
          items:
            $ref: '#/components/schemas/Missing'
          type: array
        notListed:
          additionalProperties:
            format: int64
            type: integer
          type: object
        uncollected:
          items:
            properties:
              error:
                type: string
              from:
                format: int64
                type: integer
              node:
                type: string
              source:
                type: string
              to:
                format: int64
                type: integer
              why:
                type: string
            required:
            - source
            - from
            - to
            - why
            type: object
          type: array
        uncollectedNotListed:
          format: int64
          type: integer
        unsupported:
          items:
            properties:
              node:
                type: string
              reason:
                type: string
            required:
            - node
            - reason
            type: object
          type: array
        unsupportedNotListed:
          format: int64
          type: integer
        unwatched:
          items:
            properties:
              from:
                format: int64
                type: integer
              kind:
                type: string
              node:
                type: string
              to:
                format: int64
                type: integer
              why:
                type: string
            required:
            - from
            - to
            - why
            type: object
          type: array
        unwatchedNotListed:
          format: int64
          type: integer
      required:
      - expected
      - asked
      - answered
      - complete
      - missing
      type: object
    Error:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        error:
          properties:
            code:
              type: string
            message:
              type: string
          required:
          - code
          - message
          type: object
      required:
      - error
      type: object
    Event:
      properties:
        container:
          type: string
        count:
          format: int64
          type: integer
        detail:
          type: string
        kind:
          type: string
        message:
          type: string
        name:
          type: string
        namespace:
          type: string
        node:
          type: string
        omitted:
          format: int64
          type: integer
        reason:
          type: string
        time:
          format: int64
          type: integer
        type:
          type: string
        workload:
          properties:
            kind:
              type: string
            name:
              type: string
          required:
          - kind
          - name
          type: object
      required:
      - time
      - type
      - kind
      - name
      type: object
    Events:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        events:
          items:
            $ref: '#/components/schemas/Event'
          type: array
        total:
          format: int64
          type: integer
      required:
      - events
      - coverage
      type: object
    Growths:
      properties:
        containers:
          items:
            properties:
              fullAt:
                format: int64
                type: integer
              limit:
                format: int64
                type: integer
              name:
                type: string
              namespace:
                type: string
              perHour:
                type: number
              pod:
                type: string
              since:
                format: int64
                type: integer
            required:
            - namespace
            - pod
            - name
            - perHour
            - since
            type: object
          type: array
        coverage:
          $ref: '#/components/schemas/Coverage'
      required:
      - containers
      - coverage
      type: object
    Lost:
      properties:
        error:
          type: string
        from:
          format: int64
          type: integer
        node:
          type: string
        to:
          format: int64
          type: integer
        why:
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
      type: object
    Missing:
      properties:
        ageSeconds:
          format: int64
          type: integer
        copyUntil:
          format: int64
          type: integer
        elapsedMs:
          format: int64
          type: integer
        error:
          type: string
        node:
          type: string
        outcome:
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
      type: object
    Namespace:
      properties:
        metrics:
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          type: string
        pods:
          format: int64
          type: integer
      required:
      - name
      - pods
      - metrics
      type: object
    Namespaces:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        namespaces:
          items:
            $ref: '#/components/schemas/Namespace'
          type: array
        total:
          format: int64
          type: integer
      required:
      - namespaces
      - coverage
      type: object
    Node:
      properties:
        allocatable:
          properties:
            cpu:
              format: int64
              type: integer
            memory:
              format: int64
              type: integer
          type: object
        metrics:
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          type: string
      required:
      - name
      - metrics
      type: object
    Nodes:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        nodes:
          items:
            $ref: '#/components/schemas/Node'
          type: array
        total:
          format: int64
          type: integer
      required:
      - nodes
      - coverage
      type: object
    Pod:
      properties:
        containers:
          items:
            $ref: '#/components/schemas/Container'
          type: array
        created:
          format: int64
          type: integer
        endReason:
          type: string
        ended:
          format: int64
          type: integer
        labels:
          additionalProperties:
            type: string
          type: object
        limits:
          properties:
            cpu:
              format: int64
              type: integer
            memory:
              format: int64
              type: integer
          type: object
        metrics:
          items:
            $ref: '#/components/schemas/Point'
          type: array
        name:
          type: string
        namespace:
          type: string
        node:
          type: string
        phase:
          type: string
        requests:
          properties:
            cpu:
              format: int64
              type: integer
            memory:
              format: int64
              type: integer
          type: object
        workload:
          properties:
            kind:
              type: string
            name:
              type: string
          required:
          - kind
          - name
          type: object
      required:
      - namespace
      - name
      - node
      type: object
    Pods:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        pods:
          items:
            $ref: '#/components/schemas/Pod'
          type: array
        stateError:
          description: Why the state of a single pod is missing or may be outdated.
          type: string
        total:
          format: int64
          type: integer
      required:
      - pods
      - coverage
      type: object
    Point:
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
      type: object
    Problems:
      properties:
        alerting:
          properties:
            firing:
              format: int64
              type: integer
            loadErrors:
              format: int64
              type: integer
            notEvaluated:
              format: int64
              type: integer
            pending:
              format: int64
              type: integer
            silenced:
              format: int64
              type: integer
          required:
          - firing
          - pending
          - notEvaluated
          - loadErrors
          type: object
        counts:
          additionalProperties:
            format: int64
            type: integer
          type: object
        coverage:
          $ref: '#/components/schemas/Coverage'
        noPods:
          type: boolean
        problems:
          items:
            properties:
              alerts:
                items:
                  type: string
                type: array
              container:
                type: string
              count:
                format: int64
                type: integer
              detail:
                type: string
              fullAt:
                format: int64
                type: integer
              kind:
                type: string
              message:
                type: string
              name:
                type: string
              namespace:
                type: string
              node:
                type: string
              reason:
                type: string
              severity:
                type: string
              since:
                format: int64
                type: integer
              type:
                type: string
              workload:
                properties:
                  kind:
                    type: string
                  name:
                    type: string
                required:
                - kind
                - name
                type: object
            required:
            - type
            - severity
            - kind
            - name
            - count
            - detail
            type: object
          type: array
        total:
          format: int64
          type: integer
        unchecked:
          items:
            properties:
              types:
                items:
                  type: string
                type: array
              why:
                type: string
            required:
            - types
            - why
            type: object
          type: array
      required:
      - problems
      - total
      - counts
      - coverage
      type: object
    Retentions:
      properties:
        oldest:
          format: int64
          type: integer
        seconds:
          format: int64
          type: integer
        workloadSeconds:
          format: int64
          type: integer
      required:
      - seconds
      - workloadSeconds
      type: object
    Tops:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        items:
          items:
            properties:
              allocatable:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              container:
                type: string
              cpu:
                properties:
                  change:
                    type: number
                  last:
                    type: number
                  mean:
                    type: number
                  p95:
                    type: number
                  peak:
                    type: number
                  peakAt:
                    format: int64
                    type: integer
                  peakAtMost:
                    type: number
                  points:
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
                type: object
              first:
                format: int64
                type: integer
              gone:
                type: boolean
              kind:
                type: string
              last:
                format: int64
                type: integer
              memory:
                properties:
                  change:
                    type: number
                  last:
                    type: number
                  mean:
                    type: number
                  p95:
                    type: number
                  peak:
                    type: number
                  peakAt:
                    format: int64
                    type: integer
                  peakAtMost:
                    type: number
                  points:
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
                type: object
              name:
                type: string
              namespace:
                type: string
              node:
                type: string
              oomKills:
                format: int64
                type: integer
              pods:
                format: int64
                type: integer
              restarts:
                format: int64
                type: integer
              workload:
                properties:
                  kind:
                    type: string
                  name:
                    type: string
                required:
                - kind
                - name
                type: object
            required:
            - name
            type: object
          type: array
        p95Step:
          format: int64
          type: integer
        peakStep:
          format: int64
          type: integer
        start:
          format: int64
          type: integer
        statesError:
          type: string
        step:
          format: int64
          type: integer
        sum:
          properties:
            cpu:
              properties:
                points:
                  items:
                    nullable: true
                    type: number
                  type: array
              required:
              - points
              type: object
            memory:
              properties:
                points:
                  items:
                    nullable: true
                    type: number
                  type: array
              required:
              - points
              type: object
          required:
          - cpu
          - memory
          type: object
        total:
          format: int64
          type: integer
      required:
      - items
      - total
      - coverage
      type: object
    Volume:
      properties:
        available:
          format: int64
          type: integer
        capacity:
          format: int64
          type: integer
        growth:
          properties:
            fullAt:
              format: int64
              type: integer
            perHour:
              type: number
            since:
              format: int64
              type: integer
          required:
          - perHour
          - since
          type: object
        inodeGrowth:
          properties:
            fullAt:
              format: int64
              type: integer
            perHour:
              type: number
            since:
              format: int64
              type: integer
          required:
          - perHour
          - since
          type: object
        inodesUsed:
          type: number
        name:
          type: string
        namespace:
          type: string
        node:
          type: string
        used:
          type: number
      required:
      - name
      - capacity
      - available
      - used
      type: object
    Volumes:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        total:
          format: int64
          type: integer
        volumes:
          items:
            $ref: '#/components/schemas/Volume'
          type: array
      required:
      - volumes
      - total
      - coverage
      type: object
    Workload:
      properties:
        containers:
          items:
            properties:
              change:
                properties:
                  max:
                    properties:
                      cpu:
                        format: int64
                        type: integer
                      memory:
                        format: int64
                        type: integer
                    type: object
                  mean:
                    properties:
                      cpu:
                        format: int64
                        type: integer
                      memory:
                        format: int64
                        type: integer
                    type: object
                  p95:
                    properties:
                      cpu:
                        format: int64
                        type: integer
                      memory:
                        format: int64
                        type: integer
                    type: object
                type: object
              covered:
                type: number
              image:
                type: string
              limits:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              max:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              mean:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              name:
                type: string
              oomKills:
                format: int64
                type: integer
              overProvisioned:
                type: boolean
              p95:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              recommended:
                properties:
                  limits:
                    properties:
                      cpu:
                        format: int64
                        type: integer
                      memory:
                        format: int64
                        type: integer
                    type: object
                  oomKilledAt:
                    format: int64
                    type: integer
                  position:
                    format: int64
                    type: integer
                  requests:
                    properties:
                      cpu:
                        format: int64
                        type: integer
                      memory:
                        format: int64
                        type: integer
                    type: object
                  samples:
                    format: int64
                    type: integer
                  seconds:
                    format: int64
                    type: integer
                  throttled:
                    type: number
                required:
                - samples
                - seconds
                type: object
              requests:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              restarts:
                format: int64
                type: integer
              role:
                type: string
              shortOfCpu:
                type: boolean
              shortOfMemory:
                type: boolean
              unused:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
            required:
            - name
            - covered
            type: object
          type: array
        fitsNoNode:
          type: boolean
        kind:
          type: string
        limits:
          properties:
            cpu:
              format: int64
              type: integer
            memory:
              format: int64
              type: integer
          type: object
        name:
          type: string
        namespace:
          type: string
        notes:
          items:
            type: string
          type: array
        patch:
          type: string
        podSpec:
          type: string
        pods:
          format: int64
          type: integer
        podsEnded:
          format: int64
          type: integer
        podsGuessed:
          format: int64
          type: integer
        podsMissing:
          format: int64
          type: integer
        regressed:
          type: boolean
        requests:
          properties:
            cpu:
              format: int64
              type: integer
            memory:
              format: int64
              type: integer
          type: object
        revisions:
          items:
            properties:
              containers:
                items:
                  properties:
                    change:
                      properties:
                        max:
                          properties:
                            cpu:
                              format: int64
                              type: integer
                            memory:
                              format: int64
                              type: integer
                          type: object
                        mean:
                          properties:
                            cpu:
                              format: int64
                              type: integer
                            memory:
                              format: int64
                              type: integer
                          type: object
                        p95:
                          properties:
                            cpu:
                              format: int64
                              type: integer
                            memory:
                              format: int64
                              type: integer
                          type: object
                      type: object
                    covered:
                      type: number
                    image:
                      type: string
                    limits:
                      properties:
                        cpu:
                          format: int64
                          type: integer
                        memory:
                          format: int64
                          type: integer
                      type: object
                    max:
                      properties:
                        cpu:
                          format: int64
                          type: integer
                        memory:
                          format: int64
                          type: integer
                      type: object
                    mean:
                      properties:
                        cpu:
                          format: int64
                          type: integer
                        memory:
                          format: int64
                          type: integer
                      type: object
                    name:
                      type: string
                    oomKills:
                      format: int64
                      type: integer
                    overProvisioned:
                      type: boolean
                    p95:
                      properties:
                        cpu:
                          format: int64
                          type: integer
                        memory:
                          format: int64
                          type: integer
                      type: object
                    recommended:
                      properties:
                        limits:
                          properties:
                            cpu:
                              format: int64
                              type: integer
                            memory:
                              format: int64
                              type: integer
                          type: object
                        oomKilledAt:
                          format: int64
                          type: integer
                        position:
                          format: int64
                          type: integer
                        requests:
                          properties:
                            cpu:
                              format: int64
                              type: integer
                            memory:
                              format: int64
                              type: integer
                          type: object
                        samples:
                          format: int64
                          type: integer
                        seconds:
                          format: int64
                          type: integer
                        throttled:
                          type: number
                      required:
                      - samples
                      - seconds
                      type: object
                    requests:
                      properties:
                        cpu:
                          format: int64
                          type: integer
                        memory:
                          format: int64
                          type: integer
                      type: object
                    restarts:
                      format: int64
                      type: integer
                    role:
                      type: string
                    shortOfCpu:
                      type: boolean
                    shortOfMemory:
                      type: boolean
                    unused:
                      properties:
                        cpu:
                          format: int64
                          type: integer
                        memory:
                          format: int64
                          type: integer
                      type: object
                  required:
                  - name
                  - covered
                  type: object
                type: array
              current:
                type: boolean
              first:
                format: int64
                type: integer
              last:
                format: int64
                type: integer
              limits:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              name:
                type: string
              pods:
                format: int64
                type: integer
              podsEnded:
                format: int64
                type: integer
              podsGuessed:
                format: int64
                type: integer
              previous:
                type: string
              requests:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              traffic:
                properties:
                  count:
                    format: int64
                    type: integer
                  cpuPerRequest:
                    type: number
                  errorRatio:
                    type: number
                  from:
                    format: int64
                    type: integer
                  mean:
                    type: number
                  metric:
                    type: string
                  p95:
                    type: number
                  p95Bound:
                    type: string
                  perSecond:
                    type: number
                  to:
                    format: int64
                    type: integer
                required:
                - metric
                - from
                - to
                - count
                - perSecond
                type: object
            required:
            - name
            - pods
            - containers
            type: object
          type: array
        revisionsNotListed:
          format: int64
          type: integer
        traffic:
          properties:
            count:
              format: int64
              type: integer
            cpuPerRequest:
              type: number
            errorRatio:
              type: number
            from:
              format: int64
              type: integer
            mean:
              type: number
            metric:
              type: string
            p95:
              type: number
            p95Bound:
              type: string
            perSecond:
              type: number
            to:
              format: int64
              type: integer
          required:
          - metric
          - from
          - to
          - count
          - perSecond
          type: object
        trafficCharts:
          items:
            properties:
              by:
                type: string
              ceiling:
                type: number
              figure:
                type: string
              metric:
                type: string
              query:
                type: string
              window:
                format: int64
                type: integer
            required:
            - figure
            - metric
            - query
            - window
            type: object
          type: array
        trafficNotes:
          items:
            type: string
          type: array
        verdict:
          type: string
      required:
      - namespace
      - kind
      - name
      - pods
      - containers
      type: object
    Workloads:
      properties:
        coverage:
          $ref: '#/components/schemas/Coverage'
        namespaces:
          items:
            properties:
              name:
                type: string
              requests:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
              unused:
                properties:
                  cpu:
                    format: int64
                    type: integer
                  memory:
                    format: int64
                    type: integer
                type: object
            required:
            - name
            - requests
            - unused
            type: object
          type: array
        podsGuessed:
          format: int64
          type: integer
        podsUnassigned:
          format: int64
          type: integer
        recommendationRule:
          type: string
        sum:
          properties:
            allocatable:
              properties:
                cpu:
                  format: int64
                  type: integer
                memory:
                  format: int64
                  type: integer
              type: object
            requests:
              properties:
                cpu:
                  format: int64
                  type: integer
                memory:
                  format: int64
                  type: integer
              type: object
            unused:
              properties:
                cpu:
                  format: int64
                  type: integer
                memory:
                  format: int64
                  type: integer
              type: object
          required:
          - requests
          - unused
          type: object
        throttlingUnknown:
          type: string
        total:
          format: int64
          type: integer
        trafficFailed:
          description: Whether reading the traffic has failed, so that another request
            may succeed.
          type: boolean
        trafficWarnings:
          items:
            type: string
          type: array
        workloads:
          items:
            $ref: '#/components/schemas/Workload'
          type: array
      required:
      - workloads
      - coverage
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
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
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
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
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
      - $ref: '#/components/parameters/sort'
      - $ref: '#/components/parameters/limit'
      - $ref: '#/components/parameters/q'
      - $ref: '#/components/parameters/partial'
      - $ref: '#/components/parameters/timeout'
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
