package task

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/worker/offsets"
	"barnabas/internal/connect/worker/plugins"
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

// IsNameUsed reports whether the name of a new connector has a source's offsets or a sink's group that is in use. Both
// count for either kind, because an update can change the kind.
func (r *Runner) IsNameUsed(ctx context.Context, config map[string]string) (used bool, err error) {
	name := config["name"]
	set, err := r.offsets.Load(ctx, name)
	if err != nil || len(set) > 0 {
		return len(set) > 0, err
	}
	history, err := r.loadHistory(ctx, name)
	if err != nil {
		return false, err
	}
	deleted, err := factsOf(history, deletedSubject())
	if err != nil {
		return false, err
	}
	err = r.withConnector(config, func(c connector) (err error) {
		if deleted[workersGroupFact] == true {
			used, err = r.isWorkersGroupUsed(ctx, &c.Settings)
			return err
		}
		// A login is shown only the offsets of topics that it may describe, so another's group counts even if it shows none.
		return r.withAdmin(r.adminProperties(&c.Settings), func(admin *client.Admin) (err error) {
			_, used, err = describeGroup(ctx, admin, ownGroup(&c.Settings))
			return err
		})
	})
	return used, err
}

// workersGroupFact is true in the history of a deleted sink for which usesWorkersGroup held.
const workersGroupFact = "workers.group"

// usesWorkersGroup reports whether a connector commits to the group of its name, with one of the worker's logins.
func usesWorkersGroup(c *plugins.Connector) bool {
	for key, value := range c.Consumer {
		isLogin := strings.HasPrefix(key, "sasl.") || strings.HasPrefix(key, "ssl.")
		if isLogin || (key == "group.id" && value != ownGroup(&c.Settings)) {
			return false
		}
	}
	return c.Report.Kind == plugins.Sink
}

// isWorkersGroupUsed reports whether the group of a connector's name has members or offsets. It asks with both of the
// worker's logins, because each sees the offsets that it has committed.
func (r *Runner) isWorkersGroupUsed(ctx context.Context, c *plugins.Settings) (used bool, err error) {
	first := r.adminProperties(&plugins.Settings{Name: c.Name})
	logins := []client.Properties{first}
	if r.owners.login != "" {
		logins = append(logins, merged(first, client.Properties{jaasKey: r.owners.login}))
	}
	for _, login := range logins {
		err = r.withAdmin(login, func(admin *client.Admin) (err error) {
			used, err = hasMembersOrOffsets(ctx, admin, ownGroup(c))
			return err
		})
		if err != nil || used {
			break
		}
	}
	return used, err
}

func hasMembersOrOffsets(ctx context.Context, admin *client.Admin, group string) (bool, error) {
	described, exists, err := describeGroup(ctx, admin, group)
	if !exists || len(described.Members) > 0 {
		return exists, err
	}
	committed, err := admin.ListConsumerGroupOffsets(ctx, group)
	if err != nil {
		return false, fmt.Errorf("reading the offsets of the group %s: %w", group, err)
	}
	return len(committed) > 0, nil
}

// describeGroup finds no group that the login may not describe, since it cannot join that group either.
func describeGroup(ctx context.Context, admin *client.Admin, group string) (_ client.GroupDescription, exists bool, _ error) {
	described, err := admin.DescribeConsumerGroups(ctx, group)
	switch {
	case errors.Is(err, client.ErrUnknownGroup), errors.Is(err, client.ErrGroupAuthorization):
		return client.GroupDescription{}, false, nil
	case err != nil:
		return client.GroupDescription{}, false, fmt.Errorf("describing the group %s: %w", group, err)
	}
	return described[group], described[group].State != "Dead", nil
}
