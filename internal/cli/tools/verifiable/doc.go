// Package verifiable implements the tools verifiable-producer, verifiable-consumer and
// verifiable-share-consumer, which report each event as a line of JSON for system tests.
package verifiable
