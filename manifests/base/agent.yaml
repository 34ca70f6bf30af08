apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rollcall-agent
  namespace: rollcall
  labels:
    app.kubernetes.io/component: agent
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rollcall
      app.kubernetes.io/component: agent
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      # The old agent stops first, so the new one needs no additional room on the node. It
      # restores the history from a copy. WITHOUT COPIES, THE HISTORY IS LOST: add the component
      # hand-over to update from a version without them, with --copies=0, or on a single node.
      # With more than 500 nodes, set maxUnavailable to 50. See docs/update.md.
      maxSurge: 0
      maxUnavailable: 10%
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rollcall
        app.kubernetes.io/component: agent
    spec:
      serviceAccountName: rollcall-agent
      automountServiceAccountToken: true # for the kubelet
      enableServiceLinks: false
      priorityClassName: system-node-critical
      # A stopping agent waits up to 18 s until other agents have its history and its copies.
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            # Skip virtual nodes, which have no kubelet to query.
            - matchExpressions:
              - key: type
                operator: NotIn
                values: [virtual-kubelet]
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values: [fargate]
      tolerations:
      - operator: Exists # run on every node, regardless of its taints
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # The files in /var/run/rollcall belong to root. This lets the agent read them
        # through its group.
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: agent
        image: rollcall-agent
        imagePullPolicy: IfNotPresent
        args:
        - --data-dir=/var/lib/rollcall
        - --join=rollcall-members
        - --gossip-key-file=/var/run/rollcall/gossip.keys
        - --enrol=rollcall-members:9810
        - --enrol-token-file=/var/run/rollcall/token
        - --tls-ca-file=/var/run/rollcall/ca.crt
        - --sources=proc # see docs/sources.md
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: HOST_IP
          valueFrom:
            fieldRef:
              fieldPath: status.hostIP
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        ports:
        - name: peer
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
            cpu: 5m
            memory: 32Mi
          # See docs/performance.md. Do not set GOMEMLIMIT: the agent derives it from the
          # memory limit. There is no CPU limit, because gossip suspects a throttled process
          # of being dead.
          limits:
            memory: 128Mi
        # Allow five minutes to open the history on a slow disk. /livez only checks that the
        # process responds. The agent is ready once it has stored a sample.
        startupProbe:
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 2
          timeoutSeconds: 2
          failureThreshold: 150
        livenessProbe:
          httpGet:
            path: /livez
            port: metrics
          periodSeconds: 20
          timeoutSeconds: 5
          failureThreshold: 3
        readinessProbe:
          # The same check as /readyz. With gRPC, the pod's event includes the cause of a failure.
          grpc:
            port: 9812
          # The kubelet refreshes the volume "identity" when the pod becomes ready, and
          # otherwise only every 60 to 90 s. The delay gives the first aggregator of a new
          # installation time to write its contents.
          initialDelaySeconds: 15
          periodSeconds: 10
          timeoutSeconds: 2
          failureThreshold: 2
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: data
          mountPath: /var/lib/rollcall
        - name: identity
          mountPath: /var/run/rollcall
          readOnly: true
        - name: enrolment
          mountPath: /var/run/rollcall-enrolment
      volumes:
      # Survives a container restart, but not the deletion of the pod: see the component
      # persistent. The limit is twice --max-disk (128Mi), plus --max-copies-disk (256Mi) and
      # --max-series-disk (32Mi). Kubelets do not evict pods of this priority, so it only
      # matters if you lower that.
      - name: data
        emptyDir:
          sizeLimit: 544Mi
      # Optional, so that the agent can start sampling before an aggregator has written
      # them.
      - name: identity
        projected:
          defaultMode: 0440
          sources:
          - configMap:
              name: rollcall-trust
              optional: true
              items:
              - key: ca.crt
                path: ca.crt
          - secret:
              name: rollcall-gossip
              optional: true
              items:
              - key: gossip.keys
                path: gossip.keys
          # Proves the pod's node to aggregators (Kubernetes 1.30 and later). The API server
          # does not accept tokens with this audience.
          - serviceAccountToken:
              audience: rollcall
              expirationSeconds: 3600
              path: token
      # Keeps the agent's certificate and key if its container restarts. A new one needs the
      # API server.
      - name: enrolment
        emptyDir:
          medium: Memory
          sizeLimit: 1Mi
