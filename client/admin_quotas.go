package client

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// QuotaEntity names the clients that a quota applies to (ClientQuotaEntity). It maps the types
// "user", "client-id" and "ip" to a name, or to nil for the default of that type.
type QuotaEntity map[string]*string

// String is the Resource of a ResourceError about e.
func (e QuotaEntity) String() string {
	var text strings.Builder
	text.WriteString("quota entity")
	for _, kind := range sorting.Keys(e) {
		if name := e[kind]; name != nil {
			fmt.Fprintf(&text, " %s=%q", kind, *name)
		} else {
			text.WriteString(" " + kind + "=<default>")
		}
	}
	return text.String()
}

// ClientQuotas holds the quotas that are set for an entity.
type ClientQuotas struct {
	Entity QuotaEntity
	Values map[string]float64 // by key, such as producer_byte_rate
}

// QuotaFilter selects entities (ClientQuotaFilter). The zero filter selects all.
type QuotaFilter struct {
	Entity QuotaEntity // an entity must have these parts
	Types  []string    // it must also have these types, with any name or the default
	Strict bool        // it must have no other type
}

// DescribeClientQuotas returns the quotas of the selected entities, in the broker's order
// (describeClientQuotas). Controllers do not serve it.
func (a *Admin) DescribeClientQuotas(ctx context.Context, filter QuotaFilter) (described []ClientQuotas, err error) {
	var components []kmsg.DescribeClientQuotasRequestComponent
	for kind, name := range filter.Entity {
		c := kmsg.DescribeClientQuotasRequestComponent{EntityType: kind, MatchType: kmsg.QuotasMatchTypeExact, Match: name}
		if name == nil {
			c.MatchType = kmsg.QuotasMatchTypeDefault
		}
		components = append(components, c)
	}
	for _, kind := range filter.Types {
		components = append(components, kmsg.DescribeClientQuotasRequestComponent{EntityType: kind, MatchType: kmsg.QuotasMatchTypeAny})
	}
	err = a.callAnyEndpoint(ctx, "describeClientQuotas", func(ctx context.Context) error {
		request := kmsg.DescribeClientQuotasRequest{Components: components, Strict: filter.Strict}
		response, err := request.RequestWith(ctx, a.anyNode())
		if err != nil {
			return err
		}
		for _, entry := range response.Entries {
			q := ClientQuotas{Entity: QuotaEntity{}, Values: map[string]float64{}}
			for _, part := range entry.Entity {
				q.Entity[part.Type] = part.Name
			}
			for _, v := range entry.Values {
				q.Values[v.Key] = v.Value
			}
			described = append(described, q)
		}
		return adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
	})
	return described, err
}

// QuotaChange changes some quotas of an entity and keeps its others (ClientQuotaAlteration).
type QuotaChange struct {
	Entity QuotaEntity
	Ops    []QuotaOp
}

// QuotaOp sets or removes one quota.
type QuotaOp struct {
	Key   string
	Value *float64 // nil removes the quota
}

// AlterClientQuotas changes quotas (alterClientQuotas). Each entity succeeds or fails alone, and
// may be named once.
func (a *Admin) AlterClientQuotas(ctx context.Context, changes ...QuotaChange) error {
	return a.alterClientQuotas(ctx, applyChange, changes)
}

// AlterClientQuotas validates Admin.AlterClientQuotas.
func (v Validator) AlterClientQuotas(ctx context.Context, changes ...QuotaChange) error {
	return v.admin.alterClientQuotas(ctx, validateChange, changes)
}

func (a *Admin) alterClientQuotas(ctx context.Context, mode changeMode, changes []QuotaChange) error {
	if len(changes) == 0 {
		return nil
	}
	return a.callAnyEndpoint(ctx, "alterClientQuotas", func(ctx context.Context) error {
		request := kmsg.AlterClientQuotasRequest{ValidateOnly: mode == validateChange}
		for _, change := range changes {
			request.Entries = append(request.Entries, change.encode())
		}
		response, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		results := outcomes[string, struct{}]{}
		for _, r := range response.Entries {
			entity := QuotaEntity{}
			for _, part := range r.Entity {
				entity[part.Type] = part.Name
			}
			setOutcome(results, entity.String(), struct{}{}, adminconn.ResponseError(r.ErrorCode, r.ErrorMessage))
		}
		var failed refusals
		for _, change := range changes {
			resource := change.Entity.String()
			_, err := getOutcome(results, resource, nil)
			failed.add(resource, err, "")
		}
		return failed.join()
	})
}

func (c QuotaChange) encode() (entry kmsg.AlterClientQuotasRequestEntry) {
	for _, kind := range sorting.Keys(c.Entity) {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: c.Entity[kind]})
	}
	for _, op := range c.Ops {
		encoded := kmsg.AlterClientQuotasRequestEntryOp{Key: op.Key, Remove: op.Value == nil}
		if op.Value != nil {
			encoded.Value = *op.Value
		}
		entry.Ops = append(entry.Ops, encoded)
	}
	return entry
}
