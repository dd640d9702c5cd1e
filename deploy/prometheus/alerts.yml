# Alerts over the metrics of `retrograph serve`; see docs/operations/monitoring.md. Give each cluster a scrape job of its own.
# The rules form one group, because each reads what those above it have just recorded.
groups:
  - name: retrograph
    rules:
      # A server is a target whose job has `retrograph` in its name, or one that has told metrics of Retrograph within a day.
      - record: retrograph:server
        expr: group by (job, instance) (up{job=~".*retrograph.*"} or last_over_time(retrograph_ready[1d]))
      # Members of a cluster that has lost a member and still has a leader.
      - record: retrograph:dispensable
        expr: |
          group by (job, instance) (last_over_time(retrograph_cluster_has_leader[1d]))
          and on (job) (retrograph_cluster_member_up == 0 and on (job, instance) retrograph_cluster_has_leader == 1)

      # A job that has run for six hours is the normal state, and explains nothing.
      - record: retrograph:recent_job
        expr: retrograph_jobs_running > 0 unless count_over_time(retrograph_jobs_running[6h:5m]) >= 72
      # All that could explain an alert. The value is the rank.
      - record: retrograph:possible_cause
        expr: |
          3 * group by (job, instance, cause) (
            label_replace(label_join(retrograph:recent_job, "cause", " on ", "kind", "graph"), "cause", "job $1", "cause", "(.*)"))
          or 2 * group by (job, instance, cause) (
            label_replace(retrograph_build_info, "cause", "build $1", "version", "(.*)")
            and on (job, instance) count by (job, instance) (group by (job, instance, version) (last_over_time(retrograph_build_info[30m]))) > 1)
          or group by (job, instance, cause) (label_replace(
            count_values by (job, instance) ("cause", retrograph_policy_version and changes(retrograph_policy_version[15m]) > 0),
            "cause", "policy $1", "cause", "(.*)"))
      # Exactly one series for each server, so that a join loses no alert. Its value is 0, so that adding it changes no value.
      # A server that is down keeps the cause that it had just before.
      - record: retrograph:cause
        expr: |
          0 * topk by (job, instance) (1,
            retrograph:possible_cause
            or (last_over_time(retrograph:possible_cause[5m]) and on (job, instance) up == 0)
            or label_replace(0 * retrograph:server, "cause", "none", "", ""))
      # An alert with other labels is another alert, and waits anew. So each keeps the cause with which it began.
      - record: retrograph:held_cause
        expr: |
          0 * topk by (job, instance, alertname) (1,
            group by (job, instance, alertname, cause) (ALERTS{alertname=~"Retrograph.+", cause!=""}))

      - record: retrograph:error_ratio:5m
        expr: |
          sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other", end="server_error"}[5m]))
          / sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other"}[5m]))
      - record: retrograph:error_ratio:30m
        expr: |
          sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other", end="server_error"}[30m]))
          / sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other"}[30m]))
      - record: retrograph:error_ratio:1h
        expr: |
          sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other", end="server_error"}[1h]))
          / sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other"}[1h]))
      - record: retrograph:error_ratio:6h
        expr: |
          sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other", end="server_error"}[6h]))
          / sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other"}[6h]))
      - record: retrograph:error_ratio:3d
        expr: |
          sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other", end="server_error"}[3d]))
          / sum by (job, instance) (rate(retrograph_requests_total{request!~"health|metrics|other"}[3d]))

      # The counter of a privacy budget appears with the value 1, and does so again after a restart of its server, so
      # increase() misses most events. Adding the start time gives a value that changes with each event, and only then.
      - record: retrograph:privacy_level_mark
        expr: (retrograph_privacy_budget_alerts_total > 0) + on (job, instance) group_left () retrograph_start_time_seconds
      # It exists for one evaluation after an event. The earlier mark may be a day old, so a gap in the scrapes neither
      # repeats an event nor hides one. The offset only leaves out the mark that was just recorded.
      - record: retrograph:privacy_level_reached
        expr: |
          group without () (
            retrograph:privacy_level_mark
            unless retrograph:privacy_level_mark == last_over_time(retrograph:privacy_level_mark[1d] offset 1ms))

      # The other rules need samples of the server, and Prometheus drops those when a scrape fails.
      - alert: RetrographDown
        expr: |
          (up == 0 unless on (job, instance) retrograph:dispensable)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographDown"} or on (job, instance) retrograph:cause)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus; does the server run?"
      - alert: RetrographDown
        expr: |
          (up == 0 and on (job, instance) retrograph:dispensable)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographDown"} or on (job, instance) retrograph:cause)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus, and its cluster serves without it"
      - alert: RetrographReceiptFailed
        expr: |
          (increase(retrograph_sampled_receipts_total{end="failed"}[1h]) > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographReceiptFailed"} or on (job, instance) retrograph:cause)
        labels: {severity: page}
        annotations:
          summary: "A sampled receipt on {{ $labels.instance }} has a wrong proof or replays to another answer; the log names it"
      # The objective is 99.9 % in 30 days. These rates use 2 % of its budget in an hour, or 5 % in six hours. The short
      # windows end the alert soon after the errors, and the count keeps a few errors on an idle server from paging.
      - alert: RetrographErrorBudgetBurnsFast
        expr: |
          ((retrograph:error_ratio:1h > 14.4 * 0.001 and retrograph:error_ratio:5m > 14.4 * 0.001
           or retrograph:error_ratio:6h > 6 * 0.001 and retrograph:error_ratio:30m > 6 * 0.001)
           and sum by (job, instance) (increase(retrograph_requests_total{end="server_error"}[1h])) >= 10)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographErrorBudgetBurnsFast"} or on (job, instance) retrograph:cause)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of its requests, and the objective allows 0.1%"
      - alert: RetrographErrorBudgetBurnsSlowly
        expr: |
          (retrograph:error_ratio:3d > 0.001 and retrograph:error_ratio:6h > 0.001)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographErrorBudgetBurnsSlowly"} or on (job, instance) retrograph:cause)
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has failed {{ $value | humanizePercentage }} of its requests in 3 days, and the objective allows 0.1%"
      - alert: RetrographNotReady
        expr: |
          (retrograph_ready == 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographNotReady"} or on (job, instance) retrograph:cause)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot serve; /health/ready says why"
      - alert: RetrographSigningKeyLocked
        expr: |
          (retrograph_signing_key_locked == 1)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographSigningKeyLocked"} or on (job, instance) retrograph:cause)
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} signs no receipts or tree heads, as its signing key is locked; its log says why"
      - alert: RetrographNoLeader
        expr: |
          (retrograph_cluster_has_leader == 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographNoLeader"} or on (job, instance) retrograph:cause)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} finds no leader of its cluster, so nothing can be written there; do most members run?"
      - alert: RetrographGraphWithoutLeader
        expr: |
          (retrograph_graph_has_leader == 0 and on (job, instance) retrograph_cluster_has_leader == 1)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographGraphWithoutLeader"} or on (job, instance) retrograph:cause)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} finds no leader of graph {{ $labels.graph }}; do most of its holders run?"
      - alert: RetrographMemberDown
        expr: |
          (retrograph_cluster_member_up == 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographMemberDown"} or on (job, instance) retrograph:cause)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Member {{ $labels.member }} does not answer {{ $labels.instance }}"
      - alert: RetrographClocksDiffer
        expr: |
          (abs(retrograph_cluster_clock_offset_seconds) > 0.5)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographClocksDiffer"} or on (job, instance) retrograph:cause)
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of member {{ $labels.member }} is {{ $value }} s ahead of that of {{ $labels.instance }}"
      - alert: RetrographStoreFails
        expr: |
          (increase(retrograph_store_background_errors[10m]) > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographStoreFails"} or on (job, instance) retrograph:cause)
        labels: {severity: ticket}
        annotations:
          summary: "The store of {{ $labels.graph }} on {{ $labels.instance }} fails in the background; is the disk full?"
      - alert: RetrographServerErrors
        expr: |
          (sum by (job, instance, protocol, request) (rate(retrograph_requests_total{end="server_error"}[5m])) > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographServerErrors"} or on (job, instance) retrograph:cause)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $labels.protocol }} {{ $labels.request }} with errors of its own"
      - alert: RetrographConnectionsRunOut
        expr: |
          (retrograph_connections / retrograph_connections_max > 0.9 or retrograph_workers / retrograph_workers_max > 0.9)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographConnectionsRunOut"} or on (job, instance) retrograph:cause)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has few connections or workers left"
      - alert: RetrographSlowDisk
        expr: |
          (rate(retrograph_log_fsync_seconds_total[5m]) / rate(retrograph_log_fsyncs_total[5m]) > 0.1)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographSlowDisk"} or on (job, instance) retrograph:cause)
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "An fsync of the log takes more than 100 ms on {{ $labels.instance }}"
      - alert: RetrographBehind
        expr: |
          (retrograph_graph_unapplied_entries > 10000)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographBehind"} or on (job, instance) retrograph:cause)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Graph {{ $labels.graph }} on {{ $labels.instance }} does not keep up with its log"
      - alert: RetrographCompactionFallsBehind
        expr: |
          (retrograph_store_pending_compaction_bytes > 10e9)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographCompactionFallsBehind"} or on (job, instance) retrograph:cause)
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Compaction of {{ $labels.graph }} on {{ $labels.instance }} falls behind"
      - alert: RetrographBackupOld
        expr: |
          (retrograph_backup_age_seconds > 1.5 * retrograph_backup_interval_seconds + 3600)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographBackupOld"} or on (job, instance) retrograph:cause)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} knows no complete backup of the last {{ $value | humanizeDuration }}"
      # A failed backup is repeated at least every 5 minutes, so one failure leaves the window before the alert fires.
      - alert: RetrographBackupFails
        expr: |
          (increase(retrograph_backup_failures_total[10m]) > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographBackupFails"} or on (job, instance) retrograph:cause)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "Backups or uploads of the log keep failing on {{ $labels.instance }}; backup.jobs() says why"
      - alert: RetrographArchiveLags
        expr: |
          (retrograph_archive_lag_seconds > 60)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographArchiveLags"} or on (job, instance) retrograph:cause)
        for: 5m
        # A server that restarts misses some scrapes, which must not resolve the page. This needs Prometheus 2.42.
        keep_firing_for: 5m
        labels: {severity: page}
        annotations:
          summary: "The archive of {{ $labels.instance }} lags by {{ $value | humanizeDuration }}; its log says why"
      - alert: RetrographArchiveGap
        expr: |
          (increase(retrograph_archive_gaps_total[1h]) > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographArchiveGap"} or on (job, instance) retrograph:cause)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} purged log that was not archived; check that a new backup followed"
      - alert: RetrographResidencyRefused
        expr: |
          (increase(retrograph_residency_refusals_total[15m]) > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographResidencyRefused"} or on (job, instance) retrograph:cause)
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refused to place or read a graph outside of its regions"
      - alert: RetrographFailedLogins
        expr: |
          (rate(retrograph_failed_logins_total[5m]) > 1)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographFailedLogins"} or on (job, instance) retrograph:cause)
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "More than one login a second fails on {{ $labels.instance }}"
      - alert: RetrographUnfairService
        expr: |
          (avg_over_time(retrograph_fairness_gini[10m]) > 0.18)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographUnfairService"} or on (job, instance) retrograph:cause)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Some tenants get less than their fair share of {{ $labels.instance }}"
      - alert: RetrographQueriesRejected
        expr: |
          (sum by (job, instance, tenant) (rate(retrograph_tenant_queries_total{end="rejected"}[5m])) > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographQueriesRejected"} or on (job, instance) retrograph:cause)
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting queries of tenant {{ $labels.tenant }}, which asks for more than its limits or the server allow"
      - alert: RetrographPrivacyBudget
        expr: |
          last_over_time(retrograph:privacy_level_reached[1h])
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographPrivacyBudget"} or on (job, instance) retrograph:cause)
        labels: {severity: ticket}
        annotations:
          summary: "The privacy budget of {{ $labels.scope }} {{ $labels.holder }} on graph {{ $labels.graph }} has reached {{ $labels.level }} %"
      - alert: RetrographGuardedChange
        expr: |
          (retrograph_guarded_changes_open > 0)
          + on (job, instance) group_left (cause)
          (retrograph:held_cause{alertname="RetrographGuardedChange"} or on (job, instance) retrograph:cause)
        labels: {severity: ticket}
        annotations:
          summary: "Somebody wants to change an ombudsperson or a custodian on {{ $labels.instance }}, and can after a week without a veto"
      # It notifies nobody. Alertmanager holds back the tickets that it explains.
      - alert: RetrographJobRunning
        expr: retrograph:recent_job
        labels: {severity: none}
        annotations:
          summary: "A job of the kind {{ $labels.kind }} runs on {{ $labels.graph }}"
