# SPDX-License-Identifier: Apache-2.0
#
# A pool whose pods share six units of work. It needs the Secret
# leasehold-pool-store; see docs/guides/containers.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: leasehold-pool
data:
  leasehold.yaml: |
    version: 1
    node: {holder: "${POD_NAME}"}
    store: {url-file: /run/secrets/store/url, schema: apply}
    http: {listen: "0.0.0.0:9470"}
    pools:
      - name: shards
        work: {range: "shard-{0..5}"}
        share: move
        # During a drain, one pod runs all units.
        max-held: 6
        # Raise terminationGracePeriodSeconds along with these three times. With
        # a schedule, set finish to the time that a run needs.
        stop: {finish: 0s, grace: 20s}
        cleanup: 15s
        # 64 MiB for each process. Without this, one command could reach the
        # container's limit, at which the pool and all commands are killed.
        run: {command: [prlimit, --data=67108864, sh, /etc/leasehold/count]}
  count: |
    # Stands for your work. TERM goes to all of its processes; the shell then
    # stores a last checkpoint.
    stopping=
    trap 'stopping=yes' TERM
    n=0
    [ -z "$LEASEHOLD_STATE" ] || read -r n <"$LEASEHOLD_STATE"
    until [ "$stopping" ]; do
      echo "step $((n += 1))"
      sleep 1
      echo "$n" >"${TMPDIR:-/tmp}/$LEASEHOLD_WORK_ID"
      # Again if TERM has hit it (143) or the store is away (69).
      until leasehold checkpoint put <"${TMPDIR:-/tmp}/$LEASEHOLD_WORK_ID"; do
        case $? in 143 | 69) sleep 1 ;; *) exit 1 ;; esac
      done
    done
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: leasehold-pool
spec:
  # Run at least two pods, because a drain stops one before its replacement is
  # ready.
  replicas: 2
  # In a rollout, an old pod stops only once a new one is ready to take its work.
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  minReadySeconds: 5
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: leasehold-pool
  template:
    metadata:
      labels: *labels
    spec:
      # This is stop.finish + stop.grace + cleanup + 10 s.
      terminationGracePeriodSeconds: 45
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
            # This allows 64Mi for each of the max-held commands, the pool and
            # /dev/shm.
            limits: {memory: 512Mi}
      containers:
        - name: leasehold
          image: *image
          args: [pool]
          env: *env
          volumeMounts: *mounts
          securityContext: *restricted
          resources: *resources
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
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
          configMap: {name: leasehold-pool}
        - name: store
          secret: {secretName: leasehold-pool-store, defaultMode: 0440}
        - name: tls
          secret: {secretName: leasehold-pool-tls, defaultMode: 0440, optional: true}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: leasehold-pool
spec:
  maxUnavailable: 1
  # An outage of the store makes all pods unready, and must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: leasehold-pool
---
# The status page and the metrics have no login. The kubelet's probes and
# `kubectl port-forward` need no rule.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: leasehold-pool
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: leasehold-pool
  ingress:
    - ports: [{port: 9470}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
