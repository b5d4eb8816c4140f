# docs/kubernetes.md in the manual explains these values.

# Names the pods, services and volumes, instead of the release. Changing it later starts a new, empty cluster.
fullnameOverride: ""

image:
  repository: moldau
  tag: ""  # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Every node is a broker. The first `controllers` nodes are also controllers; that number cannot be changed later. Three
# controllers tolerate the loss of any one. Lowering `nodes` drains the last brokers before it removes their pods.
nodes: 3
controllers: 3

storage:
  size: 20Gi
  className: ""

# Additional server.properties entries, such as: log.retention.ms: 604800000
# Write values without the escapes of a properties file. A list is joined with commas.
# By default, the console is reachable only through `kubectl port-forward`. To expose it to other pods in a cluster
# without TLS:
#   moldau.console.remote.access: read-only
#   moldau.http.allowed.hosts: moldau.example.com
properties: {}

# The controller balances the cluster continuously, and fills new brokers.
balancer:
  enabled: false

# A pod with an empty volume first restores itself from the store in `properties`, unless the restored cluster is
# running already. The pod's log says what stops it.
restore:
  enabled: false
  at: ""  # such as 2026-05-04T10:00:00Z; defaults to the newest restore point
  acceptLosses: false
  acceptDifferences: false
  readOnly: false  # a drill beside the running cluster; requires `at`

# Uses the zone of each pod's machine as broker.rack, and spreads the pods evenly across zones. Requires Kubernetes 1.35.
racks:
  enabled: false

# Encrypts all connections; cannot be turned on or off later. The Secret holds ca.crt, and tls-combined.pem with the
# nodes' private key and certificate. The certificate must be valid for both server and client authentication, and for
# the names *.SERVICE-nodes.NAMESPACE.svc.cluster.local and SERVICE.NAMESPACE (helm prints the service name), plus the
# external names. cert-manager creates such a Secret with additionalOutputFormats: [{type: CombinedPEM}].
tls:
  secretName: ""
  subject: ""  # of the nodes' certificate, such as CN=moldau; required with login, where it becomes a super user

# Requires clients to authenticate with SASL, and enables ACLs. The Secret's key `password` holds the password of the
# super user `admin`. Other users (`moldau user add`) have no permissions until `moldau acl add`. Requires tls.
login:
  secretName: ""
  superUsers: []  # in addition to admin, such as User:alice

# A listener for clients outside Kubernetes, with a service for each pod and one for bootstrapping.
external:
  enabled: false
  type: LoadBalancer  # or NodePort
  # The name that each broker advertises, such as kafka-{ordinal}.example.com, where {ordinal} is the pod's number.
  # With NodePort, it defaults to the IP address of the pod's machine.
  host: ""
  port: 9095  # LoadBalancer only
  sourceRanges: []  # LoadBalancer only
  nodePort: 30090  # NodePort only: the bootstrap port. Pod 0 has the next port, and so on.
  annotations: {}  # of each pod's service; values may contain {ordinal}
  bootstrapAnnotations: {}
  allowUnauthenticated: false  # permits this listener without login or mutual TLS

rollout:
  # A deleted pod keeps running while another node is out of sync, for at most this long.
  maxWaitSeconds: 86400
  # The pause after a restarted pod is in sync, in which clients reconnect to it.
  minReadySeconds: 20

# The jobs that run before and after each upgrade, to drain and unregister removed brokers
scaling:
  throttle: ""  # replication rate per broker and second, such as 50MB
  podAnnotations: {}
  resources: {}

# A node derives its memory budgets and its number of shards from the limits.
resources: {}

annotations: {}  # of the StatefulSet
podAnnotations: {}
podLabels: {}
serviceAnnotations: {}  # of the internal bootstrap service

# As in a pod specification. KAFKA_* variables override `properties`, so they can take a setting from a Secret.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

clusterDomain: cluster.local
serviceAccountName: ""
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}  # defaults to a soft anti-affinity that spreads the pods across hosts
topologySpreadConstraints: []  # replaces the constraint of racks.enabled
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# For the Prometheus operator
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
