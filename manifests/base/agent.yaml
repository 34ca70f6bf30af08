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
      # The next agent starts beside the old one, and is ready when it has taken over
      # its history. With more than 500 nodes, set 50: gossip passes on some 7 changes
      # a second, and each agent that is replaced is two.
      maxSurge: 10%
      maxUnavailable: 0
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
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            # Not where there is no kubelet to ask.
            - matchExpressions:
              - key: type
                operator: NotIn
                values: [virtual-kubelet]
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values: [fargate]
      tolerations:
      - operator: Exists # every node is measured, whatever is wrong with it
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # The files in /var/run/rollcall are root's and not everybody's: the group
        # may read them.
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
            cpu: 10m
            memory: 32Mi
          # See docs/performance.md. The agent sets GOMEMLIMIT to nine tenths of the
          # limit itself; don't set it here, it would not follow a change. No CPU
          # limit: members of gossip that starve suspect each other.
          limits:
            memory: 128Mi
        # Five minutes to open the history, should a damaged disk be slow. Then
        # /livez asks nothing but whether the process answers, and it is ready once
        # there is a sample and it is on disk.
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
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          # The same as /readyz, but that the pod's event says what is wrong.
          grpc:
            port: 9812
          # The kubelet looks for new contents of the volume identity when this turns
          # true, and otherwise each 60 to 90 s only: so not before the first
          # aggregator of a new fleet has had the time to fill it in.
          initialDelaySeconds: 15
          periodSeconds: 5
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
      volumes:
      # Survives the container's restart, not the pod's end; see the component
      # persistent. What keeps the size is --max-disk (128Mi): kubelets don't evict
      # pods of this priority, the limit is for whoever gives it another.
      - name: data
        emptyDir:
          sizeLimit: 256Mi
      # Optional: the agent starts, measures and keeps history before there is an
      # aggregator that could have filled them in.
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
          # Says which pod on which node this is (Kubernetes 1.30 and later), to
          # aggregators and nobody else: the API server refuses this audience.
          - serviceAccountToken:
              audience: rollcall
              expirationSeconds: 3600
              path: token
