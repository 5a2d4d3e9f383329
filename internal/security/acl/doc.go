// Package acl decides requests by access control lists, with the rules of Apache Kafka's
// StandardAuthorizer. It knows neither requests nor the metadata log: the node gives it
// the ACLs that were added and removed.
//
// An Index is immutable. A change copies one path of each of its trees, so its cost
// does not grow with the number of ACLs. An Authorizer publishes its Index through an
// atomic pointer; a check takes no lock and allocates nothing.
//
// Invariants:
//
//  1. An Index holds exactly the ACLs that were added and not removed, whatever the
//     order. Equal ACLs with different ids are independent of each other.
//  2. A check sees one Index, so it sees all changes of a metadata batch or none.
//  3. Before the first Index is published, only super users are allowed anything.
//
// Files:
//
//	acl.go         ACL, Filter and the names of their enumerations
//	host.go        host patterns: addresses and CIDR blocks
//	index.go       Index: changes and searches
//	tree.go        the radix tree of resource names
//	authorizer.go  the decisions
//	denials.go     the log and the counters of denied requests
package acl
