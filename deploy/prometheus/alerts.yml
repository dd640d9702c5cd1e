# Alerts over the metrics of `retrograph serve`; see docs/operations/monitoring.md.
groups:
  - name: retrograph
    rules:
      # The other rules need samples of the server, and Prometheus drops those when a scrape fails. A server is a target
      # whose job has `retrograph` in its name, or one that has told metrics of Retrograph within the last day.
      - alert: RetrographDown
        expr: up{job=~".*retrograph.*"} == 0 or (up == 0 and on (job, instance) last_over_time(retrograph_ready[1d]))
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus; does the server run?"
      - alert: RetrographNotReady
        expr: retrograph_ready == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot serve; /health/ready says why"
      - alert: RetrographSigningKeyLocked
        expr: retrograph_signing_key_locked == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} signs no receipts or tree heads, as its signing key is locked; its log says why"
      - alert: RetrographNoLeader
        expr: retrograph_cluster_has_leader == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} finds no leader of its cluster, so nothing can be written there; do most members run?"
      - alert: RetrographGraphWithoutLeader
        expr: retrograph_graph_has_leader == 0 and on (job, instance) retrograph_cluster_has_leader == 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} finds no leader of graph {{ $labels.graph }}; do most of its holders run?"
      - alert: RetrographMemberDown
        expr: retrograph_cluster_member_up == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Member {{ $labels.member }} does not answer {{ $labels.instance }}"
      - alert: RetrographClocksDiffer
        expr: abs(retrograph_cluster_clock_offset_seconds) > 0.5
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "The clock of member {{ $labels.member }} is {{ $value }} s ahead of that of {{ $labels.instance }}"
      - alert: RetrographStoreFails
        expr: increase(retrograph_store_background_errors[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "The store of {{ $labels.graph }} on {{ $labels.instance }} fails in the background; is the disk full?"
      - alert: RetrographServerErrors
        expr: sum by (instance, protocol, request) (rate(retrograph_requests_total{end="server_error"}[5m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $labels.protocol }} {{ $labels.request }} with errors of its own"
      - alert: RetrographConnectionsRunOut
        expr: retrograph_connections / retrograph_connections_max > 0.9 or retrograph_workers / retrograph_workers_max > 0.9
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has few connections or workers left"
      - alert: RetrographSlowDisk
        expr: rate(retrograph_log_fsync_seconds_total[5m]) / rate(retrograph_log_fsyncs_total[5m]) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "An fsync of the log takes more than 100 ms on {{ $labels.instance }}"
      - alert: RetrographBehind
        expr: retrograph_graph_unapplied_entries > 10000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Graph {{ $labels.graph }} on {{ $labels.instance }} does not keep up with its log"
      - alert: RetrographCompactionFallsBehind
        expr: retrograph_store_pending_compaction_bytes > 10e9
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Compaction of {{ $labels.graph }} on {{ $labels.instance }} falls behind"
      - alert: RetrographBackupOld
        expr: retrograph_backup_age_seconds > 1.5 * retrograph_backup_interval_seconds + 3600
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} knows no complete backup of the last {{ $value | humanizeDuration }}"
      - alert: RetrographArchiveLags
        expr: retrograph_archive_lag_seconds > 60
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The archive of {{ $labels.instance }} lags by {{ $value | humanizeDuration }}; its log says why"
      - alert: RetrographArchiveGap
        expr: increase(retrograph_archive_gaps_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} purged log that was not archived; check that a new backup followed"
      - alert: RetrographResidencyRefused
        expr: increase(retrograph_residency_refusals_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refused to place or read a graph outside of its regions"
      - alert: RetrographFailedLogins
        expr: rate(retrograph_failed_logins_total[5m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "More than one login a second fails on {{ $labels.instance }}"
      - alert: RetrographUnfairService
        expr: avg_over_time(retrograph_fairness_gini[10m]) > 0.18
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Some tenants get less than their fair share of {{ $labels.instance }}"
      - alert: RetrographQueriesRejected
        expr: sum by (instance, tenant) (rate(retrograph_tenant_queries_total{end="rejected"}[5m])) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting queries of tenant {{ $labels.tenant }}, which asks for more than its limits or the server allow"
      - alert: RetrographPrivacyBudget
        expr: increase(retrograph_privacy_budget_alerts_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A privacy budget has reached {{ $labels.level }} % on {{ $labels.instance }}"
