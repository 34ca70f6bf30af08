apiVersion: apps/v1
kind: Deployment
metadata:
  name: rollcall-aggregator
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: aggregator
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rollcall
        app.kubernetes.io/component: aggregator
    spec:
      serviceAccountName: rollcall-aggregator
      automountServiceAccountToken: true # for the API server
      enableServiceLinks: false
      priorityClassName: system-cluster-critical
      # 5 s of preStop, up to 10 s to leave the roster, and 5 s to finish requests.
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      # Replace the pod of a dead node after 15 s instead of Kubernetes' 300 s.
      tolerations:
      - key: node.kubernetes.io/not-ready
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 15
      - key: node.kubernetes.io/unreachable
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 15
      topologySpreadConstraints:
      # Spread the aggregators over hosts. Honor excludes nodes with taints that they do not
      # tolerate, so both can run on one node if it is the only usable one.
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: rollcall
            app.kubernetes.io/component: aggregator
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: rollcall
            app.kubernetes.io/component: aggregator
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: aggregator
        image: rollcall-aggregator
        imagePullPolicy: IfNotPresent
        args:
        - --authority
        - --enrol-listen=:9810
        - --join=rollcall-members
        - --expected-nodes=kubernetes
        - --copies=2
        - --watch-pods
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        ports:
        - name: http
          containerPort: 8000
          protocol: TCP
        - name: enrol
          containerPort: 9810
          protocol: TCP
        - name: metrics
          containerPort: 9812
          protocol: TCP
        - name: gossip-tcp
          containerPort: 7946
          protocol: TCP
        - name: gossip-udp
          containerPort: 7946
          protocol: UDP
        resources:
          requests:
            cpu: 20m
            memory: 128Mi
          # Enough for the states and the newest values of all pods on 5000 nodes: see
          # docs/performance.md.
          # The aggregator sets GOMEMLIMIT to 90% of the limit, and uses a quarter of that
          # for responses.
          limits:
            memory: 1Gi
        # metrics.k8s.io is unavailable until an aggregator is ready, so the kubelet checks that
        # each second, for up to an hour. It then runs the readiness probe at once. Frequent
        # probes would be a large part of a small aggregator's CPU time.
        startupProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 1
          timeoutSeconds: 2
          failureThreshold: 3600
        livenessProbe:
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 20
          timeoutSeconds: 5
          failureThreshold: 3
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 10
          timeoutSeconds: 2
          failureThreshold: 2
        lifecycle:
          preStop:
            sleep:
              seconds: 5 # keep serving until the pod is removed from the Services
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rollcall-aggregator
  namespace: rollcall
  labels:
    app.kubernetes.io/component: aggregator
spec:
  maxUnavailable: 1
  # An unhealthy pod must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: aggregator
