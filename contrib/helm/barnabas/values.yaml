image:
  # Load or push the image that contrib/package/build makes, and name it here.
  repository: barnabas
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Each is a name, or {name: NAME}.
  pullSecrets: []

# Nodes that are both broker and controller: 1, 3 or 5. It cannot be raised after the installation.
replicas: 3
# To lower replicas, drain the nodes that go away, remove them from the quorum, and list their ids here.
# After kubectl scale, Helm 4 also needs --force-conflicts.
removedVoters: []
# Further nodes that are only brokers, with ids from 100.
brokers: 0
# To lower brokers, drain those that go away and list their ids here.
drainedBrokers: []

# The updater replaces the nodes' pods one at a time. It needs a Role and access to the API server.
updater:
  # true or false. Unset means true, unless a release without an updater keeps its image.
  enabled: null
  podAnnotations: {}
  podLabels: {}

# The default is derived from the namespace and the release. "barnabas storage random-uuid" prints one.
clusterId: ""
clusterDomain: cluster.local

# Server properties, which override the chart's own. Put secrets into env instead.
config: {}
# Further environment variables, volumes and mounts of the nodes, in Kubernetes' format.
# A variable replaces the chart's of the same name.
env: []
volumes: []
volumeMounts: []
# Of the nodes' pods.
podAnnotations: {}
podLabels: {}
# An existing service account for the nodes alone, such as one with the role for tiered storage.
serviceAccountName: ""
# HTTPS if the admin listener has TLS.
probeScheme: HTTP

# Kubernetes refuses a change after the installation.
persistence:
  size: 20Gi
  storageClass: ""

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

# These four apply to all pods. A security context replaces the chart's, which has the user 65532
# and meets the pod security level "restricted".
podSecurityContext: {}
securityContext: {}
nodeSelector: {}
tolerations: []

# The default prefers a different machine for each node.
affinity: {}

# The nodes' NetworkPolicy, which admits only the release's pods to the controllers: docs/operate/kubernetes-network.md.
networkPolicy:
  # true or false. Unset means true, unless Helm finds another NetworkPolicy that selects the nodes.
  enabled: null
  # The peers that may connect to the nodes' other ports, such as clients and Prometheus. By default all may.
  allowFrom: []

# Zones: docs/operate/kubernetes-zones.md.
rack:
  # The label of a machine that is the rack of its pods, such as topology.kubernetes.io/zone. It needs a ClusterRole.
  topologyKey: ""
  # Whether an even spread of the nodes over the zones is "required" or "preferred". The default is required,
  # unless the nodes' volumes are older than topologyKey.
  spread: ""

# A listener for clients outside Kubernetes: docs/operate/kubernetes-outside.md.
external:
  enabled: false
  # NodePort or LoadBalancer. Each broker has a Service, and one more is for bootstrap.
  type: NodePort
  # Accepts that the listener has no login.
  allowPlaintext: false
  # The host that the brokers advertise, such as kafka-{id}.example.com. By default each finds out that of
  # its machine or load balancer.
  host: ""
  # NodePort: the preferred address of a machine. ExternalIP, ExternalDNS, InternalIP, InternalDNS or Hostname.
  addressType: ""
  # The node port for bootstrap. That of a broker is firstNodePort + 1 + its id. With 0, Kubernetes chooses.
  firstNodePort: 0
  # The port of the Services, and that of the listener in the pod.
  port: 9094
  containerPort: 9094
  # Of all these Services. In a value, {id} is the broker's id, or "bootstrap".
  annotations: {}
  # Cluster or Local.
  externalTrafficPolicy: Cluster
  # LoadBalancer: the networks that may connect, and the implementation.
  sourceRanges: []
  loadBalancerClass: ""
  # Each takes host and port (as clients see them), nodePort, loadBalancerIP and annotations.
  bootstrap: {}
  # By id, as in {"0": {host: a.example.com}}.
  brokers: {}
  # Outside addresses of these two services. Each also takes the values of bootstrap.
  schemaRegistry: {enabled: false}
  connect: {enabled: false}

# TLS, logins and ACLs for the nodes and all services: docs/operate/kubernetes-security.md.
security:
  # It cannot be changed while the release is installed.
  enabled: false
  # A Secret with tls.crt, tls.key and optionally ca.crt, as cert-manager writes it. By default the certificates are generated.
  certificateSecret: ""
  # A Secret whose keys are users and whose values are their passwords. The chart's own users get generated ones by default.
  passwordSecret: ""
  # For each user, a Secret that only its connectors can read, as in {shop: shop-connectors}: docs/operate/kubernetes-teams.md.
  connectorSecrets: {}
  # Of the pod that keeps the Secrets.
  podAnnotations: {}
  podLabels: {}

# These two need the Prometheus operator.
serviceMonitor:
  # Scrapes the nodes, the backup and the standby.
  enabled: false
  # Scrapes Connect too. Without security.enabled, connect.allowFrom must admit Prometheus.
  connect: false
  # Of the ServiceMonitors and the PrometheusRule, for a Prometheus that selects by label.
  labels: {}
# The alerts of docs/operate/alerts.md. They cover all clusters of a Prometheus, so one release is enough.
prometheusRule:
  enabled: false

# Each of the six services below also takes these values:
#
#   replicas: 1
#   config: {}          Properties, which override the chart's own. Put secrets into env or volumes.
#   env: []             A variable replaces the chart's of the same name.
#   envFrom: []
#   volumes: []
#   volumeMounts: []
#   podAnnotations: {}
#   podLabels: {}
#   affinity: {}
#   serviceAccountName: ""
#   probeScheme: HTTP
#   resources: {}       The default limit of memory is 1Gi for Connect, the backup and the standby, and 512Mi for the others.
#   allowFrom: []       NetworkPolicy peers that may connect, besides the release's own pods. Unless it
#                       is set, all pods of the namespace may connect to the registry, the proxy and a secured Connect.
connect:
  enabled: false
schemaRegistry:
  enabled: false
restProxy:
  enabled: false
# It has one replica. Unless allowFrom is set, every pod may read its status and metrics.
backup:
  enabled: false
  # s3://bucket/prefix, https://ACCOUNT.blob.core.windows.net/CONTAINER/prefix, or file:///path in a volume.
  store: ""
  # For the cloud's workload identity. They go to the account NAME-backup, which the chart creates unless serviceAccountName is set.
  serviceAccountAnnotations: {}
# Makes this cluster a standby of the one whose backup is in store. Unless allowFrom is set, every pod may read its status and metrics.
standby:
  enabled: false
  # The source's backup.store. It is only read.
  store: ""
  # They go to the account NAME-standby, as for the backup.
  serviceAccountAnnotations: {}
  # Lets Connect and the registry run before the promotion. The source's topics with the names of theirs are then not followed.
  allowServices: false
console:
  enabled: true
  # Without a Service, the console listens only on its pod's loopback address, for kubectl port-forward.
  # A Service needs security.enabled, or authentication.method in config.
  service: false
