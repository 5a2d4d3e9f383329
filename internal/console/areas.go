package console

import (
	"slices"

	"barnabas/internal/console/backend"
	"barnabas/internal/console/messages"
	"barnabas/internal/console/overview"
	"barnabas/internal/console/topics"
)

// areaRoutes returns the routes that act as a Kafka user.
func areaRoutes() []backend.Route {
	return slices.Concat(overview.Routes(), topics.Routes(), messages.Routes())
}
