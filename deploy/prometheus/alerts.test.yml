# promtool test rules deploy/prometheus/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: each server has one cause, the one of the highest rank
    interval: 1m
    input_series:
      - {series: 'up{job="retrograph", instance="busy"}', values: 1x60}
      - {series: 'up{job="retrograph", instance="upgraded"}', values: 1x60}
      - {series: 'up{job="retrograph", instance="changed"}', values: 1x60}
      - {series: 'retrograph_ready{job="db", instance="calm"}', values: 1x60}
      - {series: 'up{job="other", instance="stranger"}', values: 0x60}
      - {series: 'retrograph_jobs_running{job="retrograph", instance="busy", kind="import", graph="harbor"}', values: 2x10 stale}
      - {series: 'retrograph_policy_version{job="retrograph", instance="busy"}', values: 4x4 9x55}
      - {series: 'retrograph_build_info{job="retrograph", instance="upgraded", version="1.0"}', values: 1x4 stale}
      - {series: 'retrograph_build_info{job="retrograph", instance="upgraded", version="1.1"}', values: _x5 1x55}
      - {series: 'retrograph_policy_version{job="retrograph", instance="upgraded"}', values: 4x4 9x55}
      - {series: 'retrograph_policy_version{job="retrograph", instance="changed"}', values: 4x4 12345678x55}
      - {series: 'retrograph_build_info{job="db", instance="calm", version="1.0"}', values: 1x60}
      - {series: 'retrograph_policy_version{job="db", instance="calm"}', values: 4x60}
    promql_expr_test:
      - expr: retrograph:cause
        eval_time: 8m
        exp_samples:
          - labels: 'retrograph:cause{job="retrograph", instance="busy", cause="job import on harbor"}'
          - labels: 'retrograph:cause{job="retrograph", instance="upgraded", cause="build 1.1"}'
          - labels: 'retrograph:cause{job="retrograph", instance="changed", cause="policy 12345678"}'
          - labels: 'retrograph:cause{job="db", instance="calm", cause="none"}'
      - expr: count by (cause) (retrograph:cause)
        eval_time: 40m
        exp_samples: [{labels: '{cause="none"}', value: 4}]
      - expr: ALERTS
        eval_time: 40m
        exp_samples: []

  - name: an alert keeps its cause and its clock while causes come and go, and the next one starts afresh
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="a"}', values: 1x30}
      - {series: 'retrograph_graph_unapplied_entries{job="db", instance="a", graph="g"}', values: 20000x9 0 0 20000x18}
      - {series: 'retrograph_jobs_running{job="db", instance="a", kind="import", graph="g"}', values: 1 1 stale}
      - {series: 'retrograph_jobs_running{job="db", instance="a", kind="index", graph="g"}', values: _ 1 1 stale}
      - {series: 'retrograph_policy_version{job="db", instance="a"}', values: 4x3 9x26}
    promql_expr_test:
      - &behind
        expr: count by (cause) (ALERTS{alertname="RetrographBehind", alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{cause="job import on g"}', value: 1}]
      - {<<: *behind, eval_time: 9m}
      - {<<: *behind, eval_time: 11m, exp_samples: []}
      - {<<: *behind, eval_time: 30m, exp_samples: [{labels: '{cause="policy 9"}', value: 1}]}

  - name: a job that never ends explains nothing after six hours
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="a"}', values: 1x370}
      - {series: 'retrograph_jobs_running{job="db", instance="a", kind="adapter", graph="g"}', values: 1x370}
    promql_expr_test:
      - &explains
        expr: count(ALERTS{alertname="RetrographJobRunning"} or retrograph:cause{cause!="none"})
        eval_time: 5h
        exp_samples: [{labels: '{}', value: 2}]
      - {<<: *explains, eval_time: 6h5m, exp_samples: []}

  - name: a server that is down pages, unless its cluster serves without it
    interval: 1m
    input_series:
      - {series: 'up{job="retrograph", instance="never seen"}', values: 0x20}
      - {series: 'up{job="db", instance="alone"}', values: 1 1 0x18}
      - {series: 'retrograph_ready{job="db", instance="alone"}', values: 1 1 stale}
      - {series: 'retrograph_jobs_running{job="db", instance="alone", kind="import", graph="g"}', values: 1 1 stale}
      - {series: 'up{job="db", instance="member"}', values: 1 1 0x18}
      - {series: 'retrograph_ready{job="db", instance="member"}', values: 1 1 stale}
      - {series: 'retrograph_cluster_has_leader{job="db", instance="member"}', values: 1 1 stale}
      - {series: 'retrograph_cluster_has_leader{job="db", instance="peer"}', values: 1x10 0x9}
      - {series: 'retrograph_cluster_member_up{job="db", instance="peer", member="1"}', values: 1 1 0x18}
    promql_expr_test:
      - &down
        expr: count by (instance, severity, cause) (ALERTS{alertname="RetrographDown", alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - &never {labels: '{instance="never seen", severity="page", cause="none"}', value: 1}
          - &alone {labels: '{instance="alone", severity="page", cause="job import on g"}', value: 1}
          - {labels: '{instance="member", severity="ticket", cause="none"}', value: 1}
      - <<: *down
        eval_time: 13m
        exp_samples: [*never, *alone, {labels: '{instance="member", severity="page", cause="none"}', value: 1}]

  - name: a failed receipt pages, and a skipped one does not
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="a"}', values: 1x80}
      - {series: 'retrograph_sampled_receipts_total{job="db", instance="a", end="skipped"}', values: 0+1x80}
      - {series: 'retrograph_sampled_receipts_total{job="db", instance="a", end="failed"}', values: 0x9 1x70}
    alert_rule_test:
      - {alertname: RetrographReceiptFailed, eval_time: 9m}
      - alertname: RetrographReceiptFailed
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: db, instance: a, end: failed, severity: page, cause: none}
            exp_annotations:
              summary: A sampled receipt on a has a wrong proof or replays to another answer; the log names it
      - {alertname: RetrographReceiptFailed, eval_time: 75m}

  - name: a fast burn pages until the errors end, a slow one is a ticket, and a few errors or rejections page nobody
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="fast"}', values: 1x120}
      - {series: 'retrograph_requests_total{job="db", instance="fast", request="run", end="done"}', values: 0+900x120}
      - {series: 'retrograph_requests_total{job="db", instance="fast", request="run", end="server_error"}', values: 0+100x20 2000x99}
      - {series: 'retrograph_requests_total{job="db", instance="fast", request="health", end="done"}', values: 0+90000x120}
      - {series: 'retrograph_ready{job="db", instance="slow"}', values: 1x120}
      - {series: 'retrograph_requests_total{job="db", instance="slow", request="run", end="done"}', values: 0+998x120}
      - {series: 'retrograph_requests_total{job="db", instance="slow", request="run", end="server_error"}', values: 0+2x120}
      - {series: 'retrograph_ready{job="db", instance="idle"}', values: 1x120}
      - {series: 'retrograph_requests_total{job="db", instance="idle", request="run", end="server_error"}', values: 0x9 2x110}
      - {series: 'retrograph_ready{job="db", instance="limited"}', values: 1x120}
      - {series: 'retrograph_requests_total{job="db", instance="limited", request="run", end="transient_error"}', values: 0+500x120}
    alert_rule_test:
      - alertname: RetrographErrorBudgetBurnsFast
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: db, instance: fast, severity: page, cause: none}
            exp_annotations:
              summary: fast fails 10% of its requests, and the objective allows 0.1%
      - {alertname: RetrographErrorBudgetBurnsFast, eval_time: 52m}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertname=~".*Budget.*", instance=~"slow|limited", alertstate="firing"})
        eval_time: 2h
        exp_samples: [{labels: '{alertname="RetrographErrorBudgetBurnsSlowly", severity="ticket"}', value: 1}]

  - name: a guarded change is a ticket while its request is open
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="a"}', values: 1x20}
      - {series: 'retrograph_guarded_changes_open{job="db", instance="a"}', values: 0x4 1x4 0x10}
    promql_expr_test:
      - &guarded
        expr: count by (severity) (ALERTS{alertname="RetrographGuardedChange", alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{severity="ticket"}', value: 1}]
      - {<<: *guarded, eval_time: 3m, exp_samples: []}
      - {<<: *guarded, eval_time: 15m, exp_samples: []}

  - name: backups that keep failing are a ticket, and one failure is not
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="broken"}', values: 1x40}
      - {series: 'retrograph_backup_failures_total{job="db", instance="broken"}', values: 0 1x4 2x4 3x4 4x4 5x20}
      - {series: 'retrograph_ready{job="db", instance="once"}', values: 1x40}
      - {series: 'retrograph_backup_failures_total{job="db", instance="once"}', values: 0 1x39}
    promql_expr_test:
      - &fails
        expr: count by (instance, severity) (ALERTS{alertname="RetrographBackupFails", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{instance="broken", severity="ticket"}', value: 1}]
      - {<<: *fails, eval_time: 10m, exp_samples: []}
      - {<<: *fails, eval_time: 40m, exp_samples: []}

  - name: an old backup is a ticket, unless the server learns of a newer one soon after its start
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="old"}', values: 1x10}
      - {series: 'retrograph_backup_interval_seconds{job="db", instance="old"}', values: 86400x10}
      - {series: 'retrograph_backup_age_seconds{job="db", instance="old"}', values: 432000+60x10}
      - {series: 'retrograph_ready{job="db", instance="started"}', values: 1x10}
      - {series: 'retrograph_backup_interval_seconds{job="db", instance="started"}', values: 86400x10}
      - {series: 'retrograph_backup_age_seconds{job="db", instance="started"}', values: 432000 432060 600+60x8}
    promql_expr_test:
      - &old
        expr: count by (instance) (ALERTS{alertname="RetrographBackupOld", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{instance="old"}', value: 1}]
      - {<<: *old, eval_time: 1m, exp_samples: []}

  - name: a restart does not resolve the page for a lagging archive
    interval: 1m
    input_series:
      - {series: 'retrograph_ready{job="db", instance="a"}', values: 1x9 stale _ 1x18}
      - {series: 'retrograph_archive_lag_seconds{job="db", instance="a"}', values: 100+60x9 stale _ 820+60x4 1x13}
    promql_expr_test:
      - &lags
        expr: count(ALERTS{alertname="RetrographArchiveLags", alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{}', value: 1}]
      - {<<: *lags, eval_time: 13m}
      - {<<: *lags, eval_time: 25m, exp_samples: []}

  - name: the first event of a privacy budget is a ticket for an hour, which names the budget
    interval: 1m
    input_series:
      - {series: 'up{job="retrograph", instance="a"}', values: 1x80}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="a"}', values: 1800000000.25x80}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="a", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: _x10 1x70
    alert_rule_test:
      - {alertname: RetrographPrivacyBudget, eval_time: 9m, exp_alerts: []}
      - &budget
        alertname: RetrographPrivacyBudget
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: retrograph, instance: a, graph: harbor, scope: analyst, holder: ana, level: "80", severity: ticket, cause: none}
            exp_annotations: {summary: The privacy budget of analyst ana on graph harbor has reached 80 %}
      - {<<: *budget, eval_time: 69m}
      - {<<: *budget, eval_time: 71m, exp_alerts: []}

  - name: restarts and gaps in the scrapes neither hide an event of a privacy budget nor repeat one
    interval: 1m
    input_series:
      # Each server counts an event at the start. Only some count another one, which is first seen after 150 minutes.
      - {series: 'up{job="retrograph", instance="again"}', values: 1x220}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="again"}', values: 1800000000.25x220}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="again", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: 1x149 2x70
      - {series: 'up{job="retrograph", instance="again after a restart"}', values: 1x220}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="again after a restart"}', values: 1800000000.25x74 1800004500.5x145}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="again after a restart", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: 1x74 stale _x74 1x70
      - {series: 'up{job="retrograph", instance="again in a gap"}', values: 1x69 0x79 1x70}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="again in a gap"}', values: 1800000000.25x69 stale _x79 1800000000.25x70}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="again in a gap", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: 1x69 stale _x79 2x70
      - {series: 'up{job="retrograph", instance="again after a restart in a gap"}', values: 1x69 0x79 1x70}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="again after a restart in a gap"}', values: 1800000000.25x69 stale _x79 1800004500.5x70}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="again after a restart in a gap", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: 1x69 stale _x79 1x70
      - {series: 'up{job="retrograph", instance="only a restart"}', values: 1x220}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="only a restart"}', values: 1800000000.25x149 1800004500.5x70}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="only a restart", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: 1x149 stale
      - {series: 'up{job="retrograph", instance="only a gap"}', values: 1x69 0x79 1x70}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="only a gap"}', values: 1800000000.25x69 stale _x79 1800000000.25x70}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="only a gap", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: 1x69 stale _x79 1x70
      - {series: 'up{job="retrograph", instance="only Prometheus was down"}', values: 1x69 _x80 1x70}
      - {series: 'retrograph_start_time_seconds{job="retrograph", instance="only Prometheus was down"}', values: 1800000000.25x69 _x80 1800000000.25x70}
      - series: 'retrograph_privacy_budget_alerts_total{job="retrograph", instance="only Prometheus was down", graph="harbor", scope="analyst", holder="ana", level="80"}'
        values: 1x69 _x80 1x70
    promql_expr_test:
      - &reached
        expr: count by (instance) (ALERTS{alertname="RetrographPrivacyBudget", alertstate="firing"})
        eval_time: 155m
        exp_samples:
          - {labels: '{instance="again"}', value: 1}
          - {labels: '{instance="again after a restart"}', value: 1}
          - {labels: '{instance="again in a gap"}', value: 1}
          - {labels: '{instance="again after a restart in a gap"}', value: 1}
      - {<<: *reached, eval_time: 149m, exp_samples: []}
      - {<<: *reached, eval_time: 215m, exp_samples: []}
