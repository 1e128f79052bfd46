# See doc/start/containers.md.

# The objects are named RELEASE-redynamo. The first replaces "redynamo" in that, the second all of it.
nameOverride: ""
fullnameOverride: ""
# For all objects. The labels are for the pods too.
commonLabels: {}
commonAnnotations: {}

image:
  # Where you have pushed the image of Containerfile.
  repository: redynamo
  # Empty: the chart's appVersion.
  tag: ""
  # Such as sha256:..., which then decides instead of the tag.
  digest: ""
  # Empty: the default of Kubernetes.
  pullPolicy: ""
  # Names of Secrets for the registry.
  pullSecrets: []

# The number of nodes.
replicas: 3
# To lower replicas, send DYNCLUSTER LEAVE to the last pods and wait until they have left.
# Then set this to the new number too. It counts only in the upgrade that changes it.
confirmScaleDownTo: 0
# Has Kubernetes refuse other reductions, as by helm rollback. Needs the right to create a
# ValidatingAdmissionPolicy, which belongs to no namespace.
scaleDownPolicy: true
# OnDelete: a pod gets new values only when you delete it.
updateStrategy: RollingUpdate

# Directives of redynamo.conf(5), with their values in quotes, such as maxmemory: "2gb".
# A list repeats one, such as rename-command: ['FLUSHALL ""', 'KEYS ""'].
config: {}

# Empty: the chart generates a Secret with random passwords. Otherwise, a Secret with these keys:
#   secrets.conf                     the lines requirepass and cluster-secret, and any others
#   password                         for the history: that of requirepass
#   metrics-user, metrics-password   for the ServiceMonitor: a user with +info
existingSecret: ""
# Without existingSecret, the chart makes this user for applications, with a Secret of its own. Empty: none.
appUser: app

# For applications. It also takes these fields of a Service: clusterIP, externalTrafficPolicy,
# internalTrafficPolicy, ipFamilies, ipFamilyPolicy, loadBalancerClass, loadBalancerIP,
# loadBalancerSourceRanges, nodePort, sessionAffinity and trafficDistribution.
service:
  type: ClusterIP
  # For programs that were written for one Redis.
  port: 7101
  # true: it also offers the sharded database, at port 6379.
  sharded: false
  labels: {}
  annotations: {}

tls:
  # A Secret with tls.crt, tls.key and ca.crt, such as cert-manager makes. With it, the ports for
  # clients and for metrics speak only TLS. Traffic between the nodes is encrypted either way.
  existingSecret: ""

# Of each node, whose caches take up to 60% of the request. doc/operate/sizing.md says what it needs.
resources:
  requests: {cpu: 500m, memory: 1Gi}
storage:
  size: 10Gi
  # Empty: the default class.
  className: ""

# false: for trials on a single machine, as with kind or minikube.
onePodPerMachine: true
# Of the nodes' pods. A constraint without a labelSelector gets one for them.
affinity: {}
topologySpreadConstraints:
  - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}
# Of all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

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
