// Package access gives the HTTP services Kafka's logins and Kafka's rights. docs/design/access.md has the design.
//
// Logins asks a broker whether it accepts a caller's credentials. Watcher follows the cluster's ACLs, and
// publishes them as immutable Rules. Gate joins both for a service whose resources Kafka does not know.
// The package knows neither subjects nor connectors, and uses only public requests.
//
// Invariants:
//
//  1. While Kafka responds, no request is accepted by a check that began more than maxLoginAge before it.
//  2. No password or token is kept beyond the check that uses it.
//  3. The checks hold at most 2*maxChecks clients of Kafka, however many callers there are.
//  4. Until the ACLs have been read, only administrators are allowed anything.
//
// Files:
//
//	credentials.go  the Authorization header
//	broker.go       a login at a broker
//	logins.go       the results of logins, and when they are repeated
//	rules.go        the ACLs of one moment
//	watcher.go      reading them
//	gate.go         the configuration and the authentication of a service
//	caller.go       the rights of one request
package access
