# For `promtool test rules`: an alert that takes a day, in longer steps.
rule_files: [../../../docs/monitoring/alerts.yml]
evaluation_interval: 5m
tests:
  - name: the newest backup counts, also if its node is gone
    interval: 1h
    input_series:
      - {series: 'rialto_last_backup_timestamp_seconds{job="rialto", instance="never"}', values: 0x40}
      - {series: 'rialto_last_backup_timestamp_seconds{job="rialto", instance="older"}', values: 0 3600x39}
      - {series: 'rialto_last_backup_timestamp_seconds{job="rialto", instance="gone"}', values: 0 0 0 10800 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 28h55m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 29h5m
        exp_samples: [{labels: '{alertname="RialtoBackupOverdue"}', value: 1}]
