package task

import (
	"context"
	"errors"
	"fmt"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/worker/offsets"
)

// What a deleted connector leaves under its name is still its owner's. The history says who that is.

func ownerSubject() connect.Position { return connect.Position{"owner": true} }

// LastOwner returns the owner that SetLastOwner has stored for a name, or "" for the administrators.
func (r *Runner) LastOwner(ctx context.Context, name string) (string, error) {
	history, err := r.loadHistory(ctx, name)
	if err != nil {
		return "", err
	}
	facts, err := factsOf(history, ownerSubject())
	owner, _ := facts["user"].(string)
	return owner, err
}

// SetLastOwner stores who owns the offsets and the history under a name.
func (r *Runner) SetLastOwner(ctx context.Context, name, owner string) error {
	if owner == "" {
		return r.storeHistory(ctx, name, ownerSubject(), nil)
	}
	return r.storeHistory(ctx, name, ownerSubject(), connect.Position{"user": owner})
}

// ForgetHistory deletes the whole history of a name.
func (r *Runner) ForgetHistory(ctx context.Context, name string) error {
	history, err := r.loadHistory(ctx, name)
	if err != nil {
		return err
	}
	var deletions []offsets.Entry
	for _, entry := range history {
		deletions = append(deletions, offsets.Entry{Partition: entry.Partition})
	}
	return r.storeHistories(ctx, name, deletions)
}

// IsNameUsed reports whether the name of a new connector has a source's offsets or a sink's group. Both count for either
// kind, because an update can change the kind. The group counts even if it shows no offsets, because a
// login is shown only those of the topics that it may describe.
func (r *Runner) IsNameUsed(ctx context.Context, config map[string]string) (used bool, err error) {
	name := config["name"]
	set, err := r.offsets.Load(ctx, name)
	if err != nil || len(set) > 0 {
		return len(set) > 0, err
	}
	err = r.withConnector(config, func(c connector) error {
		return r.withAdmin(r.adminProperties(&c.Settings), func(admin *client.Admin) (err error) {
			used, err = groupExists(ctx, admin, "connect-"+name)
			return err
		})
	})
	return used, err
}

// groupExists is false for a group that the login may not describe, since it cannot join that group either.
func groupExists(ctx context.Context, admin *client.Admin, group string) (bool, error) {
	described, err := admin.DescribeConsumerGroups(ctx, group)
	switch {
	case errors.Is(err, client.ErrUnknownGroup), errors.Is(err, client.ErrGroupAuthorization):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("describing the group %s: %w", group, err)
	}
	return described[group].State != "Dead", nil
}
