// Package console is the web console: an embedded single-page application and the JSON API behind
// it. It works against any Kafka cluster and stores nothing.
//
// The application's source is in web/. Each package below this one serves one area of the API, and
// package backend is what they share.
//
// Invariants:
//
//  1. Read-only mode is enforced here, before a handler runs.
//  2. With sign-in, every request to Kafka carries the credentials of the user who caused it.
//  3. Only the console's own pages can use the API from a browser.
//  4. A request acts on the cluster in its path. Clusters share no sessions, clients or limits.
//  5. A change with an Idempotency-Key runs at most once in its session, and to its end.
//
// Files:
//
//	console.go   Run, the routes and authentication
//	cluster.go   one cluster, and what surrounds every handler
//	changes.go   the key and the turn of a change
//	outcomes.go  the bounded record of a session's changes
//	paths.go     the path prefix and the cluster in a URL
//	areas.go     the routes of all areas
//	config.go    the properties
//	sessions.go  the bounded table of users who have signed in
//	signin.go    signing in and out
//	token_size.go  the explanation of a token that is too large
//	openid_config.go  the keys of OpenID Connect
//	openid_signin.go  its cookies and its callback, and the user's token as a Kafka login
//	client_log.go  the log of the Kafka clients, without repeats
package console
