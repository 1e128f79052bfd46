# Ready files for Prometheus, Grafana, HAProxy, Docker Compose and Kubernetes; see doc/operate/monitoring.md,
# doc/operate/load-balancer.md and doc/start/containers.md.

prometheusdir = $(pkgdatadir)/prometheus
dist_prometheus_DATA = contrib/prometheus/prometheus.yml contrib/prometheus/redynamo-alerts.yml

grafanadir = $(pkgdatadir)/grafana
dist_grafana_DATA = contrib/grafana/redynamo.json

haproxydir = $(pkgdatadir)/haproxy
dist_haproxy_DATA = contrib/haproxy/haproxy.cfg

composedir = $(pkgdatadir)/compose
dist_compose_DATA = contrib/compose/compose.yaml

kubernetesdir = $(pkgdatadir)/kubernetes
dist_kubernetes_DATA = contrib/kubernetes/redynamo.yaml contrib/kubernetes/history.yaml

EXTRA_DIST += contrib/image tests/containers
