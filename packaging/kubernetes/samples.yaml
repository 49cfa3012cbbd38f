# SPDX-License-Identifier: Apache-2.0
#
# A leader with a standby, and a nightly job that resumes after a kill. Both
# need leases.yaml, and no database; see docs/guides/kubernetes.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: scheduler
spec:
  replicas: 2
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: scheduler
  template:
    metadata:
      labels: *labels
    spec:
      serviceAccountName: leasehold
      # Keeps variables such as LEASEHOLD_PORT=tcp://... out.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: leasehold
          image: leasehold:0.8
          env:
            - {name: LEASEHOLD_STORE, value: "kubernetes:"}
            - {name: TMPDIR, value: /dev/shm}
          args:
            - lead
            - scheduler
            - --
            - sh
            - -c
            # This stands for your server.
            - while echo leading; do sleep 10; done
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          resources:
            requests: {cpu: 50m, memory: 32Mi}
            limits: {memory: 128Mi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: export
spec:
  # Change --every below along with these two.
  schedule: "0 2 * * *"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: OnFailure
          serviceAccountName: leasehold
          # Keeps variables such as LEASEHOLD_PORT=tcp://... out.
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: leasehold
              image: leasehold:0.8
              env:
                - {name: LEASEHOLD_STORE, value: "kubernetes:"}
                - {name: TMPDIR, value: /dev/shm}
              args:
                - run
                - export
                # A pod is not told its Job's time, so this names the night. It
                # starts at step 1, and succeeds once. After a kill, the next
                # pod waits for the lease to expire, and resumes.
                - --every=CRON_TZ=UTC 0 2 * * *
                - --
                - sh
                - -ec
                # This stands for your work.
                - |
                  step=0
                  [ -z "$LEASEHOLD_STATE" ] || read -r step <"$LEASEHOLD_STATE"
                  while [ "$step" -lt 60 ]; do
                    sleep 1
                    step=$((step + 1))
                    echo "step $step"
                    echo "$step" | leasehold checkpoint put
                  done
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
                readOnlyRootFilesystem: true
              resources:
                requests: {cpu: 50m, memory: 32Mi}
                limits: {memory: 128Mi}
