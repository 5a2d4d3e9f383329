package user

import (
	"context"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tools/connectors"
)

// connectTimeout keeps a worker that hangs from delaying the revocation of a user for long.
const connectTimeout = 5 * time.Second

// describeConnectors returns the lines of a confirmation that name the connectors of users, or say why that is not known.
func describeConnectors(c *short.Call, users []client.SCRAMUser) (lines []string) {
	const unchecked = "Connect was not checked for connectors that would stop: "
	cluster, err := c.Cluster()
	if err != nil {
		return []string{unchecked + err.Error()}
	}
	ctx, cancel := context.WithTimeout(c.Context, connectTimeout)
	defer cancel()
	byOwner, err := connectors.ListByOwner(ctx, cluster)
	if err != nil {
		return []string{unchecked + err.Error()}
	}
	for _, u := range users {
		if names := byOwner[u.Name]; len(names) > 0 {
			lines = append(lines, u.Name+" owns "+phrase.Counted(len(names), "connector")+", which will stop: "+strings.Join(names, ", "))
		}
	}
	return lines
}
