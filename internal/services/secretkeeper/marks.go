package secretkeeper

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
)

// syncMarks marks exactly the users whose changes the keeper would undo, so that the commands and the
// console refuse those. They include the users of services that are off, which it deletes in every round.
func (k *keeper) syncMarks(ctx context.Context, admin *client.Admin, users, removed []string) error {
	offServices := slices.DeleteFunc(slices.Clone(removed), func(user string) bool { return !strings.HasPrefix(user, loginPrefix) })
	secret := k.namespace + "/" + cmp.Or(k.passwordSecret, k.loginsSecret())
	var missing []client.ACL
	for _, user := range slices.Concat(users, offServices) {
		missing = append(missing, adminops.UserMark(user, secret))
	}
	existing, err := admin.DescribeACLs(ctx, client.ACLFilter{ResourceType: "USER"})
	if err != nil {
		return err
	}
	var stale []client.ACLFilter
	for _, acl := range existing {
		if i := slices.Index(missing, acl); i >= 0 {
			missing = slices.Delete(missing, i, i+1)
		} else if adminops.IsUserMark(acl) {
			stale = append(stale, acl.Filter())
		}
	}
	if len(missing) > 0 {
		err = admin.CreateACLs(ctx, missing...)
	}
	if err == nil && len(stale) > 0 {
		_, err = admin.DeleteACLs(ctx, stale...)
	}
	return err
}
