package console

import (
	"slices"

	"barnabas/internal/services/console/access"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/connectors"
	"barnabas/internal/services/console/copying"
	"barnabas/internal/services/console/groups"
	"barnabas/internal/services/console/messages"
	"barnabas/internal/services/console/overview"
	"barnabas/internal/services/console/reassignments"
	"barnabas/internal/services/console/schemas"
	"barnabas/internal/services/console/topics"
	"barnabas/internal/services/console/transactions"
)

// areaRoutes returns the routes that act as a Kafka user.
func areaRoutes() []backend.Route {
	return slices.Concat(
		[]backend.Route{outcomeRoute()},
		overview.Routes(),
		topics.Routes(),
		messages.Routes(),
		copying.Routes(),
		groups.Routes(),
		transactions.Routes(),
		schemas.Routes(),
		connectors.Routes(),
		access.Routes(),
		reassignments.Routes(),
	)
}
