// Package configs implements the tools configs and client-metrics.
package configs
