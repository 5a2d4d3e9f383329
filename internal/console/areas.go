package console

import (
	"slices"

	"barnabas/internal/console/access"
	"barnabas/internal/console/backend"
	"barnabas/internal/console/connectors"
	"barnabas/internal/console/groups"
	"barnabas/internal/console/messages"
	"barnabas/internal/console/overview"
	"barnabas/internal/console/reassignments"
	"barnabas/internal/console/schemas"
	"barnabas/internal/console/topics"
	"barnabas/internal/console/transactions"
)

// areaRoutes returns the routes that act as a Kafka user.
func areaRoutes() []backend.Route {
	return slices.Concat(
		overview.Routes(),
		topics.Routes(),
		messages.Routes(),
		groups.Routes(),
		transactions.Routes(),
		schemas.Routes(),
		connectors.Routes(),
		access.Routes(),
		reassignments.Routes(),
	)
}
