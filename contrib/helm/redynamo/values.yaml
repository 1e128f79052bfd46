# See doc/start/containers.md.

image:
  # Where you have pushed the image of Containerfile.
  repository: redynamo
  # Empty: the chart's appVersion.
  tag: ""
  # Names of Secrets for the registry.
  pullSecrets: []

# The number of nodes.
replicas: 3
# To lower replicas, send DYNCLUSTER LEAVE to the last pods and wait until they have left.
# Then set this to the new number too.
confirmScaleDownTo: 0

# Directives of redynamo.conf(5), with their values in quotes, such as maxmemory: "2gb".
config: {}

# Empty: the chart generates a Secret with random passwords. Otherwise, a Secret with these keys:
#   secrets.conf                     the lines requirepass and cluster-secret, and any others
#   password                         for the history: that of requirepass
#   metrics-user, metrics-password   for the ServiceMonitor: a user with +info
existingSecret: ""

tls:
  # A Secret with tls.crt, tls.key and ca.crt, such as cert-manager makes. With it, the ports for
  # clients and for metrics speak only TLS. Traffic between the nodes is encrypted either way.
  existingSecret: ""

# Of each node; doc/operate/sizing.md says what it needs.
resources:
  requests: {cpu: 500m, memory: 1Gi}
storage:
  size: 10Gi
  # Empty: the default class.
  className: ""

# false: for trials on a single machine, as with kind or minikube.
onePodPerMachine: true
nodeSelector: {}
tolerations: []

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # Those by which your Prometheus selects it.
  labels: {}

# Lets you restore any second of the recent past; doc/operate/undo.md says how much it needs.
history:
  enabled: false
  keep: 24h
  # A Secret with the key password. Empty: that of the nodes.
  existingSecret: ""
  resources:
    requests: {cpu: 250m, memory: 512Mi}
  storage:
    size: 100Gi
    className: ""
