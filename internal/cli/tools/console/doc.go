// Package console implements the tools console-producer, console-consumer and
// console-share-consumer on client.Producer, client.Consumer and client.ShareConsumer.
//
// The record formats are separate from delivery and commits. The producer takes records
// from a recordReader, and the consumer prints them with a formatter. The built-in ones
// convert each key and value with an encoder or a decoder.
package console
