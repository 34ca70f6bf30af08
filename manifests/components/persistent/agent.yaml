apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rollcall-agent
  namespace: rollcall
spec:
  template:
    spec:
      initContainers:
      # Makes the agent's user the owner of the directory, which requires root. If that
      # fails, it logs the cause and exits with status 0. The agent then keeps its samples
      # in memory, and reports the cause at /readyz.
      - name: prepare
        image: rollcall-agent
        imagePullPolicy: IfNotPresent
        args: [prepare, --data-dir=/var/lib/rollcall]
        resources:
          requests:
            cpu: 5m
            memory: 32Mi
          limits:
            memory: 128Mi
        securityContext:
          runAsNonRoot: false
          runAsUser: 0
          runAsGroup: 0
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
            add: [CHOWN, FOWNER]
        volumeMounts:
        - name: data
          mountPath: /var/lib/rollcall
        # Hides the service account's token, which this container does not need.
        - name: no-token
          mountPath: /var/run/secrets/kubernetes.io/serviceaccount
          readOnly: true
      volumes:
      # fsGroup has no effect on a hostPath, but the volume "identity" needs it. Without it,
      # the kubelet makes the token world-readable, because the init container has another
      # user.
      - name: data
        emptyDir: null
        hostPath:
          path: /var/lib/rollcall
          type: DirectoryOrCreate
      - name: no-token
        emptyDir:
          sizeLimit: 1Mi
