// Package httpsink is the sink connector for HTTP APIs, with the class name and keys of Confluent's.
//
// Put divides its records into batches and sends one request at a time, on the task's goroutine. When
// it has to wait or has run for long, it keeps its place and returns connect.Retry, so that the worker
// polls the consumer.
//
// Invariants:
//
//  1. An offset is committed only when every record before it got a 2xx response or was refused, and
//     its report is in Kafka. A redirect is neither followed nor a success.
//  2. Records with the same key are sent in their order, and a repeated Put continues where it stopped.
//  3. A record is refused only for a fault of its own, and only after it was sent alone.
//  4. A record's content fills in a part of the path, the value of a parameter or the value of a
//     header that the configuration names. It changes nothing else of the request but its body.
//  5. No request is repeated before the time that Retry-After names, up to retry.after.max.ms, and Put
//     neither waits nor starts a request after its time limit.
//  6. A request starts only if the group has confirmed the task's partitions within checkpointInterval.
//  7. Errors and error reports contain no credentials, and of the address only its scheme and host.
//     Result reports contain no credentials either.
//  8. The offset of a refused record, or of a delete that found nothing, is committed only after a later
//     2xx response, unless max.consecutive.bad.records is 0.
//
// Files:
//
//	config.go    the connector and its keys
//	template.go  texts with ${key}, ${topic} and fields
//	address.go   the URL of a record
//	headers.go   the headers of a record
//	body.go      formats, regular expressions and the framing of batches
//	batch.go     from records to batches
//	sink.go      Put and Flush
//	outcome.go   whose fault a response is
//	refusals.go  telling bad records from an API that refuses everything
//	retries.go   status codes to retry on, back-off and Retry-After
//	tls.go       checks of the TLS settings
//	endpoint.go  connections, TLS, the proxy, and one exchange
//	login.go     Basic and OAuth 2
//	masking.go   removing secrets from responses
//	reporter.go  the topics for results and errors
package httpsink
