// Package listenerauth gives the listeners of a node their TLS stores and SASL mechanisms, and
// secures the node's own connections to the same listeners of other nodes. Package network conducts
// the handshakes, and the packages below security implement the mechanisms.
//
// A Set does not change after Open, except inside the stores, which have their own locks. Its
// methods may be called from any goroutine.
//
// Invariants:
//
//  1. Open needs only the configuration, so it precedes the log directories, whose formatting may
//     have to log in to other controllers.
//  2. The SASL settings of a listener are read once. Only stores change while the node runs.
//
// Files:
//
//	listeners.go        Set: opening, and changes of the stores
//	check.go            all failures of opening, for doctor
//	sasl.go             the SASL settings of a listener, and logging in to other nodes
//	sasl_mechanisms.go  the server side of each mechanism
//	sasl_kerberos.go    that of GSSAPI, and the node's replay cache
//	credentials.go      SCRAM users and delegation tokens for logins
//	standing.go         whether those that clients have used are still valid
//	status.go           the warning about open listeners, and the metrics of authentication
package listenerauth
