apiVersion: v2
name: barnabas
description: The Apache Kafka platform in one binary, without a JVM
type: application
# contrib/package/build sets both versions.
version: 0.0.0
appVersion: latest
# A node's id is its pod's label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
