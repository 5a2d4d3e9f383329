image:
  # Load or push the image that contrib/package/build makes, and name it here.
  repository: barnabas
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Nodes that are both broker and controller: 1, 3 or 5. Do not change it after the installation.
replicas: 3
# Further nodes that are only brokers, with ids from 100. Drain a broker before you lower it.
brokers: 0

# The default is derived from the namespace and the release. "barnabas storage random-uuid" prints one.
clusterId: ""
clusterDomain: cluster.local

# Server properties, which override the chart's own. Put secrets into env instead.
config: {}
# Further environment variables, volumes and mounts of the nodes, in Kubernetes' format.
env: []
volumes: []
volumeMounts: []

persistence:
  size: 20Gi
  storageClass: ""

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

nodeSelector: {}
tolerations: []
# The default prefers a different machine for each node.
affinity: {}

# Needs the Prometheus operator.
serviceMonitor:
  enabled: false

# The web console listens only on its pod's loopback address: reach it with kubectl port-forward.
console:
  enabled: true
