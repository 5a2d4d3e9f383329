// Package secretkeeper keeps the certificates and logins of the Helm chart's cluster in Secrets.
//
// The chart renders no secret, so its manifests are the same every time. The keeper creates what is
// absent, renews certificates, and gives Kafka the users and ACLs. It logs in to Kafka with a node's
// certificate, so it needs no user that was created when the volumes were formatted. The Secrets
// have no owner, and outlive the release as its volumes do.
//
// There are two generated authorities. One signs only the certificate with which nodes prove to
// each other that they are super users. The other, or the user's, signs what clients are shown.
//
// Invariants:
//
//  1. An authority's key or a password is generated once, and is stored before anything uses it.
//  2. Authorities are not generated again while the nodes have certificates of earlier ones.
//  3. A certificate that the clients' authorities reject is served only after the operator has
//     accepted its authority, or on the last day of the certificate in use.
//  4. A mistake in a Secret of the user changes nothing, and does not stop the renewal of the rest.
//  5. While the services change to Kafka's logins, each pod that runs accepts the logins that the others use.
//
// Files:
//
//	keeper.go       the loop
//	config.go       the settings, and the names of the Secrets
//	secrets.go      reading and changing a Secret
//	authorities.go  the generated authorities and their certificates
//	given.go        the user's certificate, and changes of the clients' authority
//	logins.go       the passwords
//	components.go   the Secret of each kind of pod
//	profiles.go     the Secrets and files for clients
//	rollout.go      when the services' pods may start, and when they are replaced
//	outside.go      the brokers' addresses for clients outside Kubernetes
//	outside_services.go  those of the registry and Connect
//	access.go       the users in Kafka
//	acls.go         the services' ACLs
//	marks.go        the ACLs that show commands which users are kept
package secretkeeper
