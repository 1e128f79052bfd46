# Ready files for Prometheus, Grafana, HAProxy, Docker Compose, Helm and Kubernetes; see doc/operate/monitoring.md,
# doc/start/failover.md and doc/start/containers.md.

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

chartdir = $(pkgdatadir)/helm/redynamo
dist_chart_DATA = contrib/helm/redynamo/Chart.yaml contrib/helm/redynamo/values.yaml \
	contrib/helm/redynamo/values.schema.json contrib/helm/redynamo/directives.txt

charttemplatesdir = $(chartdir)/templates
dist_charttemplates_DATA = \
	contrib/helm/redynamo/templates/NOTES.txt \
	contrib/helm/redynamo/templates/_config.tpl \
	contrib/helm/redynamo/templates/_guards.tpl \
	contrib/helm/redynamo/templates/_helpers.tpl \
	contrib/helm/redynamo/templates/_node.tpl \
	contrib/helm/redynamo/templates/disruption-budget.yaml \
	contrib/helm/redynamo/templates/history.yaml \
	contrib/helm/redynamo/templates/scale-down-policy.yaml \
	contrib/helm/redynamo/templates/secret.yaml \
	contrib/helm/redynamo/templates/service-monitor.yaml \
	contrib/helm/redynamo/templates/services.yaml \
	contrib/helm/redynamo/templates/statefulset.yaml

EXTRA_DIST += contrib/helm/make-manifests contrib/image tests/containers
