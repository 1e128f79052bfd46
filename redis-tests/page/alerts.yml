# For `promtool test rules`: a node is healthy for an hour, and then all goes wrong. No alert is
# raised in the first hour, and each one in the end. The history of another cluster goes on, but shrinks.
rule_files: [../../contrib/prometheus/redynamo-alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="redynamo"}', values: 1+0x60 0+0x90}
      - {series: 'redynamo_cluster_open', values: 1+0x60 0+0x90}
      - {series: 'redynamo_peer_up', values: 1+0x60 0+0x90}
      - {series: 'redynamo_quorum_failures_read_total', values: 0+0x60 0+0x90}
      - {series: 'redynamo_quorum_failures_write_total', values: 0+0x60 1+1x90}
      - {series: 'redynamo_peer_replication_lag_seconds', values: 20+0x60 4000+0x90}
      - {series: 'redynamo_region_behind_seconds', values: 0+0x60 90+0x90}
      - {series: 'redynamo_hint_bytes', values: 10+0x60 90+0x90}
      - {series: 'redynamo_max_hint_bytes', values: 100+0x60 100+0x90}
      - {series: 'redynamo_hints_dropped_total', values: 0+0x60 0+0x90}
      - {series: 'redynamo_hints_refused_total', values: 0+0x60 1+1x90}
      - {series: 'redynamo_strict_databases_without_vote', values: 0+0x60 1+0x90}
      - {series: 'redynamo_maxmemory_full', values: 0+0x60 1+0x90}
      - {series: 'redynamo_disk_available_bytes', values: 50+0x60 0+0x90}
      - {series: 'redynamo_disk_total_bytes', values: 100+0x60 100+0x90}
      - {series: 'redynamo_disk_full', values: 0+0x60 1+0x90}
      - {series: 'redynamo_slow_disk', values: 0+0x60 1+0x90}
      - {series: 'redynamo_slow_network', values: 0+0x60 1+0x90}
      - {series: 'redynamo_store_writable', values: 1+0x60 0+0x90}
      - {series: 'redynamo_store_errors_total', values: 0+0x60 1+1x90}
      - {series: 'redynamo_store_merge_errors_total', values: 0+0x60 0+0x90}
      - {series: 'redynamo_corrupt_rows_total', values: 0+0x60 1+1x90}
      - {series: 'redynamo_transfers_pending', values: 0+0x60 7+0x90}
      - {series: 'redynamo_clock_ahead_seconds', values: 0.1+0x60 -2+0x90}
      - {series: 'redynamo_connected_clients', values: 5+0x60 95+0x90}
      - {series: 'redynamo_last_cut_age_seconds', values: 1+0x60 60+60x90}
      - {series: 'redynamo_node_info', values: 1+0x151}
      - {series: 'redynamo_last_cut_age_seconds{instance="b"}', values: 1+0x151}
      - {series: 'redynamo_history_missing_seconds{instance="b"}', values: 0+0x60 3600+0x90}
      - {series: 'redynamo_node_info{instance="b",cluster_id="other"}', values: 1+0x151}
      - {series: 'redynamo_last_backup_age_seconds', values: 3600+0x60 99000+0x90}
      - {series: 'redynamo_max_clients', values: 100+0x60 100+0x90}
      - {series: 'redynamo_tls_certificate_renewal_due', values: 0+0x60 1+0x90}
      - {series: 'redynamo_command_duration_seconds_bucket{cmd="get",le="0.001024"}', values: 0+100x60 6000+0x90}
      - {series: 'redynamo_command_duration_seconds_bucket{cmd="get",le="0.524288"}', values: 0+100x151}
      - {series: 'redynamo_command_duration_seconds_bucket{cmd="get",le="+Inf"}', values: 0+100x151}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 60m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 150m, exp_samples: [{value: 25}]}
  # A node that was offline has missed some cuts. That is no alert while another node has a recent one.
  - interval: 1m
    input_series:
      - {series: 'redynamo_last_cut_age_seconds{job="redynamo",instance="a"}', values: 1+0x10}
      - {series: 'redynamo_last_cut_age_seconds{job="redynamo",instance="b"}', values: 600+60x10}
      - {series: 'redynamo_history_missing_seconds{job="redynamo",instance="b"}', values: 3600+0x10}
      - {series: 'redynamo_node_info{job="redynamo",instance="a",cluster_id="c"}', values: 1+0x10}
      - {series: 'redynamo_node_info{job="redynamo",instance="b",cluster_id="c"}', values: 1+0x10}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 10m, exp_samples: []}
