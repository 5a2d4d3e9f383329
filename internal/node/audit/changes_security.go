package audit

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"

	"barnabas/internal/base/phrase"
	"barnabas/internal/security/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func emitACL(a acl.ACL, code int16, emit emit) {
	emit(a.Resource.String()+":"+a.Name, details{
		"pattern": a.Pattern.String(), "principal": phrase.Shorten(a.Principal, maxText), "host": phrase.Shorten(a.Host, maxText),
		"operation": acl.OperationName(a.Operation), "permission": a.Permission.String(),
	}, code)
}

func createACLs(req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse, emit emit) {
	for i, c := range req.Creations[:min(len(req.Creations), len(resp.Results))] {
		emitACL(acl.ACL{
			Resource: c.ResourceType, Name: c.ResourceName, Pattern: c.ResourcePatternType,
			Principal: c.Principal, Host: c.Host, Operation: c.Operation, Permission: c.PermissionType,
		}, resp.Results[i].ErrorCode, emit)
	}
}

// deleteACLs describes each ACL that was deleted, and each filter that failed.
func deleteACLs(req *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse, emit emit) {
	const unset = "<any>"
	for i, f := range req.Filters[:min(len(req.Filters), len(resp.Results))] {
		result := &resp.Results[i]
		if result.ErrorCode != 0 {
			emitACL(acl.ACL{
				Resource: f.ResourceType, Name: valueOr(f.ResourceName, unset), Pattern: f.ResourcePatternType,
				Principal: valueOr(f.Principal, unset), Host: valueOr(f.Host, unset), Operation: f.Operation, Permission: f.PermissionType,
			}, result.ErrorCode, emit)
		}
		for _, m := range result.MatchingACLs {
			emitACL(acl.ACL{
				Resource: m.ResourceType, Name: m.ResourceName, Pattern: m.ResourcePatternType,
				Principal: m.Principal, Host: m.Host, Operation: m.Operation, Permission: m.PermissionType,
			}, m.ErrorCode, emit)
		}
	}
}

func alterCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse, emit emit) {
	mechanisms := map[int8]string{1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
	codes := outcomes{}
	for _, r := range resp.Results {
		codes.add(r.User, r.ErrorCode)
	}
	for _, d := range req.Deletions {
		emit(userPrefix+d.Name, details{"delete": cmp.Or(mechanisms[d.Mechanism], "UNKNOWN")}, codes[d.Name])
	}
	for _, u := range req.Upsertions {
		emit(userPrefix+u.Name, details{"set": cmp.Or(mechanisms[u.Mechanism], "UNKNOWN")}, codes[u.Name])
	}
}

// tokenResource names a delegation token by a fingerprint of its secret, since the requests that
// renew and expire a token carry nothing else.
func tokenResource(hmac []byte) string {
	if len(hmac) == 0 {
		return "DELEGATION_TOKEN:"
	}
	sum := sha256.Sum256(hmac)
	return "DELEGATION_TOKEN:" + hex.EncodeToString(sum[:8])
}

func createToken(resp *kmsg.CreateDelegationTokenResponse, emit emit) {
	emit(tokenResource(resp.HMAC), details{
		"token_id": resp.TokenID, "owner": phrase.Shorten(resp.PrincipalType+":"+resp.PrincipalName, maxText), "expiry_timestamp": resp.ExpiryTimestamp,
	}, resp.ErrorCode)
}
