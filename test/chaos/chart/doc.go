// Package chart tests contrib/helm. Each pod runs with its command, environment and user, in a
// network namespace of its own, and in a root directory that has what the image and the kubelet
// provide. It needs root.
//
// By default the pods are those of the rendered chart. With -kubernetes VERSION, Helm also installs
// and upgrades the chart on a real API server and controller manager, with a stand-in for the kubelet.
package chart
