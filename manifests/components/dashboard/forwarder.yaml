# Forwarders run in the Dashboard's namespace, because a Service selects only pods in its
# own. They only connect to the aggregators' Service, and need no token.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rollcall-dashboard
  namespace: kubernetes-dashboard
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
    app.kubernetes.io/part-of: rollcall
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: dashboard-forwarder
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rollcall
        app.kubernetes.io/component: dashboard-forwarder
        app.kubernetes.io/part-of: rollcall
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # 5 s of preStop, and up to 5 s to finish requests.
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      topologySpreadConstraints:
      # Spread the forwarders over hosts.
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: rollcall
            app.kubernetes.io/component: dashboard-forwarder
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: rollcall
            app.kubernetes.io/component: dashboard-forwarder
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: forwarder
        image: rollcall-aggregator # the aggregators' image: see kustomization.yaml
        imagePullPolicy: IfNotPresent
        args:
        - forward-dashboard
        - --to=http://rollcall-aggregator.$(AGGREGATORS_NAMESPACE):8000
        env:
        - name: AGGREGATORS_NAMESPACE
          value: rollcall # see kustomization.yaml
        ports:
        - name: http
          containerPort: 8000
          protocol: TCP
        resources:
          requests:
            cpu: 10m
            memory: 16Mi
          # A request for 32,000 pods has a path of 1 MB, which is copied several times.
          limits:
            memory: 128Mi
        livenessProbe:
          httpGet:
            path: /healthz
            port: http
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        # A forwarder is ready while it can reach an aggregator, and for 30 s longer. In
        # that time it reports that there are no metrics. If no forwarder is ready, the
        # Dashboard shows no graphs.
        readinessProbe:
          httpGet:
            path: /readyz
            port: http
          periodSeconds: 5
          timeoutSeconds: 2
          failureThreshold: 4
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
  name: rollcall-dashboard
  namespace: kubernetes-dashboard
  labels:
    app.kubernetes.io/name: rollcall
    app.kubernetes.io/component: dashboard-forwarder
    app.kubernetes.io/part-of: rollcall
spec:
  maxUnavailable: 1
  # An unhealthy pod must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: dashboard-forwarder
