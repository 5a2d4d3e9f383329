package adminops

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
)

// The Helm chart sets the passwords of its users from a Kubernetes Secret, and undoes other changes.
// It marks each of these users with an ACL, which any client can read with a public request. A mark
// grants nothing: no client has its type of principal, and no request needs DESCRIBE on a user.
const markType = "KubernetesSecret:"

// UserMark returns the ACL which says that a user is managed through a Secret, given as NAMESPACE/NAME.
func UserMark(user, secret string) client.ACL {
	return client.ACL{
		ResourceType: "USER", ResourceName: "User:" + user, PatternType: "LITERAL",
		Principal: markType + secret, Host: "*", Operation: "DESCRIBE", Permission: "ALLOW",
	}
}

// IsUserMark reports whether UserMark returns an ACL. A mark is true only of its own cluster, so do not copy it.
func IsUserMark(a client.ACL) bool {
	return a == UserMark(strings.TrimPrefix(a.ResourceName, "User:"), strings.TrimPrefix(a.Principal, markType))
}

// CheckUnmanaged returns a Refusal that names the Secret if the Helm chart would undo a change to one of the users.
func CheckUnmanaged(ctx context.Context, admin *client.Admin, users ...string) error {
	for _, user := range users {
		// The filter names no type of resource, because some servers do not know the type USER.
		acls, err := admin.DescribeACLs(ctx, client.ACLFilter{ResourceName: new("User:" + user), PatternType: "LITERAL"})
		switch {
		case errors.Is(err, kerr.SecurityDisabled), errors.Is(err, kerr.ClusterAuthorizationFailed):
			return nil // The chart's clusters have an authorizer, and whoever may change users may read ACLs.
		case err != nil:
			return FirstCause(err)
		}
		for _, a := range acls {
			if IsUserMark(a) {
				return refuseManaged(user, strings.TrimPrefix(a.Principal, markType))
			}
		}
	}
	return nil
}

func refuseManaged(user, secret string) error {
	namespace, name, _ := strings.Cut(secret, "/")
	return Refuse(kerr.PolicyViolation, "The Helm chart manages the user %q, and would undo this change. "+
		"To change its password, set the key %[1]s of the Secret %s in the namespace %s. To delete an application's user, remove its key.", user, name, namespace)
}
