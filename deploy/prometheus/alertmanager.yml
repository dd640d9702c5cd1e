# Routes the alerts of alerts.yml; see docs/operations/monitoring.md. Replace the two webhooks with your own receivers.
route:
  receiver: ticket
  # One notification for each cluster and cause, however many members, graphs and tenants it affects.
  group_by: [job, cause]
  group_wait: 2m
  group_interval: 15m
  repeat_interval: 24h
  routes:
    - matchers: [severity="none"]
      receiver: nobody
    - matchers: [severity="page"]
      receiver: page
      group_wait: 30s
      group_interval: 5m
      repeat_interval: 4h
      routes:
        # Alerts without a known cause need not be related.
        - &unexplained
          matchers: [cause=~"none|"]
          group_by: [job, cause, alertname]
    - *unexplained

# A page is never held back. A ticket is sent as soon as what explains it has ended.
inhibit_rules:
  - source_matchers: [alertname="RetrographJobRunning"]
    target_matchers: [severity="ticket", alertname=~"RetrographBehind|RetrographCompactionFallsBehind"]
    equal: [job, instance, graph]
  - source_matchers: [alertname="RetrographJobRunning"]
    target_matchers: [severity="ticket", alertname="RetrographSlowDisk"]
    equal: [job, instance]
  - source_matchers: [alertname="RetrographErrorBudgetBurnsFast"]
    target_matchers: [severity="ticket", alertname=~"RetrographErrorBudgetBurnsSlowly|RetrographServerErrors"]
    equal: [job, instance]

receivers:
  - name: page
    webhook_configs:
      - url: http://127.0.0.1:5001/page
  - name: ticket
    webhook_configs:
      - url: http://127.0.0.1:5001/ticket
  - name: nobody
