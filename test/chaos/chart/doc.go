// Package chart tests contrib/helm without Kubernetes. Each pod of the rendered chart runs with its
// command, environment and user, in a network namespace of its own, and in a root directory that has
// what the image and the kubelet provide. It needs root.
package chart
