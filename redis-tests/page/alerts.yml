# For `promtool test rules`: a node is healthy for an hour, and then all goes wrong. No alert is
# raised in the first hour, and each one in the end.
rule_files: [../../contrib/prometheus/redynamo-alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="redynamo"}', values: 1+0x60 0+0x90}
      - {series: 'redynamo_quorum_failures_read_total', values: 0+0x60 0+0x90}
      - {series: 'redynamo_quorum_failures_write_total', values: 0+0x60 1+1x90}
      - {series: 'redynamo_peer_replication_lag_seconds', values: 20+0x60 4000+0x90}
      - {series: 'redynamo_hint_bytes', values: 10+0x60 90+0x90}
      - {series: 'redynamo_max_hint_bytes', values: 100+0x60 100+0x90}
      - {series: 'redynamo_hints_dropped_total', values: 0+0x60 0+0x90}
      - {series: 'redynamo_hints_refused_total', values: 0+0x60 1+1x90}
      - {series: 'redynamo_disk_available_bytes', values: 50+0x60 0+0x90}
      - {series: 'redynamo_disk_total_bytes', values: 100+0x60 100+0x90}
      - {series: 'redynamo_store_errors_total', values: 0+0x60 1+1x90}
      - {series: 'redynamo_store_merge_errors_total', values: 0+0x60 0+0x90}
      - {series: 'redynamo_transfers_pending', values: 0+0x60 7+0x90}
      - {series: 'redynamo_connected_clients', values: 5+0x60 95+0x90}
      - {series: 'redynamo_node_info', values: 1+0x151}
      - {series: 'redynamo_problem{code="no_quorum",severity="critical"}', values: _x61 1+0x90}
      - {series: 'redynamo_problem{code="member_down",severity="attention"}', values: _x61 1+0x90}
      - {series: 'redynamo_maxmemory_bytes', values: 100+0x151}
      - {series: 'redynamo_maxmemory_used_bytes', values: 50+0x60 95+0x90}
      - {series: 'redynamo_max_clients', values: 100+0x60 100+0x90}
      - {series: 'redynamo_command_duration_seconds_bucket{cmd="get",le="0.001024"}', values: 0+100x60 6000+0x90}
      - {series: 'redynamo_command_duration_seconds_bucket{cmd="get",le="0.524288"}', values: 0+100x151}
      - {series: 'redynamo_command_duration_seconds_bucket{cmd="get",le="+Inf"}', values: 0+100x151}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 60m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 150m, exp_samples: [{value: 13}]}
  # Two nodes report a problem that comes and goes: that is one alert. A cache that is full is none.
  - interval: 15s
    input_series:
      - {series: 'redynamo_problem{instance="a",code="maxmemory_full",severity="critical",subject="a"}', values: 1 stale 1 stale 1 stale 1 stale 1 stale 1 stale 1 stale}
      - {series: 'redynamo_problem{instance="b",code="maxmemory_full",severity="critical",subject="a"}', values: 1 stale 1 stale 1 stale 1 stale 1 stale 1 stale 1 stale}
      - {series: 'redynamo_node_info{instance="a",cluster_id="c"}', values: 1+0x20}
      - {series: 'redynamo_node_info{instance="b",cluster_id="c",maxmemory_policy="allkeys-lru"}', values: 1+0x20}
      - {series: 'redynamo_maxmemory_bytes{instance="b"}', values: 100+0x20}
      - {series: 'redynamo_maxmemory_used_bytes{instance="b"}', values: 100+0x20}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="RedynamoCriticalProblem",alertstate="firing",cluster_id="c",code="maxmemory_full",severity="critical",subject="a"}', value: 1}
  # Only a node that cannot make room warns before it reaches maxmemory.
  - interval: 1m
    input_series:
      - {series: 'redynamo_node_info{instance="filling",maxmemory_policy="noeviction"}', values: 1+0x10}
      - {series: 'redynamo_maxmemory_used_bytes{instance="filling"}', values: 95+0x10}
      - {series: 'redynamo_maxmemory_bytes{instance="filling"}', values: 100+0x10}
      - {series: 'redynamo_node_info{instance="roomy",maxmemory_policy="noeviction"}', values: 1+0x10}
      - {series: 'redynamo_maxmemory_used_bytes{instance="roomy"}', values: 50+0x10}
      - {series: 'redynamo_maxmemory_bytes{instance="roomy"}', values: 100+0x10}
      - {series: 'redynamo_node_info{instance="unlimited",maxmemory_policy="noeviction"}', values: 1+0x10}
      - {series: 'redynamo_maxmemory_used_bytes{instance="unlimited"}', values: 90+0x10}
      - {series: 'redynamo_maxmemory_bytes{instance="unlimited"}', values: 0+0x10}
      - {series: 'redynamo_node_info{instance="cache",maxmemory_policy="allkeys-lru"}', values: 1+0x10}
      - {series: 'redynamo_maxmemory_used_bytes{instance="cache"}', values: 99+0x10}
      - {series: 'redynamo_maxmemory_bytes{instance="cache"}', values: 100+0x10}
      - {series: 'redynamo_node_info{instance="expiring",maxmemory_policy="volatile-lru"}', values: 1+0x10}
      - {series: 'redynamo_maxmemory_used_bytes{instance="expiring"}', values: 99+0x10}
      - {series: 'redynamo_maxmemory_bytes{instance="expiring"}', values: 100+0x10}
      - {series: 'redynamo_db_keys{instance="expiring"}', values: 100+0x10}
      - {series: 'redynamo_db_keys_expiring{instance="expiring"}', values: 80+0x10}
      - {series: 'redynamo_node_info{instance="lasting",maxmemory_policy="volatile-lru"}', values: 1+0x10}
      - {series: 'redynamo_maxmemory_used_bytes{instance="lasting"}', values: 99+0x10}
      - {series: 'redynamo_maxmemory_bytes{instance="lasting"}', values: 100+0x10}
      - {series: 'redynamo_db_keys{instance="lasting"}', values: 100+0x10}
      - {series: 'redynamo_db_keys_expiring{instance="lasting"}', values: 2+0x10}
      - {series: 'redynamo_db_used_bytes{instance="queue",db="db2"}', values: 99+0x10}
      - {series: 'redynamo_db_maxmemory_bytes{instance="queue",db="db2",policy="noeviction"}', values: 100+0x10}
      - {series: 'redynamo_db_used_bytes{instance="cache",db="db1"}', values: 99+0x10}
      - {series: 'redynamo_db_maxmemory_bytes{instance="cache",db="db1",policy="allkeys-lru"}', values: 100+0x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="RedynamoMaxmemoryAlmostFull",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{instance="filling"}', value: 1}, {labels: '{instance="lasting"}', value: 1}, {labels: '{instance="queue"}', value: 1}]
