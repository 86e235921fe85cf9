# For `promtool test rules`: the alerts whose causes take a real cluster too long.
rule_files: [../../../docs/monitoring/alerts.yml]
evaluation_interval: 10s
tests:
  - name: a member that does not write fires, but not one that restarts or is missing
    interval: 10s
    input_series:
      - {series: 'rialto_member_writing{job="rialto", instance="a", peer="slow"}', values: 1 0x9}
      - {series: 'rialto_member_writing{job="rialto", instance="a", peer="restarted"}', values: 1 1 1 1 0 0 1x3}
      - {series: 'rialto_member_writing{job="rialto", instance="a", peer="down"}', values: 0x10}
      - {series: 'rialto_node_missing{job="rialto", instance="a", peer="down"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname, peer) (ALERTS{alertstate="firing"})
        eval_time: 50s
        exp_samples:
          - {labels: '{alertname="RialtoMemberNotWriting", peer="slow"}', value: 1}
          - {labels: '{alertname="RialtoNodeMissing", peer="down"}', value: 1}

  - name: each limit warns at 80% on the fullest node, and is critical once it is used up
    interval: 10s
    input_series:
      - {series: 'rialto_limit_used{job="rialto", instance="a", limit="origins"}', values: 79 80 100}
      - {series: 'rialto_limit_used{job="rialto", instance="behind", limit="origins"}', values: 1x2}
      - {series: 'rialto_limit_max{job="rialto", instance="a", limit="origins"}', values: 100x2}
      - {series: 'rialto_limit_max{job="rialto", instance="behind", limit="origins"}', values: 100x2}
      - {series: 'rialto_limit_used{job="rialto", instance="a", limit="assets"}', values: 5 5 7}
      - {series: 'rialto_limit_max{job="rialto", instance="a", limit="assets"}', values: 8x2}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 0s, exp_samples: []}
      - expr: count by (alertname, limit, severity) (ALERTS{alertstate="firing"})
        eval_time: 10s
        exp_samples: [{labels: '{alertname="RialtoLimitNearlyUsedUp", limit="origins", severity="warning"}', value: 1}]
      - expr: count by (limit, severity) (ALERTS{alertstate="firing"})
        eval_time: 20s
        exp_samples:
          - {labels: '{limit="origins", severity="critical"}', value: 1}
          - {labels: '{limit="assets", severity="warning"}', value: 1}

  - name: an overdue snapshot fires for its node
    interval: 10s
    input_series:
      - {series: 'rialto_snapshot_overdue{job="rialto", instance="a"}', values: 0 1}
      - {series: 'rialto_snapshot_overdue{job="rialto", instance="b"}', values: 0 0}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10s
        exp_samples: [{labels: '{alertname="RialtoSnapshotOverdue", instance="a"}', value: 1}]

  - name: an upgrade may take an hour, and a sync five seconds
    interval: 1m
    input_series:
      - {series: 'rialto_upgrade_awaits{job="rialto", instance="a", peer="old"}', values: 1x70}
      - {series: 'rialto_sync_running_seconds{job="rialto", instance="a"}', values: 4x59 6x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 59m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - {labels: '{alertname="RialtoUpgradeUnfinished"}', value: 1}
          - {labels: '{alertname="RialtoDiskStalled"}', value: 1}

  - name: memory is compared only with a limit that exists
    interval: 1m
    input_series:
      - {series: 'rialto_memory_used_bytes{job="rialto", instance="a"}', values: 60x4 75x5}
      - {series: 'rialto_memory_limit_bytes{job="rialto", instance="a"}', values: 100x10}
      - {series: 'rialto_memory_used_bytes{job="rialto", instance="b"}', values: 75x10}
      - {series: 'rialto_memory_limit_bytes{job="rialto", instance="b"}', values: 0x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RialtoMemoryNearLimit", instance="a"}', value: 1}
