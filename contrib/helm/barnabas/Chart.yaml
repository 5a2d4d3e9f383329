apiVersion: v2
name: barnabas
description: The Apache Kafka platform in one binary, without a JVM
type: application
# Both are the version in internal/base/version. appVersion is the default tag of the image.
version: 0.6.0
appVersion: "0.6.0"
# A node's id is its pod's label apps.kubernetes.io/pod-index.
kubeVersion: ">=1.28.0-0"
