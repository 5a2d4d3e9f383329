// Package cluster implements the tools cluster, broker-api-versions and log-dirs.
package cluster
