// Package backup writes a generation of a cluster's backup into its bucket.
package backup
