# SPDX-License-Identifier: Apache-2.0
#
# Two nodes that serve a store as leasehold://leasehold-node. They need the Secrets
# leasehold-node-store and leasehold-node-tls; see docs/guides/containers.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: leasehold-node
data:
  leasehold.yaml: |
    version: 1
    node: {holder: "${POD_NAME}"}
    store: {url-file: /run/secrets/store/url, schema: apply}
    http: {listen: "0.0.0.0:9470"}
    network:
      listen: 0.0.0.0:4800
      tls:
        ca: /run/secrets/tls/ca.crt
        certificate: /run/secrets/tls/tls.crt
        key: /run/secrets/tls/tls.key
---
apiVersion: v1
kind: Service
metadata:
  name: leasehold-node
spec:
  # Clients get the address of each node, and find one that works themselves.
  clusterIP: None
  # Otherwise an outage of the store would delete the DNS name, and caches
  # would remember that.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: leasehold-node
  ports:
    - {name: leases, port: 4800}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: leasehold-node
spec:
  # Run at least two pods, because a drain stops one before its replacement is
  # ready.
  replicas: 2
  # In a rollout, an old pod stops only once a new one is ready to take its clients.
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  # This must be longer than the cluster's DNS caches old addresses, which is
  # usually 30 s.
  minReadySeconds: 35
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: leasehold-node
  template:
    metadata:
      labels: *labels
    spec:
      # A node holds no leases, and stops at once.
      terminationGracePeriodSeconds: 10
      automountServiceAccountToken: false
      # Keeps variables such as LEASEHOLD_NODE_PORT=tcp://... out.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # Secrets belong to root, and are read through this group.
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: *labels}
          # Without this, the old pods of a rollout would count, and the new
          # ones could end up on one machine.
          matchLabelKeys: [pod-template-hash]
      initContainers:
        # leasehold exits if the store is away at its start, and Kubernetes
        # would then wait up to five minutes between attempts.
        - name: wait-for-store
          image: &image leasehold:0.8
          command:
            - sh
            - -c
            - |
              trap exit TERM
              while leasehold schema check; [ $? = 69 ]; do sleep 2; done
          env: &env
            # The variable also serves `kubectl exec POD -- leasehold list`.
            - {name: LEASEHOLD_CONFIG, value: /etc/leasehold/leasehold.yaml}
            # An emptyDir for /tmp would block `kubectl drain` and the autoscaler.
            - {name: TMPDIR, value: /dev/shm}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          # Do not use subPath, because files that are mounted with it are
          # never updated.
          volumeMounts: &mounts
            - {name: config, mountPath: /etc/leasehold, readOnly: true}
            - {name: store, mountPath: /run/secrets/store, readOnly: true}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
          securityContext: &restricted
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          # No limit on CPU: throttling would delay renewals too.
          resources: &resources
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 1Gi}
      containers:
        - name: leasehold
          image: *image
          args: [node]
          env: *env
          volumeMounts: *mounts
          securityContext: *restricted
          resources: *resources
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - {name: leases, containerPort: 4800}
            - {name: http, containerPort: 9470}
          # /livez ignores the store, so an outage restarts nothing.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
      volumes:
        - name: config
          configMap: {name: leasehold-node}
        - name: store
          secret: {secretName: leasehold-node-store, defaultMode: 0440}
        - name: tls
          secret: {secretName: leasehold-node-tls, defaultMode: 0440}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: leasehold-node
spec:
  maxUnavailable: 1
  # An outage of the store makes all pods unready, and must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: leasehold-node
---
# The status page and the metrics have no login. The kubelet's probes and
# `kubectl port-forward` need no rule.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: leasehold-node
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: leasehold-node
  ingress:
    # Clients show a certificate.
    - ports: [{port: 4800}]
    - ports: [{port: 9470}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
