package connectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"

	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/profile"
	"barnabas/internal/connect/confine"
)

// ListByOwner returns the sorted names of a cluster's connectors for each owner. It fails unless it has seen all.
func ListByOwner(ctx context.Context, cluster *profile.Cluster) (map[string][]string, error) {
	if cluster.Properties[profile.ConnectKey] == "" {
		return nil, fmt.Errorf("%s is not set, in the profile or with -X", profile.ConnectKey)
	}
	c, err := clientOfCluster(ctx, cluster)
	if err != nil {
		return nil, err
	}
	var all map[string]description
	if err := c.do("GET", "/connectors?expand=info", nil, &all); err != nil {
		return nil, err
	}
	// A list does not show that it was filtered, but only an administrator gets this page.
	if err := c.do("GET", "/metrics", nil, nil); hasStatus(err, http.StatusForbidden) {
		return nil, errors.New("the login for Connect is no administrator's, so it sees only its own connectors")
	}
	names := map[string][]string{}
	for _, name := range sorting.Keys(all) {
		owner := confine.OwnerOf(all[name].Info.Config)
		names[owner] = append(names[owner], name)
	}
	return names, nil
}

// isUnchanged reports whether a stored configuration is the wanted one. The worker keeps the owner's keys if that lacks them.
func isUnchanged(stored, wanted map[string]string) bool {
	stored = maps.Clone(stored)
	for _, key := range []string{confine.OwnerKey, confine.LoginKey} {
		value := stored[key]
		delete(stored, key)
		if _, isWanted := wanted[key]; isWanted {
			stored[key] = value
		}
	}
	return maps.Equal(stored, wanted)
}

// withOwners adds a column to the rows of a list, unless no connector has an owner.
func withOwners(rows [][]string, all map[string]description) [][]string {
	wider := [][]string{append(rows[0], "OWNER")}
	hasOwners := false
	for _, row := range rows[1:] {
		owner := confine.OwnerOf(all[row[0]].Info.Config)
		hasOwners = hasOwners || owner != ""
		wider = append(wider, append(row, cmp.Or(owner, "-")))
	}
	if hasOwners {
		return wider
	}
	return rows
}
