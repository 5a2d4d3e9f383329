// Package securechart tests the Helm chart's value security.enabled and values-production.yaml. The
// tests of the rendering need only Helm. With -kubernetes VERSION, the others run on the real
// Kubernetes of kit/kube, with the commands of docs/operate/kubernetes-security.md and kubernetes-teams.md.
package securechart
