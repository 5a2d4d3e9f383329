package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/protocol/kafka"
)

// planProducerIDs chooses the lowest producer id that the target may issue (invariant 10). The backup's own
// cluster keeps counting, and needs none.
func (r *accessPlanner) planProducerIDs(ctx context.Context) error {
	if r.inPlace || !slices.ContainsFunc(r.Topics, (*Topic).pending) {
		return nil
	}
	const consequence = "Stop all producers of the source before you start any on the target, or acknowledged records can be lost."
	if _, hasFloor := r.brokers.Settings[kafka.ProducerIDFloorKey]; r.brokers.Described && !hasFloor {
		r.Warn("The target issues the source's producer ids again, because its brokers do not show the key %s. %s", kafka.ProducerIDFloorKey, consequence)
		return nil
	}
	floor := apply.FloorAbove(apply.KnownProducerID(r.point.State), time.Now())
	switch err := r.options.Cluster.Admin.ValidateOnly().AlterConfigs(ctx, apply.SetProducerIDFloor(floor)); {
	case err == nil:
		r.access.producerIDFloor = floor
	case errors.Is(err, client.ErrClusterAuthorization):
		r.Warn("The target may issue the source's producer ids again, because setting %s needs ALTER_CONFIGS on the cluster. %s", kafka.ProducerIDFloorKey, consequence)
	default:
		return fmt.Errorf("check %s: %w", kafka.ProducerIDFloorKey, err)
	}
	return nil
}
