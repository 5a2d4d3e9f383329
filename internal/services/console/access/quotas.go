package access

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// Quota holds the quotas of an entity.
type Quota struct {
	// Entity maps "user", "client-id" or "ip" to a name, or to null for the default of that type.
	Entity map[string]*string `json:"entity" openapi:"required"`
	// Values maps keys such as producer_byte_rate to limits. In a request, null removes a quota
	// and a missing key leaves it unchanged.
	Values map[string]*float64 `json:"values" openapi:"required"`
}

// names orders entities: by type, and a default before the names.
func (q Quota) names() (names []string) {
	for _, kind := range slices.Backward(sorting.Keys(q.Entity)) {
		names = append(names, kind, *cmp.Or(q.Entity[kind], new("")))
	}
	return names
}

type quotaRow struct {
	Quota
	Basis backend.Basis `json:"basis"`
}

func listQuotas(r *backend.Request) (any, error) {
	described, err := r.Admin.DescribeClientQuotas(r.Context(), client.QuotaFilter{})
	if err != nil {
		return nil, err
	}
	quotas := []quotaRow{}
	for _, entry := range described {
		q := Quota{Entity: entry.Entity, Values: map[string]*float64{}}
		for key, value := range entry.Values {
			q.Values[key] = &value
		}
		if matches(r, q.names()...) {
			quotas = append(quotas, quotaRow{Quota: q, Basis: backend.BasisOf(entry.Values)})
		}
	}
	sorting.SortFunc(quotas, func(a, b quotaRow) int { return slices.Compare(a.names(), b.names()) })
	return backend.Page(r, quotas)
}

// readLimits returns the limits of exactly this entity, or nil.
func readLimits(r *backend.Request, entity client.QuotaEntity) (map[string]float64, error) {
	described, err := r.Admin.DescribeClientQuotas(r.Context(), client.QuotaFilter{Entity: entity, Strict: true})
	if len(described) == 0 {
		return nil, err
	}
	return described[0].Values, err
}

// requireQuota refuses to change limits that the user has not seen.
func requireQuota(r *backend.Request, entity client.QuotaEntity) error {
	if !r.Flag("create") {
		return r.RequireRead("The quota", func() (backend.Basis, error) {
			limits, err := readLimits(r, entity)
			return backend.BasisOf(limits), err
		})
	}
	limits, err := readLimits(r, entity)
	if err != nil || len(limits) == 0 {
		return err
	}
	var texts []string
	for _, key := range sorting.Keys(limits) {
		texts = append(texts, key+"="+strconv.FormatFloat(limits[key], 'f', -1, 64))
	}
	return httpd.Errorf(409, "This quota already exists, with %s. Edit it in the list.", strings.Join(texts, ", "))
}

func setQuota(r *backend.Request, q Quota) (any, error) {
	if len(q.Entity) == 0 || len(q.Values) == 0 {
		return nil, httpd.Errorf(400, "A quota needs an entity and at least one limit.")
	}
	for _, kind := range []string{"user", "client-id", "ip"} {
		if name, named := q.Entity[kind]; named {
			r.SetDetail("entity_"+kind, *cmp.Or(name, new("<default>")))
		}
	}
	if err := requireQuota(r, q.Entity); err != nil {
		return nil, err
	}
	change := client.QuotaChange{Entity: q.Entity}
	for _, key := range sorting.Keys(q.Values) {
		change.Ops = append(change.Ops, client.QuotaOp{Key: key, Value: q.Values[key]})
	}
	return nil, adminops.FirstCause(r.Admin.AlterClientQuotas(r.Context(), change))
}
