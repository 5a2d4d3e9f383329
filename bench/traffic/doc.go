// Package traffic loads a server through a real client, franz-go, which this project did not write.
//
// A Flow has the shape of the OpenMessaging benchmark: one producer sends records of 1 KiB without
// keys at a fixed rate, and groups of one consumer read them as they arrive. The schedule is
// absolute. A record carries the time at which it was due, so a stall of the server or of the
// client counts against every record that it delays.
//
// Files:
//
//	flow.go      a producer at a fixed rate, with its groups
//	reader.go    the consumer of one group
//	flood.go     a producer that sends as fast as it can
//	payload.go   values that compress like log lines
package traffic
