// Package security defines who a client is (Identity, Mechanism) and what it may do
// (Authorizer). Its subpackages implement the mechanisms and the ACLs. It knows nothing of
// requests.
package security
