// Package openid signs users in at an OpenID Connect provider, by the authorization code flow with
// PKCE, and keeps their access tokens fresh. It knows nothing of Kafka, cookies or routes.
//
// Invariants:
//
//  1. Begin stores nothing. The browser keeps the pending sign-in, encrypted, so strangers who start
//     sign-ins cannot displace those of users.
//  2. A grant has at most one refresh in progress, and no caller can cancel it. A provider that
//     rotates refresh tokens takes the second use of one for theft.
//  3. No error quotes a token, a code or the client secret.
//
// Files:
//
//	provider.go  the configuration, discovery and the HTTP client
//	signin.go    Begin and Finish
//	pending.go   a sign-in between these two
//	grant.go     a user's tokens: refresh and revocation
//	claims.go    reading an access token without verifying it
package openid
