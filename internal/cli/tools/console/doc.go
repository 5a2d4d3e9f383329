// Package console implements the tools console-producer and console-consumer.
package console
