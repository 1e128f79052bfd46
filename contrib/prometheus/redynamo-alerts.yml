# Alerts for a Redynamo cluster. The annotation `manual` names the page that says what to do.
groups:
  - name: redynamo
    rules:
      - alert: RedynamoNodeDown
        expr: up{job="redynamo"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          description: "Restart the node, or replace it if its disk is lost. If it runs, check the address and the password."
          manual: doc/operate/restart.md

      - alert: RedynamoNotServing
        expr: redynamo_cluster_open == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} answers -CLUSTERDOWN."
          description: "The node has not met the other nodes yet, or was removed. Its log says which."
          manual: doc/reference/errors.md

      - alert: RedynamoMemberOffline
        expr: redynamo_peer_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} gets no answer from {{ $labels.peer }}."
          description: "Restart that node, or check the network between the two. Replace it if it is lost."
          manual: doc/operate/health.md#what-needs-attention

      - alert: RedynamoQuorumFailures
        expr: rate(redynamo_quorum_failures_read_total[5m]) + rate(redynamo_quorum_failures_write_total[5m]) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Requests to {{ $labels.instance }} fail because too few replicas answer."
          description: "Find the members that are offline or slow."
          manual: doc/concepts/faults.md

      - alert: RedynamoStrictReplicaWithoutVote
        expr: redynamo_strict_databases_without_vote > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} counts for no majority in a strict database."
          description: "It has to compare with all other home replicas first. Bring them online."
          manual: doc/operate/health.md#what-needs-attention

      - alert: RedynamoReplicationLag
        expr: redynamo_peer_replication_lag_seconds > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} lacks writes that are {{ $value | humanizeDuration }} old."
          description: "{{ $labels.instance }} keeps them as hints. Bring the member back, or replace it."
          manual: doc/operate/health.md#hints

      - alert: RedynamoRegionBehind
        expr: redynamo_region_behind_seconds > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Region {{ $labels.peer_region }} is {{ $value | humanizeDuration }} behind {{ $labels.instance }}."
          description: "Check the network between the regions, and that all nodes of that region are up."
          manual: doc/operate/regions.md#watch-them

      - alert: RedynamoHintsAlmostFull
        expr: redynamo_hint_bytes / (redynamo_max_hint_bytes > 0) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Hints on {{ $labels.instance }} take {{ $value | humanizePercentage }} of max-hints."
          description: "Bring the offline members back, or raise max-hints."
          manual: doc/operate/sizing.md#hints

      - alert: RedynamoHintsLost
        expr: increase(redynamo_hints_dropped_total[15m]) + increase(redynamo_hints_refused_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has dropped or refused hints."
          description: "Anti-entropy repairs the replicas later. Bring the offline members back, or raise max-hints."
          manual: doc/operate/sizing.md#hints

      - alert: RedynamoDiskAlmostFull
        expr: redynamo_disk_available_bytes / (redynamo_disk_total_bytes > 0) < 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Only {{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is left for new data."
          description: "Delete keys, enlarge the disk, or add a node."
          manual: doc/operate/sizing.md#disk

      - alert: RedynamoDiskFull
        expr: redynamo_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} is full: it accepts only writes that remove data."
          description: "Delete keys, let them expire, or enlarge the disk."
          manual: doc/operate/sizing.md#a-full-disk

      - alert: RedynamoMaxmemoryFull
        expr: avg_over_time(redynamo_maxmemory_full[2m]) > 0.25
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is above maxmemory and has nothing to evict: writes that add data get -OOM."
          description: "Delete keys, raise maxmemory, or change maxmemory-policy."
          manual: doc/operate/cache.md#when-nothing-can-be-evicted

      - alert: RedynamoDiskRejectsWrites
        expr: redynamo_store_writable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} takes no writes."
          description: "Free some space. The node's log has the error."
          manual: doc/operate/sizing.md#disk

      - alert: RedynamoDiskErrors
        expr: increase(redynamo_store_errors_total[15m]) + increase(redynamo_store_merge_errors_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} has refused reads or writes."
          description: "Look into the logs of the node and of its machine."
          manual: doc/operate/health.md#what-needs-attention

      - alert: RedynamoCorruptRows
        expr: increase(redynamo_corrupt_rows_total[1h]) > 0
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} has given back damaged rows."
          description: "They are repaired from the other replicas. Replace the disk."
          manual: doc/operate/replace-node.md

      - alert: RedynamoTransferStalled
        expr: redynamo_transfers_pending > 0 and changes(redynamo_transfers_pending[30m]) == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "No partition has finished moving to or from {{ $labels.instance }} for 30 minutes."
          description: "DYNCLUSTER TRANSFERS shows what waits. Check that all members are up, and handoff-rate."
          manual: doc/operate/add-node.md#how-fast-data-moves

      - alert: RedynamoClockWrong
        expr: abs(redynamo_clock_ahead_seconds) >= 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off."
          description: "Set that machine's clock and check its NTP service."
          manual: doc/operate/health.md#clocks

      - alert: RedynamoSlowDisk
        expr: redynamo_slow_disk == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} is much slower than that of the other nodes."
          description: "They run its partitions' commands meanwhile. Check that machine's disk."
          manual: doc/operate/slow-requests.md#a-slow-node

      - alert: RedynamoSlowNetwork
        expr: redynamo_slow_network == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The network of {{ $labels.instance }} is much slower than that of the other nodes."
          description: "They run its partitions' commands meanwhile. Check that machine's network."
          manual: doc/operate/slow-requests.md#a-slow-node

      - alert: RedynamoSlowRequests
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(redynamo_command_duration_seconds_bucket{cmd=~"get|set"}[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "One in a hundred GETs and SETs on {{ $labels.instance }} takes over {{ $value | humanizeDuration }}."
          description: "Look for a slow disk or a slow member."
          manual: doc/operate/slow-requests.md

      - alert: RedynamoClientsAlmostFull
        expr: redynamo_connected_clients / redynamo_max_clients > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of maxclients connected."
          description: "Look for an application that leaks connections, or raise maxclients."
          manual: doc/operate/sizing.md#what-clients-take

      # These three have no value, and stay silent, where nothing was ever saved.
      - alert: RedynamoHistoryStopped
        expr: min by (job, cluster_name, cluster_id) (redynamo_last_cut_age_seconds * on (job, instance) group_left (cluster_name, cluster_id) redynamo_node_info) > 120
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The history of cluster {{ $labels.cluster_name }} {{ $labels.cluster_id }} has had no complete cut for {{ $value | humanizeDuration }}."
          description: "Mistakes of this time cannot be undone. Check redynamo-tools backup --follow."
          manual: doc/operate/undo.md#watch-it

      # A node that has missed the last cuts has old figures.
      - alert: RedynamoHistoryTooShort
        expr: max by (job, cluster_name, cluster_id) ((redynamo_history_missing_seconds and redynamo_last_cut_age_seconds < 120) * on (job, instance) group_left (cluster_name, cluster_id) redynamo_node_info) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The history of cluster {{ $labels.cluster_name }} {{ $labels.cluster_id }} has lost {{ $value | humanizeDuration }} that --keep should have kept."
          description: "Its disk is too full, or its files were deleted. Make space, or lower --keep."
          manual: doc/operate/undo.md#watch-it

      - alert: RedynamoBackupMissed
        expr: redynamo_last_backup_age_seconds > 26 * 3600
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not been backed up for {{ $value | humanizeDuration }}."
          description: "Check the job that makes the backups."
          manual: doc/operate/backup.md#make-a-backup

      - alert: RedynamoCertificateExpires
        expr: redynamo_tls_certificate_renewal_due == 1
        labels:
          severity: warning
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires soon, or has expired."
          description: "Renew it. The node need not be restarted."
          manual: doc/operate/tls.md#renew-a-certificate
