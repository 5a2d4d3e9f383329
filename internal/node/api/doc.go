// Package api answers requests: one file per API, each a thin translation between
// the protocol in all its versions and the packages that know what to do
// (controller, replica, producerid). It holds no state of the cluster: what it
// needs, it reads from the published metadata image.
//
// Broker is the handler of listeners for clients, Controller that of controller
// listeners. Each has a table from key to function; what is in the table is what
// ApiVersions announces.
//
// Each function first asks the authorizer about every resource that the request
// names. A test with an authorizer that denies everything goes over the tables.
//
// Invariants:
//
//  1. A request is answered exactly once, by the function it was given to or by
//     whom that function handed it to.
//  2. Nothing here waits: what takes time is answered by a callback.
//
// Files:
//
//	broker.go, controller.go   the handlers and their tables
//	call.go                    what is known of one request
//	authorize.go               the authorization checks
//	audit.go                   what the audit log learns of a request
//	forward.go                 a broker sends admin requests to the active controller
//	createtopics.go            a creation is forwarded again while a new cluster waits for brokers
//	forward_errors.go          responses to requests that could not be forwarded
//	envelope.go                a controller serves forwarded and in-process requests
//	errors.go                  error codes of answers, counted for the metrics
//	configchanges.go           what a node checks of changes to configurations by itself
//	brokerloggers.go           levels of this node's loggers
//	groups.go                  which coordinator a group has
//	sharegroupstate.go         the five requests to the share coordinator
//	standbygroups.go           the groups that a standby has closed
//	sharegroups.go             ShareGroupHeartbeat, ShareGroupDescribe
//	sharegroupoffsets.go       DescribeShareGroupOffsets, AlterShareGroupOffsets, DeleteShareGroupOffsets
//	streamstopics.go           creates the internal topics of streams groups
//	creationfailures.go        why they could not be created
//	transactions.go            which partitions may be in a transaction
//	sharesession.go            what ShareFetch and ShareAcknowledge have in common
//	import.go                  Produce requests of a restore, whose batches keep their offsets
//	repeats.go                 how often a request may name one thing
//	gathering.go               answers whose parts come from several coordinators
//	throttle.go                quotas applied to requests; clientquotas.go describes and alters them
//	scram.go, tokens.go        SCRAM credentials; delegation tokens
//	endpoints.go               what clients are told of nodes' addresses
//	aside.go                   where a broker with a hung disk sends clients
//	leading.go                 responses that only a broker gives which is known to lead
//	NAME.go                    the API of that name
//
// The tests of package api_test run a whole node: node_test.go starts it and talks
// to it, requests_test.go makes requests of every key and version.
package api
