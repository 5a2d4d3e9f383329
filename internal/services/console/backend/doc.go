// Package backend is what the areas of the console's API share: the clients of one Kafka user, a
// short-lived cache, the other HTTP services, and the translation of errors.
//
// Invariants:
//
//  1. Sessions share no clients and no cached data, so a user sees only what Kafka shows that user.
//  2. A cached value is immutable, and is dropped when it expires or its session changes something.
//
// Files:
//
//	route.go     Route, Request and paging
//	partial.go   what a response could not read
//	basis.go     the state that a change was based on
//	basis_reading.go a basis that is read only for a change with a condition
//	coordinators.go what no broker lists while a coordinator is down
//	session.go   the clients of one user
//	transactional.go a producer with a transactional id
//	cache.go     Cached and State
//	background.go work that outlasts a request, and what it needs of a session
//	metadata.go  brokers and topics, from a broker that responds
//	cluster.go   offsets and sizes that do not wait for a broker that is down
//	records.go   the whole records at selected offsets
//	configs.go   the configuration of a topic or a broker
//	service.go   requests to the schema registry and to Connect
//	errors.go    Kafka's errors as HTTP errors
//	write_refusal.go the permission that a refused record needs
package backend
