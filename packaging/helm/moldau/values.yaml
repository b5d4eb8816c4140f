image:
  repository: moldau
  tag: ""  # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Every node is a broker. The first `controllers` nodes are also controllers; that number cannot be changed later. Three
# controllers tolerate the loss of any one.
nodes: 3
controllers: 3

storage:
  size: 20Gi
  className: ""

# Additional server.properties entries, such as: num.partitions: 6
# By default, the console is reachable only through `kubectl port-forward`. To expose it to other pods in a cluster
# without TLS:
#   moldau.console.remote.access: read-only
#   moldau.http.allowed.hosts: moldau.example.com
properties: {}

# Encrypts all connections. The Secret holds ca.crt, and tls-combined.pem with the nodes' private key and certificate.
# The certificate must be valid for both server and client authentication, and for the names
# *.SERVICE-nodes.NAMESPACE.svc.cluster.local and SERVICE.NAMESPACE (helm prints the service name). cert-manager creates
# such a Secret with additionalOutputFormats: [{type: CombinedPEM}].
tls:
  secretName: ""

# Requires clients to authenticate with SASL. The Secret holds the password of the user `admin`, who can add other users
# with `moldau user add`. Requires tls.
login:
  secretName: ""

clusterDomain: cluster.local
resources: {}
nodeSelector: {}
tolerations: []
affinity: {}  # defaults to a soft anti-affinity that spreads the pods across hosts

# For the Prometheus operator
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
