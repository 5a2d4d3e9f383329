// Package herder decides which connectors and tasks run on a Connect worker, and serves the
// operations of the REST API.
package herder
