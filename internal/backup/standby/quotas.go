package standby

import (
	"context"
	"fmt"

	"barnabas/client"
	"barnabas/internal/backup/apply"
)

// followQuotas sets the point's quotas, except those that the standby has of its own (invariant 3).
func (r *round) followQuotas(ctx context.Context) error {
	described, err := r.cluster.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{})
	if err != nil {
		return fmt.Errorf("list its quotas: %w", err)
	}
	changes, differing, err := apply.PlanQuotas(described, r.point.Access.Quotas, r.saved.quotas)
	if err != nil {
		return err
	}
	for _, quota := range differing {
		r.warn("The standby keeps its own %s of %s, which differs from the source's.", quota.Key, quota.Entity)
	}
	var adopted, forgotten []change
	for quota, value := range changes {
		if value != nil {
			adopted = append(adopted, change{kind: kindQuota, subject: quota, value: true})
		} else {
			forgotten = append(forgotten, change{kind: kindQuota, subject: quota})
		}
	}
	if err := r.save(ctx, adopted...); err != nil {
		return hideRefusal(err)
	}
	if err := apply.Quotas(ctx, r.cluster.Admin, changes); err != nil {
		return fmt.Errorf("set quotas: %w", err)
	}
	if err := r.save(ctx, forgotten...); err != nil {
		return hideRefusal(err)
	}
	return nil
}
