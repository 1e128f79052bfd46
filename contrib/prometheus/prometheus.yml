# An example for Prometheus. Copy these parts into your own prometheus.yml.
rule_files:
  - redynamo-alerts.yml

scrape_configs:
  - job_name: redynamo # the alert RedynamoNodeDown looks for this name
    scrape_interval: 15s
    # Where the nodes ask for a password: ACL SETUSER prometheus on >PASSWORD +info
    # basic_auth:
    #   username: prometheus
    #   password_file: /etc/prometheus/redynamo-password
    # Where the nodes have metrics-tls yes:
    # scheme: https
    # tls_config:
    #   ca_file: /etc/prometheus/redynamo-ca.crt
    static_configs:
      - targets: # metrics-port of every node
          - 127.0.0.1:9121
