package console

import (
	"slices"

	"barnabas/internal/console/backend"
)

// areaRoutes returns the routes that act as a Kafka user.
func areaRoutes() []backend.Route {
	return slices.Concat[[]backend.Route]()
}
