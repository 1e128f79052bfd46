# Ready files for Prometheus and Grafana; see doc/monitoring.md.

prometheusdir = $(pkgdatadir)/prometheus
dist_prometheus_DATA = contrib/prometheus/prometheus.yml contrib/prometheus/redynamo-alerts.yml

grafanadir = $(pkgdatadir)/grafana
dist_grafana_DATA = contrib/grafana/redynamo.json
