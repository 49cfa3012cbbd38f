# promtool test rules leasehold.test.yml
rule_files: [leasehold.rules.yml]
evaluation_interval: 30s
tests:
  - name: a store that is down for a minute
    interval: 30s
    input_series:
      - series: leasehold_store_up{job="l", instance="a"}
        values: 1 1 0 0 0 0 0
    alert_rule_test:
      - {alertname: LeaseholdStoreDown, eval_time: 1m30s, exp_alerts: []}
      - alertname: LeaseholdStoreDown
        eval_time: 2m30s
        exp_alerts:
          - exp_labels: {severity: critical, job: l, instance: a}
            exp_annotations:
              summary: a cannot use its store
              description: >-
                Running work stops when its lease window closes, and no new
                leases are acquired. Check /readyz?verbose on the instance.

  - name: late renewals
    interval: 1m
    input_series:
      - series: leasehold_ttl_seconds{job="l", instance="a", pool="late"}
        values: 10x20
      - series: leasehold_renewal_margin_seconds_bucket{job="l", instance="a", pool="late", le="1"}
        values: 0+10x20
      - series: leasehold_renewal_margin_seconds_bucket{job="l", instance="a", pool="late", le="5"}
        values: 0+20x20
      - series: leasehold_renewal_margin_seconds_bucket{job="l", instance="a", pool="late", le="+Inf"}
        values: 0+20x20
      - series: leasehold_ttl_seconds{job="l", instance="a", pool="fine"}
        values: 10x20
      - series: leasehold_renewal_margin_seconds_bucket{job="l", instance="a", pool="fine", le="2"}
        values: 0x20
      - series: leasehold_renewal_margin_seconds_bucket{job="l", instance="a", pool="fine", le="5"}
        values: 0+20x20
      - series: leasehold_renewal_margin_seconds_bucket{job="l", instance="a", pool="fine", le="+Inf"}
        values: 0+20x20
    alert_rule_test:
      - alertname: LeaseholdRenewalsCuttingItClose
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, instance: a, pool: late}
            exp_annotations:
              summary: renewals of pool late on a are close to their deadline
              description: >-
                Less than a fifth of the ttl was left when the store confirmed
                them. The store or the machine is slow, and leases will be lost
                if it gets worse.

  - name: work that nobody does
    interval: 1m
    input_series:
      # Two processes may hold two units each, and there are five.
      - series: leasehold_leases_wanted{job="l", instance="a", pool="p"}
        values: 5x20
      - series: leasehold_leases_wanted{job="l", instance="b", pool="p"}
        values: 5x20
      - series: leasehold_leases_held{job="l", instance="a", pool="p"}
        values: 2x20
      - series: leasehold_leases_held{job="l", instance="b", pool="p"}
        values: 2x20
      - series: leasehold_slots{job="l", instance="a", pool="p", state="dead"}
        values: 0x20
      - series: leasehold_slots{job="l", instance="b", pool="p", state="dead"}
        values: 0x20
      # One process pauses between runs, which is no reason.
      - series: leasehold_leases_wanted{job="l", instance="a", pool="pauses"}
        values: 2x20
      - series: leasehold_leases_held{job="l", instance="a", pool="pauses"}
        values: 0x20
      - series: leasehold_slots{job="l", instance="a", pool="pauses", state="idle"}
        values: 2x20
      - series: leasehold_slots{job="l", instance="a", pool="pauses", state="dead"}
        values: 0x20
      - series: leasehold_slots{job="l", instance="a", pool="p", state="idle"}
        values: 0x20
      - series: leasehold_slots{job="l", instance="b", pool="p", state="idle"}
        values: 0x20
    alert_rule_test:
      - alertname: LeaseholdWorkUncovered
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, pool: p}
            exp_annotations:
              summary: pool p has work that no process is running
              description: >-
                Units keep failing, or the sum of max-held over all processes is
                less than the number of units.

  - name: units that were given up
    interval: 1m
    input_series:
      - series: leasehold_slots{job="l", instance="a", pool="p", state="dead"}
        values: 0 0 2
    alert_rule_test:
      - {alertname: LeaseholdDead, eval_time: 1m, exp_alerts: []}
      - alertname: LeaseholdDead
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, instance: a, pool: p, state: dead}
            exp_annotations:
              summary: 2 units of pool p failed permanently on a
              description: "Their commands ended with a permanent exit code; see the log."

  - name: units in quarantine
    interval: 1m
    input_series:
      - series: leasehold_slots{job="l", instance="a", pool="p", state="quarantined"}
        values: 0 0 1
    alert_rule_test:
      - {alertname: LeaseholdQuarantined, eval_time: 1m, exp_alerts: []}
      - alertname: LeaseholdQuarantined
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, instance: a, pool: p, state: quarantined}
            exp_annotations:
              summary: 1 units of pool p are quarantined on a
              description: >-
                Their commands failed too many times in a row without a new
                checkpoint. Check the log, fix the cause, then resume them with
                leasehold break.

  - name: an election without a leader
    interval: 1m
    input_series:
      - series: leasehold_leader{job="l", instance="a", election="e"}
        values: 0x20
      - series: leasehold_leader{job="l", instance="b", election="e"}
        values: 1x5 0x15
    alert_rule_test:
      - {alertname: LeaseholdNoLeader, eval_time: 10m, exp_alerts: []}
      - alertname: LeaseholdNoLeader
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, election: e}
            exp_annotations:
              summary: election e has no leader
              description: "No candidate holds the lease; see their logs."

  - name: crashes
    interval: 1m
    input_series:
      - series: leasehold_takeovers_total{job="l", instance="a", pool="p", handoff="crash"}
        values: 0+1x30
      - series: leasehold_takeovers_total{job="l", instance="a", pool="q", handoff="clean"}
        values: 0+1x30
    alert_rule_test:
      - alertname: LeaseholdFlapping
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, pool: p}
            exp_annotations:
              summary: pool p has frequent takeovers after crashes
              description: "Holders are crashing or losing their leases; see leasehold_losses_total by reason."

  - name: a bad file
    interval: 30s
    input_series:
      - series: leasehold_config_last_reload_successful{job="l", instance="a"}
        values: 1 0 0 0 0 0
    alert_rule_test:
      - alertname: LeaseholdReloadFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, instance: a}
            exp_annotations:
              summary: a failed to reload its configuration
              description: "It still uses the previous one. Run leasehold config check to see the errors."

  - name: clocks
    interval: 1m
    input_series:
      - series: leasehold_clock_offset_seconds{job="l", instance="a"}
        values: -7x20
      - series: leasehold_clock_offset_seconds{job="l", instance="b"}
        values: 1x20
    alert_rule_test:
      - alertname: LeaseholdClockOff
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: info, job: l, instance: a}
            exp_annotations:
              summary: the clock of a differs from its store's clock
              description: >-
                Leases are safe as long as both clocks run at the same rate, but
                timestamps in logs will not line up.

  - name: a pause is no failure, but may be forgotten
    interval: 4m
    input_series:
      - series: leasehold_leases_wanted{job="l", instance="a", pool="p"}
        values: 5x400
      - series: leasehold_leases_held{job="l", instance="a", pool="p"}
        values: 0x400
      - series: leasehold_slots{job="l", instance="a", pool="p", state="dead"}
        values: 0x400
      - series: leasehold_slots{job="l", instance="a", pool="p", state="idle"}
        values: 1x400
      - series: leasehold_slots{job="l", instance="a", pool="p", state="paused"}
        values: 4x400
      - series: leasehold_leader{job="l", instance="a", election="e"}
        values: 0x400
      - series: leasehold_election_paused{job="l", instance="a", election="e"}
        values: 1x400
      - series: leasehold_wish_end_timestamp_seconds{job="l", instance="a", kind="pause", subject="eu-"}
        values: 0x400
    alert_rule_test:
      - {alertname: LeaseholdWorkUncovered, eval_time: 1h, exp_alerts: []}
      - {alertname: LeaseholdNoLeader, eval_time: 1h, exp_alerts: []}
      - alertname: LeaseholdPauseForgotten
        eval_time: 25h
        exp_alerts:
          - exp_labels: {severity: info, job: l, subject: eu-}
            exp_annotations:
              summary: work eu-* has been paused for a day
              description: The pause has no end. leasehold list says who made it, and why.

  - name: work that does not succeed in time
    interval: 1m
    input_series:
      # Two processes see the same units.
      - series: leasehold_fleet_units{job="l", instance="a", pool="p", condition="late"}
        values: 2x30
      - series: leasehold_fleet_units{job="l", instance="b", pool="p", condition="late"}
        values: 2x30
      - series: leasehold_fleet_units{job="l", instance="a", pool="p", condition="failing"}
        values: 1x30
      - series: leasehold_fleet_units{job="l", instance="a", pool="brief", condition="late"}
        values: 1x5 0x25
      # A run by hand that failed is nobody's alarm; a cron job that is late is.
      - series: leasehold_fleet_units{job="l", instance="a", condition="failing"}
        values: 5x30
      - series: leasehold_fleet_units{job="l", instance="a", condition="late"}
        values: 1x30
    alert_rule_test:
      - {alertname: LeaseholdNoSuccessInTime, eval_time: 10m, exp_alerts: []}
      - alertname: LeaseholdNoSuccessInTime
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, pool: p}
            exp_annotations:
              summary: 3 units of pool p have not succeeded in time
              description: They are overdue, or keep failing. leasehold check names them.
          - exp_labels: {severity: warning, job: l}
            exp_annotations:
              summary: 1 units have not succeeded in time
              description: They are overdue, or keep failing. leasehold check names them.

  - name: problems of members, and a store that is not read
    interval: 1m
    input_series:
      - series: leasehold_fleet_problems{job="l", instance="a", pool="p"}
        values: 1x10 0x60
      - series: leasehold_fleet_warnings{job="l", instance="a", pool="p"}
        values: 2x10 0x60
      - series: leasehold_fleet_problems{job="l", instance="a"}
        values: 0x70
      - series: leasehold_store_up{job="l", instance="a"}
        values: 1x70
      - series: leasehold_fleet_complete{job="l", instance="a"}
        values: 1x70
      - series: leasehold_store_up{job="l", instance="b"}
        values: 1x70
    alert_rule_test:
      - alertname: LeaseholdMemberProblem
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, pool: p}
            exp_annotations:
              summary: something keeps a member of pool p from its work
              description: leasehold members says what it is, and what to do.
      - {alertname: LeaseholdMemberProblem, eval_time: 20m, exp_alerts: []}
      - alertname: LeaseholdUnitWarning
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, pool: p}
            exp_annotations:
              summary: 2 units of pool p have a dropped run or damaged due times
              description: leasehold check names them, and says what to do.
      - alertname: LeaseholdFleetUnread
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, instance: b}
            exp_annotations:
              summary: b cannot count the units in its store
              description: Late work would raise no alert. Its status page says why.

  - name: uneven shares
    interval: 1m
    input_series:
      - series: leasehold_leases_held{job="l", instance="a", pool="p"}
        values: 30x40
      - series: leasehold_leases_held{job="l", instance="b", pool="p"}
        values: 15x40
      - series: leasehold_share{job="l", instance="a", pool="p"}
        values: 14x40
      - series: leasehold_share{job="l", instance="b", pool="p"}
        values: 13x40
      - series: leasehold_members{job="l", instance="a", pool="p"}
        values: 3x40
      - series: leasehold_members{job="l", instance="b", pool="p"}
        values: 3x40
    alert_rule_test:
      - {alertname: LeaseholdUnevenShares, eval_time: 20m, exp_alerts: []}
      - alertname: LeaseholdUnevenShares
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: info, job: l, instance: a, pool: p}
            exp_annotations:
              summary: a holds far more than its share of pool p
              description: "Running work moves by itself only with share: move. Otherwise use leasehold handover."

  - name: a pause that lasts
    interval: 1m
    input_series:
      - series: leasehold_wish_start_timestamp_seconds{job="l", instance="a", kind="pause", subject="eu-"}
        values: 60x400
      - series: leasehold_wish_start_timestamp_seconds{job="l", instance="a", kind="drain", subject="b"}
        values: 60x400
    alert_rule_test:
      - {alertname: LeaseholdPauseLasts, eval_time: 6h, exp_alerts: []}
      - alertname: LeaseholdPauseLasts
        eval_time: 6h5m
        exp_alerts:
          - exp_labels: {severity: warning, job: l, subject: eu-}
            exp_annotations:
              summary: work eu-* has been paused for more than six hours
              description: leasehold list says who paused it, why, and until when.

  - name: an etcd that fills up in 100 minutes
    interval: 1m
    input_series:
      - series: leasehold_store_used_bytes{instance="a"}
        values: 0+1x70
      - series: leasehold_store_quota_bytes{instance="a"}
        values: 100x70
    alert_rule_test:
      - {alertname: LeaseholdStoreFilling, eval_time: 45m, exp_alerts: []}
      - alertname: LeaseholdStoreFilling
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: the etcd of a has used 60% of its quota
              description: Turn on its auto-compaction, or raise its quota.

  - name: a certificate for 100 minutes
    interval: 1m
    input_series:
      - series: leasehold_certificate_start_timestamp_seconds{instance="a", use="node", file="ca"}
        values: 0x110
      - series: leasehold_certificate_end_timestamp_seconds{instance="a", use="node", file="ca"}
        values: 6000x110
    alert_rule_test:
      - {alertname: LeaseholdCertificateExpiring, eval_time: 75m, exp_alerts: []}
      - alertname: LeaseholdCertificateExpiring
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, use: node, file: ca}
            exp_annotations:
              summary: the node ca of a expires in 10m 0s
              description: Renew the file that /readyz?verbose names. No restart is needed.
      - {alertname: LeaseholdCertificateExpiring, eval_time: 105m, exp_alerts: []}
      - {alertname: LeaseholdCertificateInvalid, eval_time: 90m, exp_alerts: []}
      - alertname: LeaseholdCertificateInvalid
        eval_time: 105m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, use: node, file: ca}
            exp_annotations:
              summary: the node ca of a is not valid
              description: New connections fail. /readyz names the file and the date.

  - name: alarms are overdue from the tenth minute on
    interval: 1m
    input_series:
      - series: leasehold_entity_alarms_overdue{job="l", type="order"}
        values: 0x9 3x10
      - series: leasehold_entity_shards_failing{job="l", type="order"}
        values: 0x20
    alert_rule_test:
      - {alertname: LeaseholdEntitiesInTrouble, eval_time: 12m, exp_alerts: []}
      - alertname: LeaseholdEntitiesInTrouble
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: critical, job: l, type: order}
            exp_annotations:
              summary: entities of the type order miss alarms or fail requests
              description: leasehold check says which, and why.

  - name: a node is full and slow from the tenth minute on
    interval: 1m
    input_series:
      - series: leasehold_node_connections{instance="a"}
        values: 5x9 10x15
      - series: leasehold_node_connections_max{instance="a"}
        values: 10x25
      - series: leasehold_node_refusals_total{instance="a", reason="full"}
        values: 0x9 1+1x15
      - series: leasehold_node_refusals_total{instance="a", reason="connection"}
        values: 0+1x25
      - series: leasehold_node_request_duration_seconds_bucket{instance="a", operation="renew", le="1"}
        values: 0+1x9 9x15
      - series: leasehold_node_request_duration_seconds_bucket{instance="a", operation="renew", le="2.5"}
        values: 0+1x25
      - series: leasehold_node_request_duration_seconds_bucket{instance="a", operation="renew", le="+Inf"}
        values: 0+1x25
    alert_rule_test:
      - {alertname: LeaseholdNodeNearlyFull, eval_time: 9m, exp_alerts: []}
      - {alertname: LeaseholdNodeRefusing, eval_time: 9m, exp_alerts: []}
      - {alertname: LeaseholdNodeSlow, eval_time: 9m, exp_alerts: []}
      - alertname: LeaseholdNodeNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: node a has nearly all of its connections in use
              description: Raise network.max-connections, add nodes, or let clients spread.
      - alertname: LeaseholdNodeRefusing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, reason: full}
            exp_annotations:
              summary: node a is full, and turns clients away
              description: Its log names them in client_refused.
      - alertname: LeaseholdNodeSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, operation: renew}
            exp_annotations:
              summary: node a takes more than a second for renewals
              description: Check its processor time and its database.
