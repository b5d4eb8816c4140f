image:
  repository: moldau
  tag: ""  # the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# All nodes are equal brokers. The first of them are controllers too: their number cannot change later, and three
# survive the loss of any one.
nodes: 3
controllers: 3

storage:
  size: 20Gi
  className: ""

# Further lines of server.properties, such as: num.partitions: 6
# The console serves only `kubectl port-forward`. To show it to other pods, of a cluster without tls:
#   moldau.console.remote.access: read-only
#   moldau.http.allowed.hosts: moldau.example.com
properties: {}

# Encrypts all connections. The Secret holds ca.crt, and tls-combined.pem with the nodes' private key and certificate,
# which must be good for servers and clients, and for the names *.SERVICE-nodes.NAMESPACE.svc.cluster.local and
# SERVICE.NAMESPACE (helm shows the service's name). cert-manager makes such a Secret with
# additionalOutputFormats: [{type: CombinedPEM}].
tls:
  secretName: ""

# Lets only clients in that log in. The Secret holds the password of the user `admin`, who adds others with
# `moldau user add`. Needs tls.
login:
  secretName: ""

clusterDomain: cluster.local
resources: {}
nodeSelector: {}
tolerations: []
affinity: {}  # by default, nodes prefer different machines

# For the Prometheus operator
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
