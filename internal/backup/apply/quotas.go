package apply

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/state"
)

// Quota names one quota. Entity is the JSON of a client.QuotaEntity. A standby stores the JSON of a Quota.
type Quota struct {
	Entity string `json:"entity"`
	Key    string `json:"key"`
}

// quotaValues has the value of each quota.
type quotaValues map[Quota]float64

func (all quotaValues) add(entity map[string]*string, values map[string]float64) error {
	name, err := json.Marshal(entity)
	for key, value := range values {
		all[Quota{Entity: string(name), Key: key}] = value
	}
	return err
}

// QuotaChanges has the new value of each quota that changes, or nil to remove it.
type QuotaChanges map[Quota]*float64

// PlanQuotas returns the changes that give a cluster the quotas of a point. Of the quotas that the cluster has, only
// the owned ones are changed or removed. differing lists the others that have another value than the point's.
func PlanQuotas(described []client.ClientQuotas, saved []state.Quota, owned map[Quota]bool) (changes QuotaChanges, differing []Quota, err error) {
	present := quotaValues{}
	for _, q := range described {
		if err := present.add(q.Entity, q.Values); err != nil {
			return nil, nil, err
		}
	}
	wanted := quotaValues{}
	for _, q := range saved {
		if err := wanted.add(q.Entity, q.Values); err != nil {
			return nil, nil, err
		}
	}
	changes = QuotaChanges{}
	for quota, value := range wanted {
		switch current, exists := present[quota]; {
		case exists && current == value:
		case exists && !owned[quota]:
			differing = append(differing, quota)
		default:
			changes[quota] = &value
		}
	}
	for quota := range owned {
		if _, kept := wanted[quota]; !kept {
			changes[quota] = nil
		}
	}
	return changes, differing, nil
}

// Quotas makes the changes.
func Quotas(ctx context.Context, admin *client.Admin, values QuotaChanges) error {
	byEntity := map[string]client.QuotaChange{}
	for quota, value := range values {
		c := byEntity[quota.Entity]
		if err := json.Unmarshal([]byte(quota.Entity), &c.Entity); err != nil {
			return err
		}
		c.Ops = append(c.Ops, client.QuotaOp{Key: quota.Key, Value: value})
		byEntity[quota.Entity] = c
	}
	for changes := range slices.Chunk(slices.Collect(maps.Values(byEntity)), ChangesPerRequest) {
		if err := admin.AlterClientQuotas(ctx, changes...); err != nil {
			return err
		}
	}
	return nil
}
