# Alerts for a Redynamo cluster. The annotation `manual` names the page that says what to do.
groups:
  - name: redynamo
    rules:
      # What redynamo-tools status and the status page report. Every node reports the whole cluster,
      # and each problem fires once. A critical one also fires if it comes and goes.
      - alert: RedynamoCriticalProblem
        expr: max by (job, cluster_name, cluster_id, code, subject, meaning, advice) (max_over_time(redynamo_problem{severity="critical"}[1m]) * on (job, instance) group_left (cluster_name, cluster_id) redynamo_node_info)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.cluster_name }} {{ $labels.subject }}: {{ $labels.meaning }}."
          description: "{{ $labels.advice }}. redynamo-tools status has the details."
          manual: doc/reference/problems.md

      - alert: RedynamoProblem
        expr: max by (job, cluster_name, cluster_id, code, subject, meaning, advice) (redynamo_problem{severity!="critical"} * on (job, instance) group_left (cluster_name, cluster_id) redynamo_node_info)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cluster_name }} {{ $labels.subject }}: {{ $labels.meaning }}."
          description: "{{ $labels.advice }}. redynamo-tools status has the details."
          manual: doc/reference/problems.md

      # The other rules need what one look at the cluster cannot tell: scrapes, rates and trends.
      - alert: RedynamoNodeDown
        expr: up{job=~"redynamo(/.*)?"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          description: "Restart the node, or replace it if its disk is lost. If it runs, check the address and the password."
          manual: doc/operate/restart.md

      - alert: RedynamoQuorumFailures
        expr: rate(redynamo_quorum_failures_read_total[5m]) + rate(redynamo_quorum_failures_write_total[5m]) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "Requests to {{ $labels.instance }} fail because too few replicas answer."
          description: "Find the members that are offline or slow."
          manual: doc/concepts/faults.md

      - alert: RedynamoReplicationLag
        expr: redynamo_peer_replication_lag_seconds > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} lacks writes that are {{ $value | humanizeDuration }} old."
          description: "{{ $labels.instance }} keeps them as hints. Bring the member back, or replace it."
          manual: doc/operate/health.md#hints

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
          description: "Delete keys, enlarge the disk, or add nodes. Those give a whole database no room until DYNCLUSTER SPREAD spreads its keys."
          manual: doc/operate/add-node.md#will-more-nodes-help

      - alert: RedynamoMaxmemoryAlmostFull
        # A cache lives at its limit, also a volatile one while enough of its keys have a TTL.
        expr: >-
          redynamo_maxmemory_used_bytes / (redynamo_maxmemory_bytes > 0) > 0.9 and on (job, instance) redynamo_node_info{maxmemory_policy!~"allkeys-.*"}
          unless on (job, instance) (redynamo_node_info{maxmemory_policy=~"volatile-.*"} and on (job, instance)
          sum by (job, instance) (redynamo_db_keys_expiring) > 0.1 * sum by (job, instance) (redynamo_db_keys))
          or redynamo_db_used_bytes / ignoring (policy) redynamo_db_maxmemory_bytes{policy="noeviction"} > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of {{ if $labels.db }}the limit of {{ $labels.db }}{{ else }}maxmemory{{ end }}."
          description: "Writes get -OOM once it is full and has nothing to evict. Delete keys, raise that limit, or change its policy."
          manual: doc/operate/cache.md#when-nothing-can-be-evicted

      - alert: RedynamoDiskErrors
        expr: increase(redynamo_store_errors_total[15m]) + increase(redynamo_store_merge_errors_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} has refused reads or writes."
          description: "Look into the logs of the node and of its machine."
          manual: doc/operate/health.md#what-needs-attention

      - alert: RedynamoTransferStalled
        expr: redynamo_transfers_pending > 0 and changes(redynamo_transfers_pending[30m]) == 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "No partition has finished moving to or from {{ $labels.instance }} for 30 minutes."
          description: "DYNCLUSTER TRANSFERS shows what waits. Check that all members are up, and handoff-rate."
          manual: doc/operate/add-node.md#how-fast-data-moves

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
