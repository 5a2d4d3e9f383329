// Package verifiable implements the tools verifiable-producer and verifiable-consumer, which
// report each event as a line of JSON for system tests.
package verifiable
