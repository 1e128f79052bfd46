# Ready files for Prometheus, Grafana and HAProxy; see doc/monitoring.md and doc/load-balancer.md.

prometheusdir = $(pkgdatadir)/prometheus
dist_prometheus_DATA = contrib/prometheus/prometheus.yml contrib/prometheus/redynamo-alerts.yml

grafanadir = $(pkgdatadir)/grafana
dist_grafana_DATA = contrib/grafana/redynamo.json

haproxydir = $(pkgdatadir)/haproxy
dist_haproxy_DATA = contrib/haproxy/haproxy.cfg
