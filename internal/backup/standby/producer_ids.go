package standby

import (
	"context"
	"time"

	"barnabas/internal/backup/apply"
)

// followProducerIDs keeps the standby's producer ids above the source's, so that a producer which starts on the
// standby before its promotion shares no id with one that comes from the source. The promotion raises them again.
func (r *round) followProducerIDs(ctx context.Context) error {
	known := apply.KnownProducerID(r.point.State)
	if r.producerIDFloor > known {
		return nil
	}
	floor, err := apply.ProducerIDFloor(ctx, r.cluster)
	if err == nil && floor <= known {
		floor = apply.FloorAbove(known, time.Now())
		err = apply.RaiseProducerIDs(ctx, r.cluster, floor)
	}
	if isRefusal(err) {
		r.warn("The standby may issue the source's producer ids, because it refuses to %v", err)
		return nil
	}
	if err != nil {
		return err
	}
	r.producerIDFloor = floor
	return nil
}
