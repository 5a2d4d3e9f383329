package standby

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/state"
)

// quotaValues has the value of each quota.
type quotaValues map[savedQuota]float64

func (all quotaValues) add(entity map[string]*string, values map[string]float64) error {
	name, err := json.Marshal(entity)
	for key, value := range values {
		all[savedQuota{Entity: string(name), Key: key}] = value
	}
	return err
}

// followQuotas sets the point's quotas, except those that the standby has of its own (invariant 3).
func (r *round) followQuotas(ctx context.Context) error {
	present, wanted, err := r.readQuotas(ctx, r.point.Access.Quotas)
	if err != nil {
		return err
	}
	set := map[savedQuota]*float64{}
	var adopted, forgotten []change
	for quota, value := range wanted {
		current, exists := present[quota]
		switch isSetByWriter := r.saved.quotas[quota]; {
		case exists && current == value:
		case exists && !isSetByWriter:
			r.warn("The standby keeps its own %s of %s, which differs from the source's.", quota.Key, quota.Entity)
		default:
			set[quota] = &value
			adopted = append(adopted, change{kind: kindQuota, subject: quota, value: true})
		}
	}
	for quota := range r.saved.quotas {
		if _, kept := wanted[quota]; !kept {
			set[quota] = nil
			forgotten = append(forgotten, change{kind: kindQuota, subject: quota})
		}
	}
	if err := r.save(ctx, adopted...); err != nil {
		return hideRefusal(err)
	}
	if err := r.alterQuotas(ctx, set); err != nil {
		return fmt.Errorf("set quotas: %w", err)
	}
	if err := r.save(ctx, forgotten...); err != nil {
		return hideRefusal(err)
	}
	return nil
}

func (r *round) readQuotas(ctx context.Context, saved []state.Quota) (present, wanted quotaValues, err error) {
	described, err := r.cluster.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{})
	if err != nil {
		return nil, nil, fmt.Errorf("list its quotas: %w", err)
	}
	present = quotaValues{}
	for _, q := range described {
		if err := present.add(q.Entity, q.Values); err != nil {
			return nil, nil, err
		}
	}
	wanted = quotaValues{}
	for _, q := range saved {
		if err := wanted.add(q.Entity, q.Values); err != nil {
			return nil, nil, err
		}
	}
	return present, wanted, nil
}

// alterQuotas removes the quotas whose value is nil.
func (r *round) alterQuotas(ctx context.Context, values map[savedQuota]*float64) error {
	byEntity := map[string]client.QuotaChange{}
	for quota, value := range values {
		c := byEntity[quota.Entity]
		if err := json.Unmarshal([]byte(quota.Entity), &c.Entity); err != nil {
			return err
		}
		c.Ops = append(c.Ops, client.QuotaOp{Key: quota.Key, Value: value})
		byEntity[quota.Entity] = c
	}
	for changes := range slices.Chunk(slices.Collect(maps.Values(byEntity)), changesPerRequest) {
		if err := r.cluster.Admin.AlterClientQuotas(ctx, changes...); err != nil {
			return err
		}
	}
	return nil
}
