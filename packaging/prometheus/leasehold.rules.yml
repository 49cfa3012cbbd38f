# Alerts for leasehold. Check and test them with:
#   promtool check rules leasehold.rules.yml
#   promtool test rules leasehold.test.yml
groups:
  - name: leasehold
    rules:
      - alert: LeaseholdStoreDown
        expr: leasehold_store_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot use its store"
          description: >-
            Running work stops when its lease window closes, and no new leases
            are acquired. Check /readyz?verbose on the instance.
      - alert: LeaseholdRenewalsCuttingItClose
        expr: >-
          histogram_quantile(0.05,
            sum by (job, instance, pool, le)
              (increase(leasehold_renewal_margin_seconds_bucket[30m])))
          < on (job, instance, pool) leasehold_ttl_seconds / 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "renewals of pool {{ $labels.pool }} on {{ $labels.instance }} are close to their deadline"
          description: >-
            Less than a fifth of the ttl was left when the store confirmed them.
            The store or the machine is slow, and leases will be lost if it gets
            worse.
      - alert: LeaseholdWorkUncovered
        expr: >-
          max by (job, pool) (leasehold_leases_wanted
            - on (job, instance, pool) leasehold_slots{state="dead"})
          > sum by (job, pool) (leasehold_leases_held)
            + on (job, pool) max by (job, pool)
              (sum without (state) (leasehold_slots{state=~"idle|paused"}))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "pool {{ $labels.pool }} has work that no process is running"
          description: >-
            Units keep failing, or the sum of max-held over all processes is
            less than the number of units.
      - alert: LeaseholdDead
        expr: leasehold_slots{state="dead"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} units of pool {{ $labels.pool }} failed permanently on {{ $labels.instance }}"
          description: "Their commands ended with a permanent exit code; see the log."
      - alert: LeaseholdQuarantined
        expr: leasehold_slots{state="quarantined"} > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} units of pool {{ $labels.pool }} are quarantined on {{ $labels.instance }}"
          description: >-
            Their commands failed too many times in a row without a new
            checkpoint. Check the log, fix the cause, then resume them with
            leasehold break.
      - alert: LeaseholdNoLeader
        expr: >-
          sum by (job, election) (leasehold_leader) == 0
          unless on (job, election) leasehold_election_paused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "election {{ $labels.election }} has no leader"
          description: "No candidate holds the lease; see their logs."
      - alert: LeaseholdPauseForgotten
        expr: max by (job, subject) (leasehold_wish_end_timestamp_seconds{kind="pause"}) == 0
        for: 1d
        labels: {severity: info}
        annotations:
          summary: "work {{ $labels.subject }}* has been paused for a day"
          description: "The pause has no end. leasehold list says who made it, and why."
      - alert: LeaseholdPauseLasts
        expr: time() - max by (job, subject) (leasehold_wish_start_timestamp_seconds{kind="pause"}) > 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "work {{ $labels.subject }}* has been paused for more than six hours"
          description: "leasehold list says who paused it, why, and until when."
      - alert: LeaseholdNoSuccessInTime
        expr: >-
          max by (job, pool)
            (sum without (condition) (leasehold_fleet_units{condition=~"late|failing|failed|uncovered",pool!=""})
              or leasehold_fleet_units{condition="late",pool=""}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} units{{ with $labels.pool }} of pool {{ . }}{{ end }} have not succeeded in time"
          description: "They are overdue, or keep failing. leasehold check names them."
      - alert: LeaseholdMemberProblem
        expr: max by (job, pool) (leasehold_fleet_problems) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "something keeps a member{{ with $labels.pool }} of pool {{ . }}{{ end }} from its work"
          description: "leasehold members says what it is, and what to do."
      - alert: LeaseholdUnitWarning
        expr: max by (job, pool) (leasehold_fleet_warnings) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} units{{ with $labels.pool }} of pool {{ . }}{{ end }} have a dropped run or damaged due times"
          description: "leasehold check names them, and says what to do."
      - alert: LeaseholdFleetUnread
        expr: leasehold_store_up == 1 unless leasehold_fleet_complete == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot count the units in its store"
          description: "Late work would raise no alert. Its status page says why."
      - alert: LeaseholdUnevenShares
        expr: >-
          leasehold_leases_held > 1.25 * leasehold_share + 1
          and leasehold_members > 1
        for: 30m
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} holds far more than its share of pool {{ $labels.pool }}"
          description: >-
            Running work moves by itself only with share: move. Otherwise use
            leasehold handover.
      - alert: LeaseholdFlapping
        expr: sum by (job, pool) (increase(leasehold_takeovers_total{handoff="crash"}[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "pool {{ $labels.pool }} has frequent takeovers after crashes"
          description: "Holders are crashing or losing their leases; see leasehold_losses_total by reason."
      - alert: LeaseholdReloadFailed
        expr: leasehold_config_last_reload_successful == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to reload its configuration"
          description: "It still uses the previous one. Run leasehold config check to see the errors."
      - alert: LeaseholdClockOff
        expr: abs(leasehold_clock_offset_seconds) > 5
        for: 5m
        labels: {severity: info}
        annotations:
          summary: "the clock of {{ $labels.instance }} differs from its store's clock"
          description: >-
            Leases are safe as long as both clocks run at the same rate, but
            timestamps in logs will not line up.
      - alert: LeaseholdStoreFilling
        expr: leasehold_store_used_bytes / leasehold_store_quota_bytes > 0.5
        labels: {severity: warning}
        annotations:
          summary: "the etcd of {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota"
          description: "Turn on its auto-compaction, or raise its quota."
      - alert: LeaseholdCertificateExpiring
        expr: >-
          0 < leasehold_certificate_end_timestamp_seconds - time()
          < clamp_max((leasehold_certificate_end_timestamp_seconds
            - leasehold_certificate_start_timestamp_seconds) / 5, 30 * 86400)
        labels: {severity: warning}
        annotations:
          summary: "the {{ $labels.use }} {{ $labels.file }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Renew the file that /readyz?verbose names. No restart is needed."
      - alert: LeaseholdCertificateInvalid
        expr: >-
          leasehold_certificate_end_timestamp_seconds <= time()
          or leasehold_certificate_start_timestamp_seconds > time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the {{ $labels.use }} {{ $labels.file }} of {{ $labels.instance }} is not valid"
          description: "New connections fail. /readyz names the file and the date."
      - alert: LeaseholdNodeNearlyFull
        expr: leasehold_node_connections / leasehold_node_connections_max > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} has nearly all of its connections in use"
          description: "Raise network.max-connections, add nodes, or let clients spread."
      - alert: LeaseholdNodeRefusing
        expr: increase(leasehold_node_refusals_total{reason=~"full|overloaded"}[5m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "node {{ $labels.instance }} is {{ $labels.reason }}, and turns clients away"
          description: "Its log names them in client_refused."
      - alert: LeaseholdNodeSlow
        expr: >-
          histogram_quantile(0.95, rate(
            leasehold_node_request_duration_seconds_bucket{operation="renew"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "node {{ $labels.instance }} takes more than a second for renewals"
          description: "Check its processor time and its database."
      - alert: LeaseholdEntitiesInTrouble
        expr: >-
          max by (job, type) (leasehold_entity_alarms_overdue
            + leasehold_entity_shards_failing) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "entities of the type {{ $labels.type }} miss alarms or fail requests"
          description: "leasehold check says which, and why."
